package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/checks"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Returned is a run that was undone as a whole: nobody confirmed it, or it left the host worse.
type Returned struct {
	Lineage  string              `json:"lineage"`
	Revision int                 `json:"revision"` // the one that was undone
	As       int                 `json:"as"`       // the revision that says so
	Leaves   []state.LeafOutcome `json:"leaves"`
	Keys     []string            `json:"keys"`
	// UndoComplete is false if a step could not be undone, or must not be undone unasked. Stays tells what stays for good.
	UndoComplete bool     `json:"undo_complete"`
	Stays        []string `json:"stays,omitempty"`
	// Worse has the checks that passed before the run, and fail after its rollback.
	Worse []checks.Failure `json:"worse,omitempty"`

	undo    undo
	after   afterUndo
	failed  []failedTrigger
	backups []state.Kept
}

// Sentence tells it to a person.
func (r *Returned) Sentence() string {
	are := "are as they were"
	if len(r.Keys) == 1 {
		are = "is as it was"
	}
	head, why := "Rolled back", "nobody confirmed"
	if !r.undo.isWhole() {
		head = "Not rolled back"
	}
	switch r.undo.cause {
	case hostWorse:
		why = "the host got worse with"
	case failedAfterReboot:
		why = "a check failed after the reboot of"
	}
	text := fmt.Sprintf("%s: %s revision %d of %s. %d of its glyphs %s before it; this is revision %d.",
		head, why, r.Revision, r.Lineage, len(r.Keys), are, r.As)
	for _, stays := range r.Stays {
		text += fmt.Sprintf(" Not undone: %s.", stays)
	}
	for _, note := range r.loginNotes() {
		text += " " + note
	}
	return text + r.after.sentences()
}

// loginNotes has a sentence on the logins that the run had closed or changed, if there are any.
func (r *Returned) loginNotes() []string {
	var keys []string
	for _, s := range r.undo.undone() {
		for _, key := range reconcilers.ClosedLogins(s) {
			keys = append(keys, string(key))
		}
	}
	if len(keys) == 0 {
		return nil
	}
	return []string{"Logins that are open again as before the run: " + port.AndList(slices.Compact(slices.Sorted(slices.Values(keys)))) + "."}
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
	rc := newRecoverer(o, newEmitter(o))
	defer rc.events.listen(o.Watch)()
	defer rc.events.begin(Activity{What: "rolling back what nobody confirmed"})()
	if _, err := rc.recover(ctx); err != nil {
		return nil, err
	}
	snap, p, err := readPending(o.Journal)
	if err != nil {
		return nil, err
	}
	var r *Returned
	if p != nil {
		if r, err = rc.undoPending(snap, p); err != nil {
			return nil, &TouchedError{err}
		}
	}
	if p != nil && p.Worse && !o.Journal.Pinned() {
		return r, nil // nothing was armed, and the host may have no systemd
	}
	return r, disarm(context.WithoutCancel(ctx), o.Journal, o.Host, pendingUnit(o.Journal.Path()), !inside)
}

// returnOverdue undoes a run whose time to be confirmed is over, if nothing else did: what was to undo it is
// gone.
func (rc *recoverer) returnOverdue(ctx context.Context) (*Returned, error) {
	snap, p, err := readPending(rc.journal)
	if err != nil || p == nil || timeLeft(p, rc.host) > 0 {
		return nil, err
	}
	r, err := rc.undoPending(snap, p)
	if err != nil {
		return nil, &TouchedError{err}
	}
	rc.events.emit(Event{Type: "returned", Message: r.Sentence()})
	if p.Worse {
		return r, nil
	}
	return r, disarm(ctx, rc.journal, rc.host, p.Unit, true)
}

// returnWorse rolls back the run that waits for that because it left the host worse. It returns nil if there is none.
func (rc *recoverer) returnWorse() (*Returned, error) {
	snap, p, err := readPending(rc.journal)
	if err != nil || p == nil || !p.Worse {
		return nil, err
	}
	defer rc.events.begin(Activity{What: "rolling back the run, because the host got worse"})()
	o := Options{Journal: rc.journal, Host: rc.host, Scroll: rc.scroll, Run: rc.run, Now: rc.retrier.now}
	silent := newRecoverer(o, newEmitter(o)) // the leaves have ended, so no event may follow for them
	silent.notUndone = rc.notUndone
	return silent.undoPending(snap, p)
}

// returnOwnRun rolls back the run that has just been committed, and reports that.
func (e *engine) returnOwnRun() error {
	e.report.recorded = false // until the rollback is on disk
	e.Run = e.record.Run
	back, err := newRecoverer(e.Options, e.events).returnWorse()
	if err != nil {
		return err
	}
	e.report.noteReturned(back)
	e.report.finish(back.As, e.Now())
	return nil
}

// undoPending undoes the run that waits to be confirmed, and journals that as a revision. If a step cannot be
// undone, it journals the others. The rest of the run stays in force, and goes on waiting.
func (rc *recoverer) undoPending(snap *state.Snapshot, p *plan.Pending) (*Returned, error) {
	was, err := rc.journal.Revision(p.Lineage, p.Revision)
	if err != nil {
		return nil, err
	}
	all, err := rc.journal.StepsOf(snap.Pending.Run)
	if err != nil {
		return nil, err
	}
	// The undo of an intended step is pending, and has to come first. Under a waiting run, recovery keeps trying it.
	isToUndo := func(s *state.Step) bool { return s.Status == state.Done || (p.Worse && s.Status == state.Intended) }
	all = slices.DeleteFunc(all, func(s *state.Step) bool { return !isToUndo(s) && !wentBack(s) })
	steps := slices.DeleteFunc(slices.Clone(all), wentBack)
	rc.backups = nil
	u := &undo{steps: steps, cause: causeOfPending(p)}
	failed, err := rc.undoEarlier(context.Background(), snap, p.Lineage, u)
	if err != nil {
		return nil, err
	}
	if err := u.pendingError(); err != nil && u.cause.keepsWaiting() {
		return nil, errors.Join(err, rc.writer.do(onlyQueued))
	}
	r := &Returned{Lineage: p.Lineage, Revision: p.Revision, UndoComplete: u.isWhole(), undo: *u, failed: failed, backups: rc.backups}
	r.Leaves = listReturned(all, p)
	for _, s := range all {
		u.amend(&r.Leaves[slices.IndexFunc(r.Leaves, func(l state.LeafOutcome) bool { return l.Leaf == s.Leaf })], s)
		if stays := u.whatStays(s); stays != "" {
			r.Stays = append(r.Stays, rc.host.Secrets.RedactMessage(stays))
		}
	}
	if u.cause != failedAfterReboot { // which reboots once more, and looks then
		if r.after, err = rc.lookAfterUndo(context.Background(), snap.Pending.Run, r.Leaves); err != nil {
			return nil, err
		}
	}
	if err := rc.commitReturn(p, was, r, all); err != nil {
		return nil, err
	}
	return r, clearStepLogs(rc.journal, rc.host)
}

// wentBack reports whether a step of a waiting run was undone after the run: by a Return that did not come to its end, or by
// a recovery.
func wentBack(s *state.Step) bool {
	return s.Status == state.Reversed && !decodeCause(s.Detail).isWithinLeaf()
}

// commitReturn journals in one commit that the run is undone. If golem dies before it, the next Return begins
// anew: every undo may be done twice. all has the steps that were undone earlier, too.
func (rc *recoverer) commitReturn(p *plan.Pending, was *state.Revision, r *Returned, all []*state.Step) error {
	u := &r.undo
	r.Worse = r.after.worse
	r.after.markWorse(r.Leaves)
	all = slices.DeleteFunc(all, func(s *state.Step) bool { return !u.isWholeFor(s) })
	r.Keys = keysOfSteps(slices.DeleteFunc(slices.Clone(all), func(s *state.Step) bool { return u.remains[s] != nil }))
	for _, f := range r.failed {
		r.Leaves = append(r.Leaves, state.LeafOutcome{Leaf: plan.WaveLeaf, Outcome: Kept, Failures: []string{f.err.Error()}})
	}
	redactOutcomes(&rc.host.Secrets, r.Leaves)
	run := rc.run
	run.Lineage, run.Command = p.Lineage, state.CommandReturn
	run.Target, run.Source, run.Digest = p.Revision-1, was.Run.Source, ""
	if was.Run.Command == "apply" {
		run.Digest = was.Run.Digest // by which an unattended run knows not to apply that scroll again
	}
	rev := &state.Revision{Lineage: p.Lineage, Outcome: RolledBack, Leaves: r.Leaves, Counts: countUndone(all)}
	rc.writer.enqueueFirst(func(tx *state.Tx) error { return tx.Begin(&run) })
	err := rc.writer.do(func(tx *state.Tx) error {
		if err := tx.SetPending(nil); err != nil {
			return err
		}
		rev.Run = run
		return commitUndone(tx, rc.journal, rev, run.Target)
	})
	r.As = rev.Number
	return err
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

// listReturned lists the leaves of the undone steps of a run that waited. The first failure of each is the stored cause.
func listReturned(steps []*state.Step, p *plan.Pending) []state.LeafOutcome {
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
		for _, part := range reconcilers.PartsOf(s) {
			if !seen[part.Key] {
				seen[part.Key] = true
				keys = append(keys, string(part.Key))
			}
		}
	}
	return keys
}
