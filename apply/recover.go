package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/checks"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Recovered tells what a run did about an interrupted one before it.
type Recovered struct {
	Lineage  string              `json:"lineage"`
	Command  string              `json:"command"`
	Started  string              `json:"started"`
	Revision int                 `json:"revision"` // the interrupted run's, now
	Leaves   []state.LeafOutcome `json:"leaves"`
	Keys     []string            `json:"keys"`  // undone
	Owed     []string            `json:"owed"`  // undone now, which earlier runs could not do
	Stays    []string            `json:"stays"` // what has no undo, each with what is known of it
	// UndoComplete is false if a step could not be undone, or must not be undone unasked.
	UndoComplete bool `json:"undo_complete"`
	// Worse has the checks that passed before the interrupted run, and fail after the recovery.
	Worse []checks.Failure `json:"worse,omitempty"`

	after    afterUndo
	returned *Returned // the rollback of the whole run; nil for none
	backups  int       // how many the undo made
}

// Recover settles an interrupted run and nothing else. It returns nil if there is none.
func Recover(ctx context.Context, o Options) (*Recovered, error) {
	e := newEngine(o)
	defer e.listen()()
	r, err := e.recover(ctx)
	if err == nil {
		r, err = e.recoverWorse(r)
	}
	if err == nil && len(e.notUndone) > 0 {
		err = &TouchedError{e.notUndoneError()}
	}
	return r, errors.Join(err, e.disarmLeftover(ctx))
}

// recoverWorse rolls back an interrupted run that left the host worse, if its policy asks for that, and adds this to r.
func (e *engine) recoverWorse(r *Recovered) (*Recovered, error) {
	back, err := e.returnWorse()
	if err != nil {
		return r, &TouchedError{err}
	}
	if back == nil {
		return r, nil
	}
	if r == nil {
		r = newRecovered(back.Lineage)
	}
	r.returned, r.Worse, r.UndoComplete = back, back.Worse, r.UndoComplete && back.UndoComplete
	maps.Copy(e.notUndone, back.undo.pending)
	return r, nil
}

// recover undoes the leaf that was in flight when a run died. Leaves that had settled stay settled, and the
// run becomes a revision that says so. Then recover tries again what earlier runs could not undo. It may
// itself die at any point: the next recovery starts from the same journal.
func (e *engine) recover(ctx context.Context) (*Recovered, error) {
	if err := e.Host.AwaitCommands(ctx, scrolls.BuiltinPolicy.Timeout); err != nil {
		return nil, err
	}
	snap, err := e.Journal.Snapshot()
	if err == nil {
		err = e.Host.ClearScratch()
	}
	if err != nil {
		return nil, err
	}
	if !snap.Unsettled() {
		return nil, e.clearStepLogs()
	}
	defer e.progress.begin(Activity{What: "undoing what an interrupted run left"})()
	lineage := e.Lineage
	defer func() { e.Lineage, e.plan, e.report = lineage, nil, &Report{secrets: &e.Host.Secrets} }()
	var r *Recovered
	if snap.Dead != nil {
		r, err = e.recoverDead(ctx, snap)
	}
	if err == nil {
		r, err = e.undoOwed(ctx, snap, r)
	}
	if err == nil {
		err = e.clearStepLogs()
	}
	if err != nil {
		return nil, &TouchedError{err}
	}
	if r != nil {
		r.backups = len(e.report.Kept)
		redactEach(&e.Host.Secrets, r.Stays)
		e.tell(Event{Type: "recovered", Message: r.Sentence()})
	}
	return r, nil
}

// recoverDead settles a dead run.
func (e *engine) recoverDead(ctx context.Context, snap *state.Snapshot) (*Recovered, error) {
	dead := snap.Dead
	e.prepareUndo(snap, dead.Run.Lineage, dead.Steps)
	defer e.w.Close()
	u := &undo{steps: dead.Steps, cause: runDied, hasBooted: dead.Run.BootID != "" && dead.Run.BootID != e.Host.BootID()}
	failed, err := e.undoEarlier(ctx, u)
	if err != nil {
		return nil, err
	}
	r := describeDead(dead, u, failed)
	if r.after, err = e.lookAfterUndo(ctx, dead.Run.ID, r.Leaves); err != nil {
		return nil, err
	}
	r.Worse = r.after.worse
	r.after.markWorse(r.Leaves)
	redactOutcomes(&e.Host.Secrets, r.Leaves)
	rev := &state.Revision{Lineage: r.Lineage, Run: dead.Run, Outcome: recoveredOutcome, Leaves: r.Leaves}
	err = e.do(func(tx *state.Tx) error {
		for _, leaf := range r.Leaves[len(dead.Leaves):] {
			if err := tx.LeafEnd(dead.Run.ID, leaf); err != nil {
				return err
			}
		}
		returns := r.after.rollsBack && len(dead.Settled) > 0
		if err := commitUndone(tx, e.Journal, rev, snap.Revision(r.Lineage)); err != nil || !returns {
			return err
		}
		return journalWorseRun(tx, rev, r.Worse)
	})
	r.Revision = rev.Number
	return r, err
}

// undoOwed tries again what earlier runs could not undo.
func (e *engine) undoOwed(ctx context.Context, snap *state.Snapshot, r *Recovered) (*Recovered, error) {
	for _, lineage := range slices.Sorted(maps.Keys(snap.Lineages)) {
		steps := slices.DeleteFunc(slices.Clone(snap.Owed), func(s *state.Step) bool {
			return s.Lineage != lineage || snap.Dead != nil && s.Run == snap.Dead.Run.ID // which was just tried
		})
		if len(steps) == 0 {
			continue
		}
		e.prepareUndo(snap, lineage, steps)
		u := &undo{steps: steps, cause: stillOwed}
		_, err := e.undoEarlier(ctx, u)
		e.w.Close()
		if err == nil {
			err = e.do(onlyQueued)
		}
		if err != nil {
			return nil, err
		}
		for _, s := range steps {
			if u.pending[s] != nil {
				continue
			}
			if r == nil {
				r = newRecovered(lineage)
			}
			if stays := u.whatStays(s); stays != "" {
				r.Stays = append(r.Stays, stays)
			}
			if u.isWholeFor(s) {
				r.Owed = append(r.Owed, string(keyOfStep(s)))
			}
		}
		if r != nil && !u.isWhole() {
			r.UndoComplete = false
		}
	}
	return r, nil
}

func newRecovered(lineage string) *Recovered {
	return &Recovered{Lineage: lineage, Leaves: []state.LeafOutcome{}, Keys: []string{}, Owed: []string{}, Stays: []string{}, UndoComplete: true}
}

// describeDead tells what became of a dead run.
func describeDead(dead *state.Dead, u *undo, failed []failedTrigger) *Recovered {
	r := newRecovered(dead.Run.Lineage)
	r.Command, r.Started, r.UndoComplete = dead.Run.Command, clockText(dead.Run.Started), u.isWhole()
	r.Leaves = append(r.Leaves, dead.Leaves...)
	for _, s := range dead.Steps {
		at := slices.IndexFunc(r.Leaves, func(l state.LeafOutcome) bool { return l.Leaf == s.Leaf })
		if at < 0 { // else the leaf ended, but for a step that could not be undone
			at = len(r.Leaves)
			r.Leaves = append(r.Leaves, state.LeafOutcome{Leaf: s.Leaf, Outcome: RolledBack, Failures: []string{WasInterrupted}})
		}
		u.amend(&r.Leaves[at], s)
		if stays := u.whatStays(s); stays != "" {
			r.Stays = append(r.Stays, stays)
		} else if u.pending[s] == nil {
			for _, part := range reconcilers.PartsOf(s) {
				r.Keys = append(r.Keys, string(part.Key))
			}
		}
	}
	for _, f := range failed {
		if n := len(r.Leaves); n > 0 {
			r.Leaves[n-1].Failures = append(r.Leaves[n-1].Failures, "after undoing it: "+f.err.Error())
		}
	}
	return r
}

// clockText is a moment as messages and JSON have it.
func clockText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

// NeedsAttention reports whether the host is worse after the recovery, or has an upgrade whose checks never ended. r may be nil.
func (r *Recovered) NeedsAttention() bool {
	isUnchecked := func(l state.LeafOutcome) bool { return l.Outcome == Kept && l.UndoComplete != nil }
	return r != nil && (len(r.Worse) > 0 || slices.ContainsFunc(r.Leaves, isUnchecked))
}

// Sentence tells a recovery to a person.
func (r *Recovered) Sentence() string {
	where, text := "", ""
	if r.Command == "" && len(r.Owed) > 0 {
		text = fmt.Sprintf("Undone now, after an earlier run could not: %s.", strings.Join(r.Owed, ", "))
	}
	for _, leaf := range r.Leaves {
		if leaf.Outcome == RolledBack && leaf.Leaf != plan.WaveLeaf {
			where = " in " + leaf.Leaf
		}
	}
	if r.Command != "" {
		text = fmt.Sprintf("Recovered: the %s of %s was interrupted; %d of its glyphs%s undone, as revision %d of %s.",
			r.Command, r.Started, len(r.Keys), where, r.Revision, r.Lineage)
	}
	for _, stays := range r.Stays {
		text += fmt.Sprintf(" Not undone: %s.", stays)
	}
	if r.backups > 0 {
		text += " The undo made " + plan.Count(r.backups, "backup", "backups") + ": golem backups list."
	}
	text += r.after.sentences()
	if r.returned != nil {
		text += " " + r.returned.Sentence()
	}
	return strings.TrimSpace(text)
}

// notUndoneSteps are the steps of earlier runs that could not be undone, oldest first.
func (e *engine) notUndoneSteps() []*state.Step {
	return slices.SortedFunc(maps.Keys(e.notUndone), func(a, b *state.Step) int { return int(a.ID - b.ID) })
}

func (e *engine) notUndoneError() error {
	var all []error
	for _, s := range e.notUndoneSteps() {
		all = append(all, e.notUndone[s])
	}
	return errors.Join(all...)
}

// blockNotUndone keeps the run off resources that wait for an undo.
func (e *engine) blockNotUndone() {
	for _, s := range e.notUndoneSteps() {
		e.blocked[host.RecordKey(s.Sort, s.Resource)] = s.Leaf
		e.remaining = append(e.remaining, port.ResourceName(s.Sort, s.Resource))
	}
}

// ownNotUndone are those of this run's scroll. What another scroll could not undo is no failure of this run.
func (e *engine) ownNotUndone() []*state.Step {
	return slices.DeleteFunc(e.notUndoneSteps(), func(s *state.Step) bool { return s.Lineage != e.Lineage })
}

// reportNotUndone puts what earlier runs of the scroll could not undo into the report.
func (e *engine) reportNotUndone() {
	for _, s := range e.ownNotUndone() {
		e.report.leaf(s.Leaf).Outcome = RolledBack
		e.report.markIncomplete(s.Leaf)
		e.report.fail(s.Leaf, e.notUndone[s])
	}
}
