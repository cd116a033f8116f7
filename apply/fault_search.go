package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/internal/due"
	"golem/internal/unanswered"
	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A firing is a trigger's action on its unit.
type firing struct {
	trigger plan.Trigger
	unit    *due.Unit
	firedBy []string // the leaves whose changes the unit had not run with yet, newest first
}

// A faultSearch finds the leaf whose change has made another leaf's trigger fail (ADR 0204). It undoes the finished leaves
// that fired the trigger, newest first, until the unit works. The last one has failed, and the others are applied again.
type faultSearch struct {
	x *executor
	firing
	failure error
	running *leafRun // the declaring leaf while its changes are on the host; nil after its end or undo

	undone []*leafUndo // newest first
	stays  []string    // a sentence for each leaf that golem must not undo
	works  bool
}

// newFaultSearch returns nil unless a failure is that of one of the firings, and other leaves have fired its trigger.
func (x *executor) newFaultSearch(failure error, firings []firing) *faultSearch {
	for _, f := range slices.Backward(firings) {
		if f.trigger.Glyph.Key == failedKey(failure) && !Interrupted(failure) {
			return x.searchFor(f, failure)
		}
	}
	return nil
}

// searchFor returns nil unless other leaves have fired a trigger, on a unit that ran. failure is nil if nobody knows yet
// whether the unit works.
func (x *executor) searchFor(f firing, failure error) *faultSearch {
	f.firedBy = slices.DeleteFunc(f.unit.WithFollowersLeaves(f.firedBy), func(leaf string) bool {
		return leaf == f.trigger.Leaf || leaf == plan.WaveLeaf || x.history.isCleared[[2]string{f.unit.Name, leaf}]
	})
	isOfSystem := reconcilers.Services.UnitOf(f.trigger.Sort, f.trigger.Resource) != "" // a user's unit has no note
	wasDownBefore := isOfSystem && f.unit.Note() == nil && !reconcilers.ConfigRefused(failure)
	mayUndo := x.history.ties != nil && !x.isInGroup && !f.trigger.Removed
	if len(f.firedBy) == 0 || wasDownBefore || !mayUndo {
		return nil
	}
	return &faultSearch{x: x, firing: f, failure: failure}
}

// settleFailure handles a failure at the end of a leaf. It reports whether another leaf was at fault, so that this one
// goes on. Otherwise the leaf has ended. An error comes from the journal.
func (x *executor) settleFailure(ctx context.Context, run *leafRun) (mayGoOn bool, err error) {
	s := x.newFaultSearch(run.failure, x.firings)
	if s == nil || (!run.isKept(ctx) && s.beginsWith(run)) {
		return false, x.undoFailedLeaf(ctx, run)
	}
	s.running = run
	if err := s.undoUntilItWorks(); err != nil {
		return false, err
	}
	if s.works {
		x.forgetFailedTrigger(s.trigger)
		return true, s.end(ctx)
	}
	s.clearLeaves()
	if err := x.undoFailedLeaf(ctx, run); err != nil {
		return false, err
	}
	if len(s.undone) > 0 && len(run.done) > 0 && !run.isKept(ctx) {
		_ = s.tryUnit(true) // the leaf has its failure already. Its own change may be the cause, although no trigger watches it.
	}
	return false, s.end(ctx)
}

// beginsWith reports whether the declaring leaf is undone first: it has fired the trigger too, or rests on a leaf that did.
func (s *faultSearch) beginsWith(run *leafRun) bool {
	x, leaf := s.x, run.leaf.Path
	applied := x.appliedSteps(run)
	restsOnFirer := slices.ContainsFunc(s.firedBy, func(other string) bool { return x.history.ties.reliance(leaf, other, applied) != "" })
	hasFired := slices.ContainsFunc(x.firings, func(f firing) bool { return f.unit == s.unit && slices.Contains(f.firedBy, leaf) })
	return hasFired || restsOnFirer
}

// forgetFailedTrigger takes a trigger out of the running leaf's watch, after a search has seen its unit work.
func (x *executor) forgetFailedTrigger(t plan.Trigger) {
	if started := x.world.Started; started != nil {
		started.Units = slices.DeleteFunc(started.Units, func(u port.StartedUnit) bool { return u.Key == t.Glyph.Key })
	}
	x.watch.triggers = slices.DeleteFunc(x.watch.triggers, func(other plan.Trigger) bool { return other.Glyph.Key == t.Glyph.Key })
	x.retrier.usePolicy(x.world, t.Leaf, x.policyOf(t.Leaf))
}

func (x *executor) policyOf(leaf string) scrolls.Policy {
	if at := slices.IndexFunc(x.plan.Leaves, func(l *plan.Leaf) bool { return l.Path == leaf }); at >= 0 {
		return x.plan.Leaves[at].Policy
	}
	return x.plan.PolicyAt("")
}

// settleUndo ends the running leaf after its undo. If other leaves have fired its triggers, it first sees to it that their
// units work, even after an interrupt. x.firings[:fired] came before the undo. An error comes from the journal.
func (x *executor) settleUndo(ctx context.Context, own *leafUndo, fired int) error {
	firings := x.firings
	isRefired := func(unit *due.Unit) bool {
		return slices.ContainsFunc(firings[fired:], func(f firing) bool { return f.unit == unit })
	}
	s := x.newFaultSearch(own.failure, firings[:fired])
	switch {
	case s == nil:
	case own.failureOf(s.trigger) == nil && len(own.steps) > 0 && s.tryUnit(!isRefired(s.unit)) == nil:
		s.works = true // the leaf itself was at fault
	default:
		if err := s.undoUntilItWorks(); err != nil {
			return err
		}
		if s.works {
			own.err, s.undone = nil, slices.Insert(s.undone, 0, own)
			x.renewUnproven(firings)
			return s.end(ctx)
		}
	}
	if err := x.endUndoneLeaf(own); err != nil {
		return err
	}
	if s != nil {
		if err := s.end(ctx); err != nil {
			return err
		}
	}
	return x.settleOtherUnits(ctx, own, firings, s)
}

// failureOf returns the error of a trigger's glyph after the undo, or nil.
func (u *leafUndo) failureOf(t plan.Trigger) error {
	for _, f := range u.failedTriggers {
		if failedKey(f.err) == t.Glyph.Key {
			return f.err
		}
	}
	return nil
}

// renewUnproven makes the triggers wait again whose watch a failure has cut short.
func (x *executor) renewUnproven(firings []firing) {
	for _, f := range firings {
		x.triggers.RenewUnproven(dueIDOf(f.trigger))
	}
}

// settleOtherUnits searches for the failed leaf's other triggers that have brought changes of other leaves to their units:
// those that failed after the undo, and those whose watch the failure has cut short. searched may be nil.
func (x *executor) settleOtherUnits(ctx context.Context, own *leafUndo, firings []firing, searched *faultSearch) error {
	isSettled := map[*due.Unit]bool{}
	if searched != nil {
		isSettled[searched.unit] = true
	}
	for _, f := range slices.Backward(firings) {
		s := x.searchFor(f, own.failureOf(f.trigger))
		if s == nil || isSettled[f.unit] || !x.triggers.IsDue(dueIDOf(f.trigger)) {
			continue
		}
		isSettled[f.unit] = true
		if s.failure == nil {
			s.failure = s.tryUnit(true)
		}
		if s.failure == nil {
			continue
		}
		if err := s.undoUntilItWorks(); err != nil {
			return err
		}
		if err := s.end(ctx); err != nil {
			return err
		}
	}
	return nil
}

// chargeLateFailure runs the search for a trigger that failed after its leaf had ended. It reports whether the unit works.
func (x *executor) chargeLateFailure(ctx context.Context, failure error) (works bool, err error) {
	s := x.newFaultSearch(failure, x.firings)
	if s == nil {
		return false, nil
	}
	if err := s.undoUntilItWorks(); err != nil {
		return false, err
	}
	return s.works, s.end(ctx)
}

// appliedSteps returns the steps of each leaf whose changes are on the host. running may be nil.
func (x *executor) appliedSteps(running *leafRun) map[string][]*state.Step {
	applied := map[string][]*state.Step{}
	for leaf, begun := range x.unfinishedLeaves {
		if !x.report.leaf(leaf).hasEnded {
			applied[leaf] = begun.steps
		}
	}
	for leaf, run := range x.history.finished {
		applied[leaf] = run.done
	}
	if running != nil {
		applied[running.leaf.Path] = running.done
	}
	return applied
}

// undoUntilItWorks undoes the leaves that fired the trigger, and tries the unit after each. An error comes from the journal.
func (s *faultSearch) undoUntilItWorks() error {
	x := s.x
	x.scheduler.recordFailure()
	if err := x.scheduler.awaitTurn(context.Background()); err != nil {
		return err
	}
	isUndoneMeanwhile := func(leaf string) bool { return x.report.leaf(leaf).Outcome == RolledBack }
	if slices.ContainsFunc(s.firedBy, isUndoneMeanwhile) && s.tryUnit(true) == nil { // by the search of an earlier open leaf
		s.works = true
		return nil
	}
	for _, leaf := range s.firedBy {
		why := "it has not ended yet"
		if x.history.finished[leaf] != nil {
			why = x.history.ties.whyStays(leaf, x.appliedSteps(s.running))
		} else if x.report.leaf(leaf).hasEnded {
			continue
		}
		if why != "" {
			s.stays = append(s.stays, fmt.Sprintf("A change of %s has set off the failed %s of %s. It stays, because %s.",
				leaf, s.trigger.Action, s.unit.Name, why))
			continue
		}
		if err := s.undoFinished(x.history.finished[leaf]); err != nil {
			return err
		}
		if s.works = s.tryUnit(true) == nil; s.works {
			break
		}
	}
	return nil
}

// undoFinished undoes a leaf that has ended. Its new outcome is still open.
func (s *faultSearch) undoFinished(run *leafRun) error {
	x, leaf := s.x, run.leaf
	if err := x.writer.commit(noExtraWrite); err != nil { // the end of the last leaf may be queued
		return err
	}
	if err := x.writer.commit(func(tx *state.Tx) error { return x.record.triggers.reopen(tx, leaf.Path, run.done) }); err != nil {
		return err
	}
	delete(x.history.finished, leaf.Path)
	x.history.undos++
	defer x.setLeafAside()()
	x.retrier.usePolicy(x.world, leaf.Path, leaf.Policy)
	x.events.emit(Event{Type: "undone", Leaf: leaf.Path, Message: "to see whether " + s.unit.Name + " works without it"})
	s.undone = append(s.undone, x.undoLeaf(&leafRun{leaf: leaf, done: run.done, failure: s.failure}))
	return x.writer.commit(noExtraWrite)
}

// tryUnit returns an error unless the unit works with the files as they are now. It fires the trigger if that waits, or if
// mustFire is set. A unit that refused the files at once has never loaded them, and then only needs to pass its test.
func (s *faultSearch) tryUnit(mustFire bool) error {
	x, t := s.x, s.trigger
	ctx, id := unanswered.InUndo(context.Background()), dueIDOf(t)
	defer x.setLeafAside()()
	x.retrier.usePolicy(x.world, t.Leaf, x.policyOf(t.Leaf))
	x.isRefiring = true
	var failure error
	fire := func(t plan.Trigger) { x.fireLate(ctx, t, func(err error) { failure = cmp.Or(failure, err) }) }
	for _, command := range s.waitingCommands() {
		fire(command)
	}
	if isRefusedAtOnce(s.failure) && !x.triggers.Waits(id) {
		return cmp.Or(failure, reconcilers.Services.TestConfig(ctx, x.world, t.Action, s.unit.Name))
	}
	if mustFire {
		x.triggers.Renew(id)
	}
	fire(t)
	err := x.awaitUnits(ctx, t.Leaf)
	x.closeNotesAfterUndo(ctx)
	return cmp.Or(failure, err, x.checkUnitLogs(ctx))
}

// waitingCommands returns the triggered commands that lead to the trigger, and that must run again on the restored files.
func (s *faultSearch) waitingCommands() (commands []plan.Trigger) {
	x, leads := s.x, map[due.ID]bool{dueIDOf(s.trigger): true}
	for _, t := range slices.Backward(x.plan.Waiting(x.triggers.Queue, "", true)) {
		mayFire := t.Leaf == s.trigger.Leaf || x.report.hasSucceeded(t.Leaf)
		if mayFire && slices.ContainsFunc(x.plan.Followers(t), func(f plan.Trigger) bool { return leads[dueIDOf(f)] }) {
			commands, leads[dueIDOf(t)] = slices.Insert(commands, 0, t), true
		}
	}
	return commands
}

func (s *faultSearch) clearLeaves() {
	for _, leaf := range s.firedBy {
		s.x.history.isCleared[[2]string{s.unit.Name, leaf}] = true
	}
}

// end fails the last undone leaf if the unit works, and applies the others again. An error comes from the journal.
func (s *faultSearch) end(ctx context.Context) error {
	x, others := s.x, s.undone
	foundFault := s.works && slices.ContainsFunc(others, func(u *leafUndo) bool { return u.leaf.Path != s.trigger.Leaf })
	if !s.works {
		s.clearLeaves()
		x.report.Notes = append(x.report.Notes, s.stays...)
	}
	if foundFault {
		faulty := others[len(others)-1]
		others, x.report.leaf(s.trigger.Leaf).foundFault = others[:len(others)-1], true
		x.report.unitActions.explain(s.unit.Name, "it failed with the change of "+faulty.leaf.Path+", and works again without it")
		x.events.leafFailed(x.report, faulty.leaf.Path, s.failure)
		if err := x.endUndoneLeaf(faulty); err != nil {
			return err
		}
	}
	for _, u := range slices.Backward(others) {
		if err := s.applyAgain(ctx, u); err != nil {
			return err
		}
	}
	return nil
}

// applyAgain applies an undone leaf that was not at fault, if it only writes files. Otherwise the leaf ends as rolled back.
func (s *faultSearch) applyAgain(ctx context.Context, u *leafUndo) error {
	x, r := s.x, s.x.report.leaf(u.leaf.Path)
	if ctx.Err() != nil || !u.isComplete() || !x.onlyWritesFiles(u.leaf) {
		r.Failures = slices.DeleteFunc(r.Failures, func(f Failure) bool { return failedKey(f.err) == s.trigger.Glyph.Key })
		x.events.leafFailed(x.report, r.Leaf, &otherLeafError{s.unit.Name})
		return x.endUndoneLeaf(u)
	}
	if r.Leaf == s.trigger.Leaf {
		x.events.emit(Event{Type: "undone", Leaf: r.Leaf, Message: "for the fault of another leaf, and now applied again"})
	}
	r.forgetUndo()
	r.commits = nil
	delete(x.unfinishedLeaves, r.Leaf)
	defer x.setLeafAside()()
	if isSkipped, err := x.skipLeaf(ctx, u.leaf); isSkipped || err != nil {
		return err
	}
	return x.runLeaf(ctx, x.leafToRepeat(u.leaf), false)
}

// onlyWritesFiles reports whether a leaf's steps change only paths, and its triggers only act on units.
func (x *executor) onlyWritesFiles(leaf *plan.Leaf) bool {
	doesMore := func(t *port.Turn) bool {
		return t.Step != nil && t.Sort != port.PathSort && (t.Acts || t.Deferred != nil)
	}
	runsCommand := func(d plan.Due) bool { return d.Leaf == leaf.Path && x.triggers.UnitOf(d.Serves[0]) == nil }
	return !slices.ContainsFunc(leaf.Turns, doesMore) && !slices.ContainsFunc(x.plan.Due, runsCommand)
}

// leafToRepeat returns the turns of all parts of an undone leaf. The journal keeps its idle declarations of shared keys,
// which later leaves may have added to.
func (x *executor) leafToRepeat(leaf *plan.Leaf) *plan.Leaf {
	whole := *leaf
	whole.Turns = nil
	for _, part := range x.plan.Leaves {
		if part.Path == leaf.Path {
			whole.Turns = append(whole.Turns, part.Turns...)
		}
	}
	adjusted := x.adjustSharedTurns(&whole)
	_, hasEnded := x.record.triggers.Outcomes[leaf.Path]
	for _, s := range x.plan.SharesOf(leaf.Path) {
		if hasEnded && slices.Contains(adjusted.Turns, s.Turn) && s.Turn.Step == nil {
			delete(x.shared.wanted, s)
		}
	}
	return adjusted
}

// An otherLeafError ends a leaf that golem undid in a faultSearch, and that was not at fault.
type otherLeafError struct{ unit string }

func (e *otherLeafError) Error() string {
	return "golem undid this leaf to find out why " + e.unit + " fails, and it was not at fault"
}

// Hint returns advice for the user.
func (*otherLeafError) Hint() string { return "the next apply applies it again" }

func (f Failure) isForOtherLeaf() bool { return errors.As(f.err, new(*otherLeafError)) }
