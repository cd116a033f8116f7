package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Returned is a run that was undone because nobody confirmed it.
type Returned struct {
	Lineage  string              `json:"lineage"`
	Revision int                 `json:"revision"` // the one that was undone
	As       int                 `json:"as"`       // the revision that says so
	Leaves   []state.LeafOutcome `json:"leaves"`
	Keys     []string            `json:"keys"`

	afterReboot bool // a check failed after the run's reboot
}

// Sentence tells it to a person.
func (r *Returned) Sentence() string {
	are := "are as they were"
	if len(r.Keys) == 1 {
		are = "is as it was"
	}
	why := "nobody confirmed"
	if r.afterReboot {
		why = "a check failed after the reboot of"
	}
	return fmt.Sprintf("Rolled back: %s revision %d of %s. %d of its glyphs %s before it; this is revision %d.",
		why, r.Revision, r.Lineage, len(r.Keys), are, r.As)
}

// These are also how the journal knows the steps that Return undid.
var (
	errUnconfirmed       = errors.New("nobody confirmed the run")
	errFailedAfterReboot = errors.New("a check failed after the reboot")
)

func whyReturned(p *plan.Pending) error {
	if p.Failed != "" {
		return errFailedAfterReboot
	}
	return errUnconfirmed
}

// Wait returns the journal once the time to confirm a run is over, or if no run waits. open opens the
// journal. Wait closes it while time passes, so that the run can go on and somebody can confirm it.
func Wait(ctx context.Context, h *host.Host, open func() (*state.Journal, error)) (*state.Journal, error) {
	for {
		j, err := open()
		if err != nil {
			return nil, err
		}
		_, p, err := readPending(j)
		left := timeLeft(p, h)
		if err != nil || left == 0 {
			return j, err
		}
		if err := j.Close(); err != nil {
			return nil, err
		}
		if err := h.Wait(ctx, left); err != nil {
			return nil, err
		}
	}
}

// Return undoes the run that waits to be confirmed, newest step first. It also starts what the run stopped,
// and has what runs read the restored files. It returns nil if no run waits. What cannot be undone keeps its
// receipt and the run goes on waiting, so that the next call tries again.
//
// inside says that the caller is the unit that undoes the run.
func Return(ctx context.Context, o Options, inside bool) (*Returned, error) {
	e := newEngine(o)
	defer e.listen()()
	defer e.progress.begin(Activity{What: "rolling back what nobody confirmed"})()
	if _, err := e.recover(ctx); err != nil {
		return nil, err
	}
	snap, p, err := readPending(e.Journal)
	if err != nil {
		return nil, err
	}
	var r *Returned
	if p != nil {
		if r, err = e.undoPending(snap, p); err != nil {
			return nil, &TouchedError{err}
		}
	}
	return r, e.disarm(context.WithoutCancel(ctx), pendingUnit(e.Journal.Path()), !inside)
}

// returnOverdue undoes a run whose time to be confirmed is over, if nothing else did: what was to undo it is
// gone.
func (e *engine) returnOverdue(ctx context.Context) (*Returned, error) {
	snap, p, err := readPending(e.Journal)
	if err != nil || p == nil || timeLeft(p, e.Host) > 0 {
		return nil, err
	}
	r, err := newEngine(e.Options).undoPending(snap, p)
	if err != nil {
		return nil, &TouchedError{err}
	}
	e.tell(Event{Type: "returned", Message: r.Sentence()})
	return r, e.disarm(ctx, p.Unit, true)
}

// undoPending undoes the run that waits to be confirmed, and journals that as a revision. If a step cannot be
// undone, it journals the others. The rest of the run stays in force, and goes on waiting.
func (e *engine) undoPending(snap *state.Snapshot, p *plan.Pending) (*Returned, error) {
	was, err := e.Journal.Revision(p.Lineage, p.Revision)
	if err != nil {
		return nil, err
	}
	all, err := e.Journal.StepsOf(snap.Pending.Run)
	if err != nil {
		return nil, err
	}
	steps := slices.DeleteFunc(slices.Clone(all), func(s *state.Step) bool { return s.Status != state.Done })
	e.prepareUndo(snap, p.Lineage, steps)
	defer e.w.Close()
	ctx := context.Background() // an interrupt must not end this half way
	undoErrs := e.takeBack(ctx, steps, func(s *state.Step, act func() error) error {
		return e.retry(ctx, s.Leaf, keyOfStep(s), act)
	})
	undone := undoneOf(steps, undoErrs)
	for _, s := range slices.Backward(undone) {
		e.restoreRecord(s)
	}
	failed := e.refireRun(undone)
	if len(undoErrs) == 0 {
		return e.commitReturn(p, was, steps, slices.DeleteFunc(all, func(s *state.Step) bool { return !wentBack(s) }), failed)
	}
	err = e.do(func(tx *state.Tx) error {
		if err := journalUndone(tx, undone, nil, whyReturned(p)); err != nil {
			return err
		}
		return e.settleDue(tx, undone, failed)
	})
	var errs []error
	for _, s := range steps {
		if undoErrs[s] != nil {
			errs = append(errs, &undoError{s, undoErrs[s]})
		}
	}
	return nil, errors.Join(append(errs, err)...)
}

// wentBack says that a step of an unconfirmed run was undone after the run: by Return, by an earlier one that
// did not come to its end, or by a recovery.
func wentBack(s *state.Step) bool {
	afterTheRun := []string{errUnconfirmed.Error(), errFailedAfterReboot.Error(), errInterrupted.Error(), errOwed.Error()}
	return s.Status == state.Done || (s.Status == state.Reversed && slices.Contains(afterTheRun, s.Detail))
}

// commitReturn journals in one commit that the run is undone. If golem dies before it, the next Return begins
// anew: every undo may be done twice. all has the steps that were undone earlier, too.
func (e *engine) commitReturn(p *plan.Pending, was *state.Revision, steps, all []*state.Step, failed []failedTrigger) (*Returned, error) {
	r := &Returned{Lineage: p.Lineage, Revision: p.Revision, afterReboot: p.Failed != ""}
	r.Leaves, r.Keys = listReturned(all, p)
	for _, s := range steps {
		if stays := reconcilers.Stays(s, true); stays != "" {
			i := slices.IndexFunc(r.Leaves, func(l state.LeafOutcome) bool { return l.Leaf == s.Leaf })
			r.Leaves[i].Failures = append(r.Leaves[i].Failures, string(keyOfStep(s))+": "+stays)
		}
	}
	for _, f := range failed {
		r.Leaves = append(r.Leaves, state.LeafOutcome{Leaf: plan.WaveLeaf, Outcome: Kept, Failures: []string{f.err.Error()}})
	}
	redactOutcomes(&e.Host.Secrets, r.Leaves)
	e.Run.Lineage, e.Run.Command = p.Lineage, state.CommandReturn
	e.Run.Target, e.Run.Source, e.Run.Digest = p.Revision-1, was.Run.Source, ""
	if was.Run.Command == "apply" {
		e.Run.Digest = was.Run.Digest // by which an unattended run knows not to apply that scroll again
	}
	rev := &state.Revision{Lineage: p.Lineage, Outcome: RolledBack, Leaves: r.Leaves, Counts: countUndone(all)}
	err := e.do(func(tx *state.Tx) error {
		if err := tx.Begin(&e.Run); err != nil {
			return err
		}
		if err := journalUndone(tx, steps, nil, whyReturned(p)); err != nil {
			return err
		}
		if err := e.settleDue(tx, steps, failed); err != nil {
			return err
		}
		if err := tx.SetPending(nil); err != nil {
			return err
		}
		rev.Run = e.Run
		return commitUnder(tx, e.Journal, rev, e.Run.Target)
	})
	r.As = rev.Number
	return r, err
}

// countUndone counts what the undo of steps did to their glyphs, by op.
func countUndone(steps []*state.Step) map[state.Op]int {
	counts := map[state.Op]int{}
	for _, s := range steps {
		for _, part := range reconcilers.PartsOf(s) {
			switch part.Op {
			case state.Install:
				counts[state.Remove]++
			case state.Remove:
				counts[state.Install]++
			case state.Replace, state.Repair:
				counts[state.Replace]++
			case state.Noop:
			}
		}
	}
	return counts
}

// listReturned lists the leaves and keys of the undone steps of a run that waited.
func listReturned(steps []*state.Step, p *plan.Pending) (leaves []state.LeafOutcome, keys []string) {
	leaves, keys = []state.LeafOutcome{}, []string{}
	seen := map[scrolls.Key]bool{}
	for _, s := range steps {
		if !slices.ContainsFunc(leaves, func(l state.LeafOutcome) bool { return l.Leaf == s.Leaf }) {
			why := []string{whyReturned(p).Error()}
			if p.Failed != "" && len(leaves) == 0 {
				why = append(why, p.Failed)
			}
			leaves = append(leaves, state.LeafOutcome{Leaf: s.Leaf, Outcome: RolledBack, Failures: why})
		}
		for _, part := range reconcilers.PartsOf(s) {
			if !seen[part.Key] {
				seen[part.Key] = true
				keys = append(keys, string(part.Key))
			}
		}
	}
	return leaves, keys
}

// prepareUndo gives the engine what it needs to undo steps of a lineage: the world, and the triggers.
func (e *engine) prepareUndo(snap *state.Snapshot, lineage string, steps []*state.Step) {
	plan.LearnSecrets(&e.Host.Secrets, e.Scroll, snap, steps)
	e.Lineage = lineage
	e.plan = &plan.Plan{Head: plan.Head{Name: lineage}, Triggers: triggersOf(snap, lineage, steps)}
	e.report.at = map[string]*LeafReport{}
	e.triggers = newTriggerQueue(e.plan, e.Lineage, snap.Due, e.enqueue)
	e.w = port.NewWorld(e.Host, e.store)
	e.w.Ledger = snap.Ledger
	e.w.SetRecords(snap.Records)
	e.beginLeaf("", e.plan.PolicyAt(""))
}

// triggersOf lists the triggers of what is in force in a lineage, of the glyphs that steps declared, and of
// those that steps let go of while their things went on running.
func triggersOf(snap *state.Snapshot, lineage string, steps []*state.Step) []plan.Trigger {
	var all []plan.Trigger
	seen := map[string]int{}
	add := func(g *scrolls.Glyph, leaf, sort, resource string) {
		for _, t := range reconcilers.Triggers(g) {
			trigger := plan.Trigger{Trigger: t, Leaf: leaf, Glyph: g, Sort: sort, Resource: resource}
			if at, known := seen[trigger.Name()]; !known {
				seen[trigger.Name()] = len(all)
				all = append(all, trigger)
			} else if g.Shares != nil { // each version may have the triggers of other leaves
				all[at].On = slices.Concat(all[at].On, t.On)
			}
		}
	}
	for _, a := range snap.Applied {
		if a.Lineage == lineage {
			add(a.Glyph, a.Leaf, a.Sort, a.Resource)
		}
	}
	for _, s := range steps {
		for _, part := range s.Glyphs {
			if part.New != nil {
				add(part.New, s.Leaf, s.Sort, s.Resource)
			}
			wasLetGo := part.Old != nil && (part.New == nil || part.Old.Shares != nil)
			if wasLetGo && reconcilers.FiresLast(part.Old) {
				add(part.Old, s.Leaf, s.Sort, s.Resource) // it read what the steps left
			}
		}
	}
	return withCalled(all, snap, lineage, steps)
}

// withCalled adds the triggers that steps made due, and that the journal's glyphs lack. A leaf that joins a shared key has its
// triggers journaled only when it ends.
func withCalled(all []plan.Trigger, snap *state.Snapshot, lineage string, steps []*state.Step) []plan.Trigger {
	for _, d := range snap.Due {
		i := strings.LastIndexByte(d.Name, ' ')
		by := slices.IndexFunc(steps, func(s *state.Step) bool { return s.ID == d.Step })
		a, inForce := snap.InForce(scrolls.Key(d.Name[:max(i, 0)]))
		isCalled := d.Lineage == lineage && by >= 0
		isJoining := inForce && !slices.Contains(a.Leaves(), d.Leaf)
		if !isCalled || !isJoining {
			continue
		}
		at := slices.IndexFunc(all, func(t plan.Trigger) bool { return t.Name() == d.Name })
		if at < 0 {
			at = len(all)
			all = append(all, plan.Trigger{Trigger: port.Trigger{Action: d.Name[i+1:]}, Leaf: d.Leaf, Glyph: a.Glyph, Sort: a.Sort, Resource: a.Resource})
		}
		for _, part := range steps[by].Glyphs {
			all[at].On = append(slices.Clip(all[at].On), string(part.Key))
		}
	}
	return all
}

// A failedTrigger is a trigger that could not be fired. Without a name, it is what runs before all triggers.
type failedTrigger struct {
	id  dueID
	err error
}

// refireRun lets what runs read the files that an undo restored: it fires the triggers that undone steps had
// called for. One that fails stays due.
func (e *engine) refireRun(undone []*state.Step) []failedTrigger {
	ctx := context.Background()
	var failed []failedTrigger
	if err := e.flush(ctx, plan.WaveLeaf); err != nil {
		failed = append(failed, failedTrigger{err: err})
	}
	for _, t := range e.triggers.calledBy(undone, "", true) {
		if stepperOf(t) != nil {
			continue // its step is undone with the others
		}
		if _, err := e.fire(ctx, t); err != nil {
			failed = append(failed, failedTrigger{dueID{t.Leaf, t.Name()}, err})
		}
	}
	return failed
}

// settleDue clears what undone steps had made due, and makes due the triggers that could not be fired.
func (e *engine) settleDue(tx *state.Tx, steps []*state.Step, failed []failedTrigger) error {
	for _, d := range e.triggers.due {
		if slices.ContainsFunc(steps, func(s *state.Step) bool { return s.ID == d.Step }) {
			if err := tx.ClearDue(d); err != nil {
				return err
			}
		}
	}
	for _, f := range failed {
		if f.id.name == "" {
			continue
		}
		if err := tx.SetDue(state.Due{Lineage: e.Lineage, Leaf: f.id.leaf, Name: f.id.name}); err != nil {
			return err
		}
	}
	return nil
}
