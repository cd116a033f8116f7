// Package sharedmigration finds the migrations in a plan, which a run on several hosts gives to one host first (ADR 0195).
package sharedmigration

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"golem/internal/traits"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// A Migration is a command with `retry = false` and no `undo` that a plan runs.
type Migration struct {
	Key  scrolls.Key
	Leaf string
	// Run is a hash of the command line, with its input, environment, user and directory.
	Run string
	// Record is the Name of the command's plan.Fingerprint.
	Record string
}

// In lists the migrations that a plan runs, as a change or by a trigger.
func In(p *plan.Plan) (all []Migration) {
	add := func(g *scrolls.Glyph, leaf, sort, resource string) {
		if !Is(g) || slices.ContainsFunc(all, func(m Migration) bool { return m.Key == g.Key }) {
			return
		}
		sum := sha256.Sum256(host.Encode(traits.Of(g.Kind).Migration(g)))
		all = append(all, Migration{Key: g.Key, Leaf: leaf, Run: fmt.Sprintf("%x", sum[:12]), Record: host.RecordKey(sort, resource)})
	}
	for _, leaf := range p.Leaves {
		for _, t := range leaf.Turns {
			if t.Acts && len(t.Set) > 0 {
				add(t.Set[0], leaf.Path, t.Sort, t.Resource)
			}
		}
	}
	for _, due := range p.Due {
		add(due.Glyph, due.Leaf, due.Sort, due.Resource)
	}
	return all
}

// Is reports whether a glyph is a migration.
func Is(g *scrolls.Glyph) bool {
	identify := traits.Of(g.Kind).Migration
	return identify != nil && identify(g) != nil
}

const cacheKey = "the migrations that other hosts run, too"

// SetShared notes, for Excuse, the Record of each approved migration that other hosts of the run have, too.
func SetShared(h *host.Host, records []string) {
	host.Remember(&h.Cache, cacheKey, func() []string { return records })
}

// Excuse returns the approved fingerprints, without the differences from the present ones that another host's migration explains.
// A guard like `unless` may ask the shared database, and then answers differently on all later hosts.
func Excuse(h *host.Host, approved, present []plan.Fingerprint) []plan.Fingerprint {
	records, _ := h.Cache.Recall(cacheKey).([]string)
	if len(records) == 0 || len(approved) != len(present) {
		return approved
	}
	excused := slices.Clone(approved)
	last := len(excused) - 1 // this fingerprint covers the triggers, which may follow the migration
	for i, was := range approved {
		now := present[i]
		hasOtherAnswer := now.Name == was.Name && now.Record == was.Record && now.Seen != was.Seen
		if hasOtherAnswer && slices.Contains(records, was.Name) {
			excused[i], excused[last] = now, present[last]
		}
	}
	return excused
}
