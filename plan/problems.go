package plan

import (
	"context"
	"errors"

	"golem/reconcilers/data/history"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// problems collects the errors that keep a plan from being made. Its zero value has none.
type problems struct {
	placed     []scrolls.PlacedProblem
	unplaced   error // errors without a position in the scroll
	lackOfRoom error // the last error that a full disk has caused
	// The plan's error is temporary, like a network failure, if each counted error is. unavailableKeys lists the glyphs that
	// have a temporary error.
	count, unavailableCount int
	unavailableKeys         []scrolls.Key
}

// add records and counts an error that has no position in the scroll.
func (p *problems) add(err error) {
	p.count++
	p.addUncounted(err)
}

// addUncounted records an error that leaves the plan's error temporary, if the others are. It ignores nil.
func (p *problems) addUncounted(err error) { p.unplaced = errors.Join(p.unplaced, err) }

// replaceUnplaced makes err the only error without a position. It does not count err.
func (p *problems) replaceUnplaced(err error) { p.unplaced = err }

func (p *problems) hasUnplaced() bool { return p.unplaced != nil }

// addPlaced records and counts an error at a position in the scroll.
func (p *problems) addPlaced(problem scrolls.PlacedProblem) {
	p.count++
	p.addPlacedUncounted(problem)
}

func (p *problems) addPlacedUncounted(problem scrolls.PlacedProblem) {
	p.placed = append(p.placed, problem)
}

// markUnavailable marks one counted error as temporary, and records the keys that it affects.
func (p *problems) markUnavailable(keys ...scrolls.Key) {
	p.unavailableKeys, p.unavailableCount = append(p.unavailableKeys, keys...), p.unavailableCount+1
}

// noteLackOfRoom remembers err if a full disk has caused it.
func (p *problems) noteLackOfRoom(err error) {
	if history.LacksRoom(err) {
		p.lackOfRoom = err
	}
}

// combined returns all problems as one error, or nil if there are none.
func (p *problems) combined(ctx context.Context, scroll *scrolls.Scroll) error {
	var err error
	switch {
	case len(p.placed) == 0:
		err = p.wrapIfUnavailable(p.unplaced)
	case ctx.Err() != nil:
		err = ctx.Err() // the cancellation may have caused the placed errors
	default:
		err = p.wrapIfUnavailable(errors.Join(scroll.Diagnose(p.placed...), p.unplaced))
	}
	if err != nil && p.lackOfRoom != nil {
		return &history.PlanError{Err: err, Lack: p.lackOfRoom}
	}
	return err
}

// wrapIfUnavailable wraps err in an UnavailableError if all counted errors are temporary.
func (p *problems) wrapIfUnavailable(err error) error {
	if p.unavailableCount == 0 || p.unavailableCount < p.count {
		return err
	}
	return &port.UnavailableError{Keys: p.unavailableKeys, Err: err}
}
