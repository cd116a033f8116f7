package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/upgrade"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// Returned describes the automatic rollback of a whole run, which nobody confirmed or which broke a check.
type Returned struct {
	Lineage  string              `json:"lineage"`
	Revision int                 `json:"revision"` // the revision that was undone
	As       int                 `json:"as"`       // the revision that records the rollback
	Leaves   []state.LeafOutcome `json:"leaves"`
	Keys     []string            `json:"keys"`
	// UndoComplete is false if a step could not be undone, or must not be undone automatically. Stays describes the
	// changes that remain permanently.
	UndoComplete bool     `json:"undo_complete"`
	Stays        []string `json:"stays,omitempty"`
	// Worse has the checks that passed before the run, and fail after its rollback.
	Worse []checks.Failure `json:"worse,omitempty"`

	undo           undoRequest
	health         healthAfterUndo
	wayBack        string // see describeWayBack
	failedTriggers []failedTrigger
	backups        []state.Kept
}

// Sentence describes the rollback for users.
func (r *Returned) Sentence() string {
	are := "are as they were"
	if len(r.Keys) == 1 {
		are = "is as it was"
	}
	head, why := "Rolled back", "nobody confirmed"
	if !r.undo.isComplete() {
		head = "Not rolled back"
	}
	switch r.undo.cause {
	case causeBrokenCheck:
		why = "the host got worse with"
	case causeFailedAfterReboot:
		why = "a check failed after the reboot of"
	}
	text := fmt.Sprintf("%s: %s revision %d of %s. %d of its glyphs %s before it; this is revision %d.",
		head, why, r.Revision, r.Lineage, len(r.Keys), are, r.As)
	for _, stays := range r.Stays {
		text += fmt.Sprintf(" Not undone: %s.", stays)
	}
	for _, note := range r.loginWarnings() {
		text += " " + note
	}
	return strings.TrimSpace(text + r.health.text() + " " + r.wayBack)
}

// loginWarnings returns a message about the logins that the rollback has reopened, if any.
func (r *Returned) loginWarnings() []string {
	var keys []string
	for _, s := range r.undo.undoneSteps() {
		for _, key := range closedLogins(s) {
			keys = append(keys, string(key))
		}
	}
	if len(keys) == 0 {
		return nil
	}
	return []string{"Logins that are open again as before the run: " + phrases.AndList(slices.Compact(slices.Sorted(slices.Values(keys)))) + "."}
}

// Wait blocks until the confirmation deadline has passed or no run is pending, and returns the open journal. It closes
// the journal while it sleeps, so that the run can continue and be confirmed.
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

// Return rolls back the run that awaits confirmation, newest step first. It also starts the units that the run stopped,
// and fires triggers so that services read the restored files. It returns nil if no run is pending. If a step cannot be
// undone, the run stays pending, and the next call tries again.
//
// inside is true if the caller is the rollback unit itself.
func Return(ctx context.Context, o Options, inside bool) (*Returned, error) {
	rc := newRecoverer(o, newEmitter(o))
	defer rc.events.listen(o.Watch)()
	defer rc.events.beginActivity(Activity{What: "rolling back what nobody confirmed"})()
	if _, err := rc.recover(ctx); err != nil {
		return nil, err
	}
	snap, p, err := readPending(o.Journal)
	if err != nil {
		return nil, err
	}
	var r *Returned
	if p != nil {
		if r, err = rc.rollBackPending(snap, p); err != nil {
			return nil, &TouchedError{err}
		}
	}
	if p != nil && p.Worse && !o.Journal.Pinned() {
		return r, nil // no rollback unit was installed, and the host may have no systemd
	}
	return r, removeRollbackUnit(context.WithoutCancel(ctx), o.Journal, o.Host, rollbackUnitName(o.Journal.Path()), !inside)
}

// rollBackOverdue rolls back a run that is still unconfirmed after its deadline, for example because somebody removed
// the systemd unit that should have rolled it back.
func (rc *recoverer) rollBackOverdue(ctx context.Context) (*Returned, error) {
	snap, p, err := readPending(rc.journal)
	if err != nil || p == nil || timeLeft(p, rc.host) > 0 {
		return nil, err
	}
	r, err := rc.rollBackPending(snap, p)
	if err != nil {
		return nil, &TouchedError{err}
	}
	rc.events.emit(Event{Type: "returned", Message: r.Sentence()})
	if p.Worse {
		return r, nil
	}
	return r, removeRollbackUnit(ctx, rc.journal, rc.host, p.Unit, true)
}

// rollBackUnhealthy performs the rollback scheduled for a run that broke a check. It returns nil if none is scheduled.
func (rc *recoverer) rollBackUnhealthy() (*Returned, error) {
	snap, p, err := readPending(rc.journal)
	if err != nil || p == nil || !p.Worse {
		return nil, err
	}
	defer rc.events.beginActivity(Activity{What: "rolling back the run, because the host got worse"})()
	o := Options{Journal: rc.journal, Host: rc.host, Scroll: rc.scroll, Run: rc.run, Now: rc.retrier.now}
	silent := newRecoverer(o, newEmitter(o)) // emit no events after the leaves' "leaf_ended"
	silent.failedUndos, silent.events.outputs, silent.unitActions = rc.failedUndos, rc.events.outputs, rc.unitActions
	return silent.rollBackPending(snap, p)
}

// rollBackOwnRun rolls back the run that was just committed, because it broke a check, and updates the report.
func (e *engine) rollBackOwnRun() error {
	e.report.isCommitted = false // until the rollback is on disk
	e.Run = e.record.Run
	rc := newRecoverer(e.Options, e.events)
	rc.unitActions = e.report.unitActions
	back, err := rc.rollBackUnhealthy()
	if err != nil {
		return err
	}
	e.report.markRunRolledBack(back)
	e.report.finish(back.As, e.Now())
	return nil
}

// rollBackPending undoes the run that p describes, and journals the rollback as a revision. If an undo fails and a
// systemd unit will retry it, the successful undos are journaled without a revision, and the run stays pending.
func (rc *recoverer) rollBackPending(snap *state.Snapshot, p *plan.Pending) (*Returned, error) {
	was, err := rc.journal.Revision(p.Lineage, p.Revision)
	if err != nil {
		return nil, err
	}
	all, err := rc.journal.StepsOf(snap.Pending.Run)
	if err != nil {
		return nil, err
	}
	// A step with status Intended is one whose undo failed earlier. A rollback for a broken check (p.Worse) retries
	// that undo here. For a run that awaits confirmation, each recovery retries it instead.
	isToUndo := func(s *state.Step) bool { return s.Status == state.Done || (p.Worse && s.Status == state.Intended) }
	all = slices.DeleteFunc(all, func(s *state.Step) bool { return !isToUndo(s) && !wasUndoneAfterRun(s) })
	steps := slices.DeleteFunc(slices.Clone(all), wasUndoneAfterRun)
	rc.backups = nil
	u := &undoRequest{steps: steps, cause: causeOfPending(p), runBegan: was.Run.Started}
	failed, err := rc.undoEarlierRun(context.Background(), snap, p.Lineage, u)
	if err != nil {
		return nil, err
	}
	if err := u.failed.join(); err != nil && u.cause.keepsRunPending() {
		return nil, errors.Join(err, rc.writer.commit(noExtraWrite))
	}
	r := &Returned{Lineage: p.Lineage, Revision: p.Revision, UndoComplete: u.isComplete(), undo: *u, failedTriggers: failed, backups: rc.backups}
	r.Leaves = rolledBackLeaves(all, p)
	for _, s := range all {
		u.addToOutcome(&r.Leaves[slices.IndexFunc(r.Leaves, func(l state.LeafOutcome) bool { return l.Leaf == s.Leaf })], s)
		if stays := u.describeLeftover(s); stays != "" {
			r.Stays = append(r.Stays, rc.host.Secrets.RedactMessage(stays))
		}
	}
	for _, text := range u.describeNotInEffect() { // nobody may be watching, so the history gets them, too
		r.Stays, r.Leaves[0].Failures = append(r.Stays, rc.host.Secrets.RedactMessage(text)), append(r.Leaves[0].Failures, text)
	}
	if u.cause != causeFailedAfterReboot { // the Rebooter runs the checks itself, after a second reboot
		if r.health, err = rc.checkAfterUndo(context.Background(), snap.Pending.Run, r.Leaves); err != nil {
			return nil, err
		}
	}
	if err := rc.commitRollback(p, was, r, all); err != nil {
		return nil, err
	}
	r.wayBack = rc.wayBackAfter(r.Lineage, r.Revision)
	return r, ClearStepLogs(rc.journal, rc.host)
}

// wasUndoneAfterRun reports whether a step of a pending run was already undone by an unfinished rollback or a recovery.
func wasUndoneAfterRun(s *state.Step) bool {
	return s.Status == state.Reversed && !decodeCause(s.Detail).isWithinLeaf()
}

// commitRollback journals the rollback in one transaction. If golem crashes first, the next rollback starts over, which
// is safe because undos are idempotent. The given steps include those that an earlier attempt undid.
func (rc *recoverer) commitRollback(p *plan.Pending, was *state.Revision, r *Returned, all []*state.Step) error {
	u := &r.undo
	r.Worse = r.health.broken
	r.health.recordFailedChecks(r.Leaves)
	all = slices.DeleteFunc(all, func(s *state.Step) bool { return !u.isCompleteFor(s) })
	r.Keys = keysOfSteps(slices.DeleteFunc(slices.Clone(all), func(s *state.Step) bool { return u.leftovers[s] != nil }))
	for _, f := range r.failedTriggers {
		r.Leaves = append(r.Leaves, state.LeafOutcome{Leaf: plan.WaveLeaf, Outcome: Kept, Failures: []string{f.err.Error()}})
	}
	redactOutcomes(&rc.host.Secrets, r.Leaves)
	run := rc.run
	run.Lineage, run.Command = p.Lineage, state.CommandReturn
	run.Target, run.Source, run.Digest = p.Revision-1, was.Run.Source, ""
	if was.Run.Command == "apply" {
		run.Digest = was.Run.Digest // lets an unattended run recognize the scroll, and not repeat it
	}
	rev := &state.Revision{Lineage: p.Lineage, Outcome: RolledBack, Leaves: r.Leaves, Counts: countUndone(all)}
	rc.writer.enqueueFirst(func(tx *state.Tx) error { return tx.Begin(&run) })
	rc.events.outputs.flush(rc.writer, &run)
	err := rc.writer.commit(func(tx *state.Tx) error {
		if err := tx.SetPending(nil); err != nil {
			return err
		}
		rev.Run = run
		if err := commitAfterUndo(tx, rc.journal, rev, run.Target); err != nil {
			return err
		}
		return rememberBreaks(tx, rc.journal, rev, r.health.before, r.Worse)
	})
	r.As = rev.Number
	return err
}

// countUndone counts the operations performed by undoing the steps: an install counts as a removal, and vice versa.
func countUndone(steps []*state.Step) map[state.Op]int {
	counts := map[state.Op]int{}
	for _, s := range steps {
		for _, part := range upgrade.PartsOf(s) {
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

// rolledBackLeaves returns a RolledBack outcome for each leaf in steps, with the rollback's cause as Failures[0].
func rolledBackLeaves(steps []*state.Step, p *plan.Pending) []state.LeafOutcome {
	leaves := []state.LeafOutcome{}
	for _, s := range steps {
		if !slices.ContainsFunc(leaves, func(l state.LeafOutcome) bool { return l.Leaf == s.Leaf }) {
			why := []string{storedCauses[causeOfPending(p)]}
			if p.Failed != "" && len(leaves) == 0 {
				why = append(why, p.Failed)
			}
			leaves = append(leaves, state.LeafOutcome{Leaf: s.Leaf, Outcome: RolledBack, Failures: why})
		}
	}
	return leaves
}

// keysOfSteps lists the keys that steps change, each once.
func keysOfSteps(steps []*state.Step) []string {
	keys, seen := []string{}, map[scrolls.Key]bool{}
	for _, s := range steps {
		for _, part := range upgrade.PartsOf(s) {
			if !seen[part.Key] {
				seen[part.Key] = true
				keys = append(keys, string(part.Key))
			}
		}
	}
	return keys
}
