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

// A recoverer undoes the work of earlier runs: a run that crashed, steps whose undo failed, and a run that waits for its
// automatic rollback. It works from the journal, without a plan.
type recoverer struct {
	journal *state.Journal
	host    *host.Host
	events  *emitter
	writer  *journalWriter
	retrier *retrier
	run     state.Run       // the current invocation, under which an automatic rollback is journaled
	scroll  *scrolls.Scroll // only for its secrets; may be nil

	notUndone undoFailures
	backups   []state.Kept // made by the latest recovery or rollback
}

func newRecoverer(o Options, events *emitter) *recoverer {
	return &recoverer{
		journal: o.Journal, host: o.Host, events: events, run: o.Run, scroll: o.Scroll, notUndone: undoFailures{},
		writer:  &journalWriter{journal: o.Journal, host: o.Host},
		retrier: &retrier{host: o.Host, events: events, now: o.clock()},
	}
}

// Recover settles an interrupted run and nothing else. It returns nil if there is none.
func Recover(ctx context.Context, o Options) (*Recovered, error) {
	rc := newRecoverer(o, newEmitter(o))
	defer rc.events.listen(o.Watch)()
	r, err := rc.recover(ctx)
	if err == nil {
		r, err = rc.recoverWorse(r)
	}
	if err == nil && len(rc.notUndone) > 0 {
		err = &TouchedError{rc.notUndone.join()}
	}
	return r, errors.Join(err, disarmLeftover(ctx, o.Journal, o.Host))
}

// recoverWorse rolls back an interrupted run that left the host worse, if its policy asks for that, and adds this to r.
func (rc *recoverer) recoverWorse(r *Recovered) (*Recovered, error) {
	back, err := rc.returnWorse()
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
	return r, nil
}

// recover undoes the leaf that was in flight when a run died. Leaves that had settled stay settled, and the
// run becomes a revision that says so. Then recover tries again what earlier runs could not undo. It may
// itself die at any point: the next recovery starts from the same journal.
func (rc *recoverer) recover(ctx context.Context) (*Recovered, error) {
	if err := rc.host.AwaitCommands(ctx, scrolls.BuiltinPolicy.Timeout); err != nil {
		return nil, err
	}
	snap, err := rc.journal.Snapshot()
	if err == nil {
		err = rc.host.ClearScratch()
	}
	if err != nil {
		return nil, err
	}
	if !snap.Unsettled() {
		return nil, clearStepLogs(rc.journal, rc.host)
	}
	defer rc.events.begin(Activity{What: "undoing what an interrupted run left"})()
	var r *Recovered
	if snap.Dead != nil {
		r, err = rc.recoverDead(ctx, snap)
	}
	if err == nil {
		r, err = rc.undoOwed(ctx, snap, r)
	}
	if err == nil {
		err = clearStepLogs(rc.journal, rc.host)
	}
	if err != nil {
		return nil, &TouchedError{err}
	}
	if r != nil {
		r.backups = len(rc.backups)
		redactEach(&rc.host.Secrets, r.Stays)
		rc.events.emit(Event{Type: "recovered", Message: r.Sentence()})
	}
	return r, nil
}

// recoverDead settles a dead run.
func (rc *recoverer) recoverDead(ctx context.Context, snap *state.Snapshot) (*Recovered, error) {
	dead := snap.Dead
	u := &undo{steps: dead.Steps, cause: runDied, hasBooted: dead.Run.BootID != "" && dead.Run.BootID != rc.host.BootID()}
	failed, err := rc.undoEarlier(ctx, snap, dead.Run.Lineage, u)
	if err != nil {
		return nil, err
	}
	r := describeDead(dead, u, failed)
	if r.after, err = rc.lookAfterUndo(ctx, dead.Run.ID, r.Leaves); err != nil {
		return nil, err
	}
	r.Worse = r.after.worse
	r.after.markWorse(r.Leaves)
	redactOutcomes(&rc.host.Secrets, r.Leaves)
	rev := &state.Revision{Lineage: r.Lineage, Run: dead.Run, Outcome: recoveredOutcome, Leaves: r.Leaves}
	err = rc.writer.do(func(tx *state.Tx) error {
		for _, leaf := range r.Leaves[len(dead.Leaves):] {
			if err := tx.LeafEnd(dead.Run.ID, leaf); err != nil {
				return err
			}
		}
		returns := r.after.rollsBack && len(dead.Settled) > 0
		if err := commitUndone(tx, rc.journal, rev, snap.Revision(r.Lineage)); err != nil || !returns {
			return err
		}
		return journalWorseRun(tx, rev, r.Worse)
	})
	r.Revision = rev.Number
	return r, err
}

// undoOwed tries again what earlier runs could not undo.
func (rc *recoverer) undoOwed(ctx context.Context, snap *state.Snapshot, r *Recovered) (*Recovered, error) {
	for _, lineage := range slices.Sorted(maps.Keys(snap.Lineages)) {
		steps := slices.DeleteFunc(slices.Clone(snap.Owed), func(s *state.Step) bool {
			return s.Lineage != lineage || snap.Dead != nil && s.Run == snap.Dead.Run.ID // which was just tried
		})
		if len(steps) == 0 {
			continue
		}
		u := &undo{steps: steps, cause: stillOwed}
		_, err := rc.undoEarlier(ctx, snap, lineage, u)
		if err == nil {
			err = rc.writer.do(onlyQueued)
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

// undoFailures holds the steps of earlier runs that still could not be undone, with their errors.
type undoFailures map[*state.Step]error

// notUndoneSteps are the steps of earlier runs that could not be undone, oldest first.
func (f undoFailures) steps() []*state.Step {
	return slices.SortedFunc(maps.Keys(f), func(a, b *state.Step) int { return int(a.ID - b.ID) })
}

func (f undoFailures) join() error {
	var all []error
	for _, s := range f.steps() {
		all = append(all, f[s])
	}
	return errors.Join(all...)
}

// ownNotUndone are those of this run's scroll. What another scroll could not undo is no failure of this run.
func (e *engine) ownNotUndone() []*state.Step {
	return slices.DeleteFunc(e.notUndone.steps(), func(s *state.Step) bool { return s.Lineage != e.Lineage })
}

// reportNotUndone puts what earlier runs of the scroll could not undo into the report.
func (e *engine) reportNotUndone() {
	for _, s := range e.ownNotUndone() {
		e.report.leaf(s.Leaf).Outcome = RolledBack
		e.report.markIncomplete(s.Leaf)
		e.report.fail(s.Leaf, e.notUndone[s])
	}
}
