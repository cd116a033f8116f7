package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Recovery is what an interrupted run left to be taken back.
type Recovery struct {
	Command string        `json:"command"`
	Started string        `json:"started"`
	Leaves  []string      `json:"leaves"`
	Keys    []scrolls.Key `json:"keys"`
	// Owed says that no run was interrupted: one that ended could not take these back.
	Owed bool `json:"owed"`

	isUpgrade  bool     // the interrupted run was an upgrade of the host, or its rollback
	stays      error    // why the interrupted upgrade is not undone; nil if it is
	mayConvert bool     // the unfinished upgrade has a server that may convert its data
	mayReturn  bool     // the policy may roll back the settled leaves, too
	others     []string // the scrolls that could not, if none of it is this one's
}

// elsewhere says that only other scrolls are concerned.
func (r *Recovery) elsewhere() bool { return r != nil && len(r.others) > 0 }

func (r *Recovery) sentence() string {
	what := Count(len(r.Keys), "glyph", "glyphs")
	if r.elsewhere() {
		who := "Another scroll, " + r.others[0] + ","
		if len(r.others) > 1 {
			who = "The scrolls " + port.AndList(r.others)
		}
		return fmt.Sprintf("%s could not undo %s yet; golem recover says why.", who, joinKeys(r.Keys))
	}
	if r.Owed {
		return fmt.Sprintf("An earlier run could not undo %s in %s. This run tries that again first.", what, strings.Join(r.Leaves, ", "))
	}
	if r.stays != nil {
		return fmt.Sprintf("The %s of %s was interrupted, and its checks did not end: %v.", r.Command, r.Started, r.stays)
	}
	if r.mayConvert {
		return fmt.Sprintf("The %s of %s was interrupted. This run first restores the packages from before it, unless a server may have converted its data: %s.",
			r.Command, r.Started, joinKeys(r.Keys))
	}
	if r.isUpgrade {
		return fmt.Sprintf("The %s of %s was interrupted. This run first restores the packages from before it: %s.", r.Command, r.Started, joinKeys(r.Keys))
	}
	text := fmt.Sprintf("The %s of %s was interrupted. This run first undoes what that left unfinished: %s in %s.",
		r.Command, r.Started, what, strings.Join(r.Leaves, ", "))
	if r.mayReturn {
		text += " If the host is worse than before that run, golem rolls back all of it, and plans again."
	}
	return text
}

// joinKeys names a few keys.
func joinKeys(keys []scrolls.Key) string {
	const most = 3
	var names []string
	for _, key := range keys[:min(most, len(keys))] {
		names = append(names, string(key))
	}
	if more := len(keys) - most; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}

// foresee plays on the snapshot and the world how an interrupted run is taken back, and what earlier
// runs could not take back.
func (m *maker) foresee() error {
	dead, steps := m.snap.Dead, m.snap.Owed
	told := &Recovery{Leaves: []string{}, Keys: []scrolls.Key{}, Owed: dead == nil}
	if dead != nil {
		told.Command, told.Started, told.isUpgrade = dead.Run.Command, stamp(dead.Run.Started), dead.Run.Lineage == port.UpgradeLineage
		steps = slices.DeleteFunc(slices.Clone(steps), func(s *state.Step) bool { return s.Run == dead.Run.ID })
		steps = append(steps, dead.Steps...)
		told.mayReturn = len(dead.Settled) > 0 && m.plan.PolicyAt("").OnWorse == "rollback"
	} else if len(steps) == 0 {
		return nil
	}
	if !slices.ContainsFunc(steps, func(s *state.Step) bool { return s.Lineage == m.Lineage }) && told.Owed {
		for _, step := range steps {
			told.others = append(told.others, step.Lineage)
		}
		slices.Sort(told.others)
		told.others = slices.Compact(told.others)
	}
	m.snap.Applied, m.snap.Records = slices.Clone(m.snap.Applied), maps.Clone(m.snap.Records)
	for _, step := range slices.Backward(steps) {
		if why := reconcilers.WhyItStays(step); why != nil && step.Status == state.Done {
			told.stays = why
			continue
		}
		if upgrade := reconcilers.UpgradeOf(step); upgrade != nil {
			told.mayConvert = len(upgrade.Converts) > 0
		}
		if !slices.Contains(told.Leaves, step.Leaf) {
			told.Leaves = append(told.Leaves, step.Leaf)
		}
		if rec := reconcilers.OfStep(step); rec != nil {
			if err := rec.Foresee(m.World, step); err != nil {
				return err
			}
		}
		restore(m.snap.Records, host.RecordKey(step.Sort, step.Resource), step.Before)
		for _, change := range step.Ledger {
			restore(m.snap.Ledger, host.RecordKey(change.Sort, change.Resource), change.Before)
		}
		parts := reconcilers.PartsOf(step)
		if told.Owed && len(parts) == 0 { // a by-product
			told.Keys = append(told.Keys, scrolls.Key(step.Resource))
		}
		for _, part := range parts {
			told.Keys = append(told.Keys, part.Key)
		}
		for _, part := range step.Glyphs {
			if step.Status == state.Done {
				m.snap.Applied = unapply(m.snap.Applied, step, part)
			}
		}
	}
	if busy := m.snap.Busy; busy == nil || dead == nil || busy.PID != dead.Run.PID { // else it is not dead
		m.plan.Recovers = told
	}
	return nil
}

// restore sets a key of a map to what it was; nil for none.
func restore[T any](in map[string]*T, key string, was *T) {
	if was == nil {
		delete(in, key)
	} else {
		in[key] = was
	}
}

// unapply takes back what a done step did to the list of glyphs in force.
func unapply(applied []state.Applied, step *state.Step, part state.StepGlyph) []state.Applied {
	i := slices.IndexFunc(applied, func(a state.Applied) bool { return a.Lineage == step.Lineage && a.Key == part.Key })
	switch {
	case part.Old == nil && i >= 0:
		return slices.Delete(applied, i, i+1)
	case part.Old == nil:
		return applied
	case i >= 0:
		applied[i].Glyph = part.Old
		return applied
	}
	return append(applied, state.Applied{
		Lineage: step.Lineage, Key: part.Key, Leaf: part.Leaf, Glyph: part.Old,
		Sort: step.Sort, Resource: step.Resource, Changed: true,
	})
}
