package migrating

import (
	"slices"

	"golem/internal/runstate"
	"golem/internal/traits"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// IsMigration reports whether a glyph is a migration, which a run on several hosts gives to one host first.
func IsMigration(g *scrolls.Glyph) bool {
	identify := traits.Of(g.Kind).Migration
	return identify != nil && identify(g) != nil
}

// fingerprint is the underlying type of plan.Fingerprint, whose package stands above this one.
type fingerprint = struct {
	Leaf   string `json:"leaf"`
	What   string `json:"what"`
	Name   string `json:"name"`
	Seen   string `json:"seen"`
	Record string `json:"record"`
	Does   string `json:"does"`
}

// Excuse returns the approved fingerprints, without the differences from the present ones that another host's migration explains.
// A guard like `unless` may ask the shared database, and then answers differently on all later hosts.
func Excuse[F ~fingerprint](h *host.Host, approved, present []F) []F {
	records := runstate.Of(h).SharedMigrations
	if len(records) == 0 || len(approved) != len(present) {
		return approved
	}
	excused := slices.Clone(approved)
	last := len(excused) - 1 // this fingerprint covers the triggers, which may follow the migration
	for i := range approved {
		was, now := fingerprint(approved[i]), fingerprint(present[i])
		hasOtherAnswer := now.Name == was.Name && now.Record == was.Record && now.Seen != was.Seen
		if hasOtherAnswer && slices.Contains(records, was.Name) {
			excused[i], excused[last] = present[i], present[last]
		}
	}
	return excused
}
