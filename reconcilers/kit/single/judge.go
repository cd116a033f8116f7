package single

import (
	"cmp"
	"context"
	"errors"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/state"
)

// Work holds a planned change and the inputs from which it was computed. It is stored in Turn.Work.
type Work[S any] struct {
	Change Change[S]
	Target Target[S]
	view   View[S]
}

// A sight is a resource's observed state, encoded as JSON for comparison.
type sight string

// Same implements port.Sight.
func (s sight) Same(other any) bool {
	was, ok := other.(sight)
	return !ok || s == was
}

// sight encodes the fields of s that count in a comparison.
func (r Reconciler[S]) sight(s S) sight {
	if r.hooks.Compared != nil {
		return sight(host.Encode(r.hooks.Compared(s)))
	}
	return sight(host.Encode(s))
}

// judge fills in t's journal entry and plan entries for bringing the resource to target.
func (r Reconciler[S]) judge(t *port.Turn, v View[S], target Target[S]) {
	if target.Forget {
		target.To = v.Now
	}
	t.Acts = r.sight(v.Now) != r.sight(target.To)
	t.Leaves, t.Touches, t.Displaces, t.Units = target.To, target.Touches, nil, nil
	t.RunsPrograms, t.ReadsChanges, t.SawBeyond = target.RunsPrograms && t.Acts, target.ReadsChanges && t.Acts, target.SawBeyond
	t.Deferred = nil
	if target.Unsure {
		t.Deferred = &port.Deferral{Subject: "outcome"}
	}
	t.Warnings, t.Harms, t.Marked = target.Warnings, target.Harms, target.Marked && v.First()
	if target.Volatile {
		t.Seen = nil
	}
	t.Work = &Work[S]{Change[S]{Resource: t.Resource, From: v.Now, To: target.To, Left: v.Left, Glyph: v.Glyph, old: v.Old, Reverse: len(t.Set) == 0}, target, v}
	t.Begin()
	t.Step.Inverse, t.Step.Expect = host.Encode(v.Now), host.Encode(target.To)
	c := r.describe(v, target)
	if t.Retires {
		r.judgeRetired(t, target)
	} else if len(t.Set) == 0 {
		r.judgeRemoval(t, c)
	} else {
		r.judgeDeclared(t, v, target, c)
	}
}

// judgeDeclared completes the journal entry for a glyph that is in the scroll.
func (r Reconciler[S]) judgeDeclared(t *port.Turn, v View[S], target Target[S], c port.Change) {
	old := t.OnlyLayer()
	if !t.Judge(r.kind, old, v.Glyph, t.Acts || target.Journals, &c, target.Reason) {
		t.Step = nil
		return
	}
	if c.Op == state.Repair && target.FollowsSource {
		c.Op, c.Drift, c.FollowsSource = state.Replace, false, true
	}
	if c.Op != state.Repair && target.Reason != "" {
		c.Reason = target.Reason // the kind's reason replaces "already correct"
	}
	if t.Acts && c.Op != state.Repair {
		port.NoteEntries(&c, v.Old, v.Glyph)
	}
	t.Declare(r.kind, old, v.Glyph, c, t.Acts)
	for key, g := range t.Drop { // the glyph's key before it was renamed
		t.Supersede(r.kind, key, g, "it is now "+string(v.Glyph.Key))
	}
	left := target.To
	if target.Record != nil {
		left = *target.Record
	}
	t.Step.After = t.NewRecord(v.Found, left, t.NewLayer(v.Glyph, t.Acts || (old != nil && old.Changed)))
	if target.Found != nil {
		t.Step.After.Found = host.Encode(*target.Found)
	}
}

// judgeRemoval completes the journal entry for a glyph that was removed from the scroll.
func (r Reconciler[S]) judgeRemoval(t *port.Turn, c port.Change) {
	if !t.Acts {
		c.Effect, c.Verb, c.After = port.EffectForget, "", nil
		if l := t.OnlyLayer(); c.Reason == "" && l != nil && !l.Changed {
			c.Reason = "it was like this before golem; left as it is"
		}
		c.Reason = cmp.Or(c.Reason, "it is the original already")
	}
	for key, g := range t.Drop {
		if t.LastWave && t.Moves[key] {
			continue // the glyph now manages another resource
		}
		t.Undeclare(r.kind, key, g, c, t.Acts)
	}
}

// judgeRetired completes the journal entry for undoing a glyph's old version before the new version is applied.
// The plan shows only the new version.
func (r Reconciler[S]) judgeRetired(t *port.Turn, target Target[S]) {
	if !t.Acts {
		t.Step, t.Leaves = nil, nil // predict nothing, so that the new version is planned from the real host
		return
	}
	t.Step.After = t.NewRecord(nil, target.To, t.Record.Layers...)
}

// describe returns the plan's entry for a change. The caller sets its Op: install, replace, repair or remove.
func (r Reconciler[S]) describe(v View[S], target Target[S]) port.Change {
	c := port.Change{
		Effect: target.Effect, Verb: target.Verb, Reason: target.Reason, Diff: target.Diff, Irreversible: target.Irreversible, Destroys: target.Destroys,
		IsListing: target.IsListing, VerboseReason: target.VerboseReason, KeptData: target.KeptData, Commits: target.Commits,
		Cause: target.Cause, SaysAdopted: target.SaysAdopted, NeverHasDiff: target.NeverHasDiff, Before: r.own.Show(v.Now), After: r.own.Show(target.To),
	}
	c.There = port.Fields(c.Before) != nil
	if r.hooks.There != nil {
		c.There = r.hooks.There(v)
	}
	if port.Secret(v.Glyph) || (v.Old != nil && port.Secret(v.Old)) {
		c.Secret = true
		if !c.IsListing { // a diff of many paths, from which the kind has already omitted the secrets
			c.Diff = ""
		}
		port.OmitSecret(&c, v.Glyph, v.Old)
	}
	return c
}

// Prepare implements port.Reconciler. While planning, it also makes t's result visible to the rest of the plan.
func (r Reconciler[S]) Prepare(ctx context.Context, w *port.World, t *port.Turn) error {
	if err := r.settle(ctx, w, t); err != nil {
		return err
	}
	if k, ok := t.Work.(*Work[S]); ok && t.Acts {
		if err := checkNeeds(w, t, k); err != nil {
			return err
		}
		if r.hooks.Prepare != nil {
			if err := r.hooks.Prepare(ctx, w, t, k.Change); err != nil {
				return err
			}
		}
	}
	if s, ok := t.Leaves.(S); ok && t.Acts && !w.Applying {
		r.foresee(w, t.Resource, s)
	}
	return nil
}

// checkNeeds returns an error if a requirement, like a program, is missing and no earlier planned change may provide
// it. If t needs a value that an earlier change produces, it marks t's result as known only during the apply.
func checkNeeds[S any](w *port.World, t *port.Turn, k *Work[S]) error {
	may := w.AfterChanges
	if k.Change.Reverse {
		may = w.AfterArrivals
	}
	if program, ok := errors.AsType[*programs.MissingError](k.Target.Missing); ok && !k.Change.Reverse {
		if err := programs.Await(w, t, program); err != nil {
			return err
		}
	} else if k.Target.Missing != nil && !may {
		return k.Target.Missing
	}
	if k.Target.Unknown == nil {
		return nil
	}
	if err := w.Defer(t, *k.Target.Unknown); err != nil || t.Deferred == nil {
		return err
	}
	for i := range t.Changes {
		t.Changes[i].AddNote(t.Deferred.Text())
	}
	return nil
}

// followPlan keeps a resource that the approved plan said would stay, even if it could now be removed.
// It reports whether it did so.
func (r Reconciler[S]) followPlan(t *port.Turn) bool {
	k, works := t.Work.(*Work[S])
	isPlannedRemoval := len(t.Set) == 0 && t.Planned != nil && t.Planned.Deferred == nil
	if !works || !isPlannedRemoval {
		return false
	}
	planned, ok := t.Planned.Work.(*Work[S])
	if !ok || !planned.Target.Forget || r.own.Show(planned.view.Now) == nil {
		return false
	}
	r.judge(t, k.view, planned.Target)
	return true
}

// settle lets Hooks.Settle revise the desired state, now that the earlier changes of the run are known.
func (r Reconciler[S]) settle(ctx context.Context, w *port.World, t *port.Turn) error {
	if r.followPlan(t) {
		return nil
	}
	k, works := t.Work.(*Work[S])
	if r.hooks.Settle == nil || !works {
		return nil
	}
	var planned *Target[S]
	if t.Planned != nil {
		if k, ok := t.Planned.Work.(*Work[S]); ok {
			planned = &k.Target
		}
	}
	target, err := r.hooks.Settle(ctx, w, k.view, k.Target, planned)
	if err != nil {
		return err
	}
	r.judge(t, k.view, target)
	if target.Postpone {
		t.Postpone, t.Acts, t.Step, t.Leaves = true, false, nil, k.view.Now
	}
	return nil
}
