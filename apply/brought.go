package apply

import (
	"context"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Some glyphs imply others, as a mount implies its line in /etc/fstab (ADR 0028). An implied glyph must not outlive its
// failed parent, even in a kept leaf: the line of a failed mount could stop the next boot.

// undoOrphans undoes the implied glyphs of a kept leaf whose parent glyph failed or was not reached. It returns the
// steps that remain applied. An error comes from the journal.
func (x *executor) undoOrphans(ctx context.Context, leaf *plan.Leaf, done []*state.Step, failure error) ([]*state.Step, error) {
	orphans := orphanedKeys(leaf, done)
	for _, s := range slices.Backward(slices.Clone(done)) {
		if !slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return orphans[part.Key] && part.Changed }) {
			continue
		}
		done = slices.DeleteFunc(done, func(other *state.Step) bool { return other == s })
		x.report.markUndone(leaf.Path, []*state.Step{s})
		undone, err := x.undoPartOfLeaf(ctx, leaf.Path, []*state.Step{s}, 1, failure)
		if err != nil {
			return done, err
		}
		rest := turnWithout(leaf, s, orphans)
		if !undone || rest == nil {
			continue
		}
		steps, newFailure, err := x.runBatch(context.WithoutCancel(ctx), leaf.Path, []*port.Turn{rest})
		if err == nil && newFailure != nil {
			x.events.leafFailed(x.report, leaf.Path, newFailure)
			_, err = x.undoPartOfLeaf(ctx, leaf.Path, steps, 0, newFailure)
			steps = nil
		}
		if err != nil {
			return done, err
		}
		done = append(done, steps...)
	}
	return done, nil
}

// orphanedKeys returns the keys that are implied by those glyphs of a leaf that were not applied.
func orphanedKeys(leaf *plan.Leaf, done []*state.Step) map[scrolls.Key]bool {
	applied, orphans := resourcesOf(done), map[scrolls.Key]bool{}
	for _, t := range leaf.Turns {
		if t.Step == nil || !t.Acts || applied[host.RecordKey(t.Sort, t.Resource)] {
			continue
		}
		for _, g := range t.Set {
			for _, key := range reconcilers.Brings(g) {
				orphans[key] = true
			}
		}
	}
	return orphans
}

// resourcesOf returns the record keys of the resources of steps.
func resourcesOf(steps []*state.Step) map[string]bool {
	all := map[string]bool{}
	for _, s := range steps {
		all[host.RecordKey(s.Sort, s.Resource)] = true
	}
	return all
}

// turnWithout returns a step's planned turn without the given keys, or nil if no glyph is left. It is needed because
// one step writes all of a leaf's edits to a file.
func turnWithout(leaf *plan.Leaf, s *state.Step, keys map[scrolls.Key]bool) *port.Turn {
	for _, t := range leaf.Turns {
		if t.Sort != s.Sort || t.Resource != s.Resource || !slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool { return keys[g.Key] }) {
			continue
		}
		rest := *t
		rest.Set = slices.DeleteFunc(slices.Clone(t.Set), func(g *scrolls.Glyph) bool { return keys[g.Key] })
		if len(rest.Set)+len(rest.Drop) > 0 {
			return &rest
		}
	}
	return nil
}
