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

// A glyph that another one declares beside itself (ADR 0028) never stays without that one. A kept leaf would otherwise leave the
// line of a failed mount in /etc/fstab, where it can stop the boot.

// undoUnaccompanied undoes the parts of a kept leaf that were brought by glyphs which failed or were not reached. It returns the
// steps that are done then. Its error is the journal's.
func (x *executor) undoUnaccompanied(ctx context.Context, leaf *plan.Leaf, done []*state.Step, failure error) ([]*state.Step, error) {
	alone := unaccompanied(leaf, done)
	for _, s := range slices.Backward(slices.Clone(done)) {
		if !slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return alone[part.Key] && part.Changed }) {
			continue
		}
		done = slices.DeleteFunc(done, func(other *state.Step) bool { return other == s })
		x.report.markUndone(leaf.Path, []*state.Step{s})
		undone, err := x.undoInKeptLeaf(ctx, leaf.Path, []*state.Step{s}, 1, failure)
		if err != nil {
			return done, err
		}
		rest := turnWithout(leaf, s, alone)
		if !undone || rest == nil {
			continue
		}
		steps, again, err := x.runBatch(context.WithoutCancel(ctx), leaf.Path, []*port.Turn{rest})
		if err == nil && again != nil {
			x.events.leafFailed(x.report, leaf.Path, again)
			_, err = x.undoInKeptLeaf(ctx, leaf.Path, steps, 0, again)
			steps = nil
		}
		if err != nil {
			return done, err
		}
		done = append(done, steps...)
	}
	return done, nil
}

// unaccompanied returns the keys that are brought by the glyphs of a leaf whose steps are not done.
func unaccompanied(leaf *plan.Leaf, done []*state.Step) map[scrolls.Key]bool {
	acted, alone := resourcesOf(done), map[scrolls.Key]bool{}
	for _, t := range leaf.Turns {
		if t.Step == nil || !t.Acts || acted[host.RecordKey(t.Sort, t.Resource)] {
			continue
		}
		for _, g := range t.Set {
			for _, key := range reconcilers.Brings(g) {
				alone[key] = true
			}
		}
	}
	return alone
}

// resourcesOf returns the record keys of the resources of steps.
func resourcesOf(steps []*state.Step) map[string]bool {
	all := map[string]bool{}
	for _, s := range steps {
		all[host.RecordKey(s.Sort, s.Resource)] = true
	}
	return all
}

// turnWithout returns the planned turn of a step without some of its declared glyphs; nil if nothing is left of it. One step
// writes all edits that a leaf makes to a file.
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
