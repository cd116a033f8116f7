package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// A faultSearch finds the change that has broken a unit or a check (docs/design/checks.md). The subject comes back first:
// the search undoes its suspects, newest first, until the subject works. Consecutive suspects that only write files go
// together. It then bisects those for the one at fault, and applies the other suspects again.
type faultSearch struct {
	x        *executor
	subject  string     // the unit or the check, for messages
	cause    string     // completes "A change of LEAF has …"
	failure  error      // the subject's latest failure
	suspects []*suspect // newest first
	running  *leafRun   // the leaf whose changes are on the host although it has not ended, or nil
	// probe returns an error unless the subject works on the host as it is now. isQuick forbids retries of a unit's action.
	probe func(isQuick bool) error

	undone []*suspect // newest first
	last   int        // the subject works again without undone[last:]
	stays  []string   // a sentence for each suspect that golem must not undo
	works  bool
	faulty *suspect // set by end, if the search has found the fault
}

// undoUntilItWorks undoes the suspects that golem may undo, until the subject works. An error comes from the journal.
func (s *faultSearch) undoUntilItWorks() error {
	x := s.x
	x.scheduler.recordFailure()
	if err := x.scheduler.awaitTurn(context.Background()); err != nil {
		return err
	}
	isUndoneMeanwhile := func(c *suspect) bool { return c.earlier == nil && x.report.leaf(c.leaf).Outcome == RolledBack }
	if slices.ContainsFunc(s.suspects, isUndoneMeanwhile) && s.probe(false) == nil { // by the search of an earlier open leaf
		s.works = true
		return nil
	}
	for _, c := range s.suspects {
		if !c.isApplied() {
			continue
		}
		if why := c.whyStays(s.running); why != "" {
			s.stays = append(s.stays, fmt.Sprintf("A change of %s has %s. It stays, because %s.", c.name(), s.cause, why))
			continue
		}
		goesAlone := !c.onlyWritesFiles()
		if goesAlone && s.tryUndone() {
			return nil
		}
		x.events.emit(Event{Type: "undone", Leaf: c.leaf, Message: c.since() + "to see whether " + s.subject + " works without it"})
		s.undone = append(s.undone, c)
		if err := c.undo(s.failure); err != nil || (goesAlone && s.tryUndone()) {
			return err
		}
	}
	s.tryUndone()
	return nil
}

// tryUndone probes the subject if suspects were undone since the last probe, and reports whether the subject works.
func (s *faultSearch) tryUndone() bool {
	if s.last == len(s.undone) {
		return false
	}
	if s.works = s.probe(false) == nil; !s.works {
		s.last = len(s.undone)
	}
	return s.works
}

// end fails the suspect at fault, and applies the others again. An error comes from the journal.
func (s *faultSearch) end(ctx context.Context) (err error) {
	x := s.x
	if !s.works {
		x.report.Notes = append(x.report.Notes, s.stays...)
	} else if s.faulty, err = s.findFault(ctx); err != nil {
		return err
	}
	if s.faulty != nil && s.faulty.earlier == nil {
		if err := s.faulty.fail(s.failure); err != nil {
			return err
		}
	}
	for _, c := range slices.Backward(s.undone) {
		switch {
		case c == s.faulty || c.undone == nil:
		case ctx.Err() == nil && c.mayApplyAgain():
			err = c.applyAgain(ctx)
		default:
			err = c.fail(&otherLeafError{s.subject, s.faulty != nil})
		}
		if err != nil {
			return err
		}
	}
	if s.faulty != nil && s.faulty.earlier != nil { // only now, since a change of this run may have replaced it
		return s.faulty.fail(s.failure)
	}
	return nil
}

// findFault returns the suspect at fault among those that were undone last, or nil if it cannot tell. It applies the
// older ones among those again, and leaves the subject working.
func (s *faultSearch) findFault(ctx context.Context) (*suspect, error) {
	candidates := slices.Clone(s.undone[s.last:])
	if len(candidates) > 1 {
		candidates = slices.DeleteFunc(candidates, func(c *suspect) bool { return !c.mayApplyAgain() }) // its change is still there
	}
	slices.Reverse(candidates)
	isDown := false
	at, isFound, err := bisect(len(candidates), func(from, to int) (works, isOver bool, err error) {
		if ctx.Err() != nil {
			return false, true, nil
		}
		works, isOver, err = s.try(ctx, candidates[from:to])
		isDown = !works
		return works, isOver, err
	})
	if err == nil && isDown {
		if again := s.probe(false); again != nil {
			s.works, s.failure = false, errors.Join(s.failure, fmt.Errorf("after undoing it: %w", again))
		}
	}
	if !isFound {
		return nil, err
	}
	return candidates[at], err
}

// try applies undone suspects again, and undoes them once more unless the subject works. isOver reports that one of them
// has failed by itself, so that the others need not contain the fault.
func (s *faultSearch) try(ctx context.Context, some []*suspect) (works, isOver bool, err error) {
	x := s.x
	x.events.emit(Event{Type: "alive", Leaf: some[0].leaf, Message: "trying its change again" + withOthers(some)})
	for _, c := range some {
		if err := x.quietly(func() error { return c.applyAsTrial(ctx) }); err != nil {
			return false, false, err
		}
		isOver = isOver || !c.isApplied()
	}
	failure := s.probe(true)
	if failure != nil {
		s.failure = failure
	}
	for _, c := range slices.Backward(some) {
		if failure == nil || !c.isApplied() {
			c.announceEnd()
		} else if err := x.quietly(func() error { return c.undo(failure) }); err != nil {
			return false, false, err
		}
	}
	return failure == nil, isOver, nil
}

func withOthers(some []*suspect) string {
	if len(some) == 1 {
		return ""
	}
	return ", with those up to " + some[len(some)-1].name()
}

// quietly calls run without events.
func (x *executor) quietly(run func() error) error {
	defer x.events.mute()()
	return run()
}

// An otherLeafError ends a leaf that golem undid in a faultSearch, and that is not known to be at fault.
type otherLeafError struct {
	subject    string
	isInnocent bool // the search has found the fault in another leaf
}

func (e *otherLeafError) Error() string {
	text := "golem undid this leaf to find out why " + e.subject + " fails"
	if e.isInnocent {
		text += ", and it was not at fault"
	}
	return text
}

// Hint returns advice for the user.
func (*otherLeafError) Hint() string { return "the next apply applies it again" }

func (f Failure) isForOtherLeaf() bool { return errors.As(f.err, new(*otherLeafError)) }
