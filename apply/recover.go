package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/upgrade"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// Recovered describes the recovery of an interrupted run.
type Recovered struct {
	Lineage  string              `json:"lineage"`
	Command  string              `json:"command"`
	Started  string              `json:"started"`
	Revision int                 `json:"revision"` // the revision that now records the interrupted run
	Leaves   []state.LeafOutcome `json:"leaves"`
	Keys     []string            `json:"keys"`  // the keys that were undone
	Owed     []string            `json:"owed"`  // keys whose undo failed in an earlier run and succeeded now
	Stays    []string            `json:"stays"` // descriptions of the changes that cannot be undone
	// UndoComplete is false if a step could not be undone, or must not be undone automatically.
	UndoComplete bool `json:"undo_complete"`
	// Worse has the checks that passed before the interrupted run, and fail after the recovery.
	Worse []checks.Failure `json:"worse,omitempty"`

	// Notes are sentences about units, and about checkpoints and their data.
	Notes []string `json:"notes,omitempty"`

	hasFailedMove bool
	lacksEffect   bool // a restored file is not in effect
	hasIdleScript bool // the `undo` of a command has left the command's result
	health        healthAfterUndo
	rollback      *Returned // the rollback of the whole run; nil for none
	backups       int       // the number of backups that the undo made
}

// A recoverer undoes the work of earlier runs: a run that crashed, steps whose undo failed, and a run that waits for
// its automatic rollback. It works from the journal, without a plan.
type recoverer struct {
	journal  *state.Journal
	host     *host.Host
	events   *emitter
	writer   *journalWriter
	retrier  *retrier
	run      state.Run       // the current invocation, under which an automatic rollback is journaled
	scroll   *scrolls.Scroll // may be nil
	began    time.Duration   // the host's uptime before the first undo
	applying string          // the lineage that this invocation applies next; "" for none, and for a destroy
	// isFollowed reports that this invocation goes on with a run of its own.
	isFollowed bool

	failedUndos undoFailures
	backups     []state.Kept // made by the latest recovery or rollback
	unitActions unitActions
	isDown      map[string]bool // the noted units that the undos could not start
	notes       []string        // sentences for Recovered.Notes
}

func newRecoverer(o Options, events *emitter) *recoverer {
	return &recoverer{
		journal: o.Journal, host: o.Host, events: events, run: o.Run, scroll: o.Scroll, began: checks.Uptime(o.Host), failedUndos: undoFailures{},
		writer:  &journalWriter{journal: o.Journal, host: o.Host},
		retrier: newRetrier(o.Host, events, o.clock()), unitActions: unitActions{}, isDown: map[string]bool{},
	}
}

// RecoverQuietly is the part of Recover that must precede an edit of the journal. An undo that fails again is no error.
func RecoverQuietly(ctx context.Context, o Options) error {
	_, err := newRecoverer(o, newEmitter(o)).recover(ctx)
	return err
}

// Recover recovers an interrupted run, and retries failed undos. It returns nil if there was nothing to recover.
func Recover(ctx context.Context, o Options) (*Recovered, error) {
	rc := newRecoverer(o, newEmitter(o))
	defer rc.events.listen(o.Watch)()
	r, err := rc.recover(ctx)
	if err == nil {
		r, err = rc.finishMove(ctx, o, r)
	}
	if err == nil {
		r, err = rc.finishHealthRollback(r)
	}
	if err == nil && len(rc.failedUndos) > 0 {
		err = &TouchedError{rc.failedUndos.join()}
	}
	return r, errors.Join(err, removeStaleUnits(ctx, o.Journal, o.Host))
}

// finishHealthRollback rolls back an interrupted run that broke a check, if its policy demands that, and adds the
// result to r.
func (rc *recoverer) finishHealthRollback(r *Recovered) (*Recovered, error) {
	back, err := rc.rollBackUnhealthy()
	if err != nil {
		return r, &TouchedError{err}
	}
	if back == nil {
		return r, nil
	}
	if r == nil {
		r = newRecovered(back.Lineage)
	}
	r.rollback, r.Worse, r.UndoComplete = back, back.Worse, r.UndoComplete && back.UndoComplete
	return r, nil
}

// recover undoes the leaves that were open when a run crashed, and commits that run as a revision. Finished leaves stay
// applied. It then retries the undos that failed in earlier runs. It may itself crash at any point: the next recovery
// starts over.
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
		return nil, errors.Join(rc.cleanUpCheckpoints(ctx), ClearStepLogs(rc.journal, rc.host))
	}
	defer rc.events.beginActivity(Activity{What: "undoing what an interrupted run left"})()
	var r *Recovered
	rc.markLastAttempts(snap.Owed)
	if snap.Dead != nil {
		r, err = rc.recoverCrashedRun(ctx, snap)
	}
	if err == nil {
		r, err = rc.retryFailedUndos(ctx, snap, r)
	}
	if err == nil {
		err = errors.Join(rc.cleanUpCheckpoints(ctx), ClearStepLogs(rc.journal, rc.host))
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

// recoverCrashedRun undoes the unfinished leaves of a crashed run, and commits the run's revision.
func (rc *recoverer) recoverCrashedRun(ctx context.Context, snap *state.Snapshot) (*Recovered, error) {
	dead := snap.Dead
	if err := rc.holdForUndo(ctx, dead.Run); err != nil {
		return nil, err
	}
	undone, err := rc.undoCrashedRun(ctx, snap)
	if err != nil {
		return nil, err
	}
	r := describeRecovery(dead, undone)
	if r.health, err = rc.checkAfterUndo(ctx, dead.Run.ID, r.Leaves); err != nil {
		return nil, err
	}
	r.health.addDownUnits(rc, undone.failed)
	r.Notes = rc.notes
	r.Worse = r.health.broken
	r.health.recordFailedChecks(r.Leaves)
	redactOutcomes(&rc.host.Secrets, r.Leaves)
	rev := &state.Revision{Lineage: r.Lineage, Run: dead.Run, Outcome: outcomeRecovered, Leaves: r.Leaves}
	rc.events.outputs.flush(rc.writer, &dead.Run)
	err = rc.writer.commit(func(tx *state.Tx) error {
		for _, leaf := range r.Leaves[len(dead.Leaves):] {
			if err := tx.LeafEnd(dead.Run.ID, leaf); err != nil {
				return err
			}
		}
		returns := r.health.requiresRollback && len(dead.Settled) > 0
		if err := commitAfterUndo(tx, rc.journal, rev, snap.Revision(r.Lineage)); err != nil {
			return err
		}
		if !returns {
			return rememberBreaks(tx, rc.journal, rev, r.health.before, r.Worse)
		}
		return scheduleRollback(tx, rev, r.Worse)
	})
	r.Revision = rev.Number
	if wayBack := rc.wayBackAfter(r.Lineage, r.Revision); err == nil && wayBack != "" && !dead.Run.GoesBack() {
		r.Notes = append(r.Notes, wayBack)
	}
	return r, err
}

// retryFailedUndos retries the steps that earlier runs could not undo, and adds the result to r, which may be nil.
func (rc *recoverer) retryFailedUndos(ctx context.Context, snap *state.Snapshot, r *Recovered) (*Recovered, error) {
	for _, lineage := range slices.Sorted(maps.Keys(snap.Lineages)) {
		steps := slices.DeleteFunc(slices.Clone(snap.Owed), func(s *state.Step) bool {
			return s.Lineage != lineage || (snap.Dead != nil && s.Run == snap.Dead.Run.ID) // the crashed run's steps were just tried
		})
		if len(steps) == 0 {
			continue
		}
		u := &undoRequest{steps: steps, cause: causeEarlierUndoFailed}
		_, err := rc.undoEarlierRun(ctx, snap, lineage, u)
		if err == nil {
			err = rc.writer.commit(noExtraWrite)
		}
		if err != nil {
			return nil, err
		}
		for _, s := range steps {
			if u.failed[s] != nil {
				continue
			}
			if r == nil {
				r = newRecovered(lineage)
			}
			if stays := u.describeLeftover(s); stays != "" {
				r.Stays = append(r.Stays, stays)
			}
			if u.isCompleteFor(s) {
				r.Owed = append(r.Owed, string(keyOfStep(s)))
			}
		}
		if r != nil {
			r.UndoComplete, r.Stays = r.UndoComplete && u.isComplete(), append(r.Stays, u.describeNotInEffect()...)
		}
	}
	return r, nil
}

func newRecovered(lineage string) *Recovered {
	return &Recovered{Lineage: lineage, Leaves: []state.LeafOutcome{}, Keys: []string{}, Owed: []string{}, Stays: []string{}, UndoComplete: true}
}

// addUndo adds the steps of one undo to the leaves and keys of a recovery.
func (r *Recovered) addUndo(u *undoRequest) {
	r.UndoComplete = r.UndoComplete && u.isComplete()
	for _, s := range u.steps {
		at := slices.IndexFunc(r.Leaves, func(l state.LeafOutcome) bool { return l.Leaf == s.Leaf })
		if at < 0 { // not listed yet, so the crash interrupted this leaf
			at = len(r.Leaves)
			r.Leaves = append(r.Leaves, state.LeafOutcome{Leaf: s.Leaf, Outcome: RolledBack, Failures: []string{WasInterrupted}})
		}
		u.addToOutcome(&r.Leaves[at], s)
		r.hasIdleScript = r.hasIdleScript || (s.NotRestored && port.TypeOf(s.Sort).HasUndoScripts())
		if stays := u.describeLeftover(s); stays != "" {
			r.Stays = append(r.Stays, stays)
		} else if u.failed[s] == nil {
			for _, part := range upgrade.PartsOf(s) {
				r.Keys = append(r.Keys, string(part.Key))
			}
		}
	}
	r.Stays, r.lacksEffect = append(r.Stays, u.describeNotInEffect()...), r.lacksEffect || len(u.notInEffect) > 0
}

func describeRecovery(dead *state.Dead, undone crashUndo) *Recovered {
	r := newRecovered(dead.Run.Lineage)
	r.Command, r.Started = dead.Run.Command, formatTime(dead.Run.Started)
	r.Leaves = append(r.Leaves, dead.Leaves...)
	for _, u := range undone.undos {
		r.addUndo(u)
	}
	for _, f := range undone.failed {
		at := len(r.Leaves) - 1
		if own := slices.IndexFunc(r.Leaves, func(l state.LeafOutcome) bool { return l.Leaf == f.id.Leaf }); own >= len(dead.Leaves) {
			at = own
		}
		if at >= 0 {
			r.Leaves[at].Failures = append(r.Leaves[at].Failures, "after undoing it: "+f.err.Error())
		}
	}
	return r
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

// NeedsAttention reports whether the recovery left broken checks, kept an unchecked upgrade, made an undo without effect,
// or finished a rollback of data that failed. r may be nil.
func (r *Recovered) NeedsAttention() bool {
	if r == nil {
		return false
	}
	isUnchecked := func(l state.LeafOutcome) bool { return l.Outcome == Kept && l.UndoComplete != nil }
	isUndoIncomplete := r.hasIdleScript || r.hasFailedMove || r.lacksEffect
	return len(r.Worse) > 0 || isUndoIncomplete || slices.ContainsFunc(r.Leaves, isUnchecked)
}

// Sentence describes the recovery for users.
func (r *Recovered) Sentence() string {
	where, text := "", ""
	if r.Command == "" && len(r.Owed) > 0 {
		text = fmt.Sprintf("Undone now, after an earlier run could not: %s.", strings.Join(r.Owed, ", "))
	}
	if leaves := r.interruptedLeaves(); len(leaves) > 0 {
		where = " in " + phrases.AndList(leaves)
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
	text += r.health.text()
	for _, note := range r.Notes {
		text += " " + note
	}
	if r.rollback != nil {
		text += " " + r.rollback.Sentence()
	}
	return strings.TrimSpace(text)
}

// interruptedLeaves returns the leaves that were open at the crash, and that the recovery has undone.
func (r *Recovered) interruptedLeaves() (paths []string) {
	for _, leaf := range r.Leaves {
		if leaf.Outcome == RolledBack && leaf.Leaf != plan.WaveLeaf && slices.Contains(leaf.Failures, WasInterrupted) {
			paths = append(paths, leaf.Leaf)
		}
	}
	return paths
}

// undoFailures holds the steps that could not be undone, with their errors.
type undoFailures map[*state.Step]error

// steps returns the steps, oldest first.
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

// unknownOutcomeReason is journaled for a step that was still running when the journal was backed up.
const unknownOutcomeReason = "it was under way when the copy was made; nobody knows how it ended"

// Restored is called after a journal is restored from a backup. It marks the run that was in progress during the backup
// as ended, but undoes nothing, because the host has changed since. It returns the keys of that run's unfinished steps,
// whose outcome is unknown.
func Restored(j *state.Journal) ([]string, error) {
	snap, err := j.Snapshot()
	if err != nil || (snap.Dead == nil && snap.Pending == nil) {
		return nil, err
	}
	var unknown []string
	return unknown, j.Do(func(tx *state.Tx) error {
		if snap.Pending != nil { // the backup lacks the units that would roll the run back
			if err := tx.SetPending(nil); err != nil {
				return err
			}
		}
		dead := snap.Dead
		if dead == nil {
			return nil
		}
		leaves := slices.Clone(dead.Leaves)
		for _, s := range slices.Backward(dead.Steps) {
			if s.Status == state.Intended {
				if err := tx.Reverse(s, unknownOutcomeReason); err != nil {
					return err
				}
				for _, part := range s.Glyphs {
					unknown = append(unknown, string(part.Key))
				}
			}
			if slices.ContainsFunc(leaves, func(l state.LeafOutcome) bool { return l.Leaf == s.Leaf }) {
				continue
			}
			leaf := state.LeafOutcome{Leaf: s.Leaf, Outcome: Kept, Failures: []string{unknownOutcomeReason}}
			if err := tx.LeafEnd(dead.Run.ID, leaf); err != nil {
				return err
			}
			leaves = append(leaves, leaf)
		}
		slices.Sort(unknown)
		rev := &state.Revision{Lineage: dead.Run.Lineage, Run: dead.Run, Outcome: outcomePartial, Leaves: leaves}
		return CommitWithOldSettings(tx, j, rev, snap.Revision(dead.Run.Lineage))
	})
}
