package apply

import (
	"time"

	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
)

// leafState is the part of the executor that belongs to the running leaf. A new field needs no further code.
type leafState struct {
	retrier    retrier
	watch      unitWatch
	firings    []firing    // the triggers that have acted on units, oldest first
	actedOn    []*due.Unit // the units whose notes the leaf's end closes
	isRefiring bool        // triggers are firing after an undo
	isInGroup  bool        // the leaf shares its action with other leaves

	hasOneAttempt  bool // the actions on units get no retries, because they only narrow a search
	skipsChecks    bool // see suspect.applyAsTrial
	skipsCacheWait bool // the leaf's checks have passed on the same files in this run
}

// savedState is the state of a leaf that does not run just now.
type savedState struct {
	leaf leafState
	lent lentState
}

// lentState has the running leaf's fields of the World and the Host. The kinds read those fields, so leafState cannot have them.
type lentState struct {
	started                  *port.StartedUnits
	timeout, upTime          time.Duration
	watchesInFull            bool
	neededBy                 []string
	unitFiles, userUnitFiles []string
}

// newSavedState returns the state for a leaf that has not begun.
func (x *executor) newSavedState() *savedState {
	return &savedState{leaf: leafState{retrier: x.retrier}}
}

// swapState exchanges the running leaf's state with s.
func (x *executor) swapState(s *savedState) {
	swap := func(a, b *[]string) { *a, *b = *b, *a }
	w, lent := x.world, &s.lent
	x.leafState, s.leaf = s.leaf, x.leafState
	w.Started, lent.started = lent.started, w.Started
	w.Timeout, lent.timeout = lent.timeout, w.Timeout
	w.UpTime, lent.upTime = lent.upTime, w.UpTime
	w.WatchesInFull, lent.watchesInFull = lent.watchesInFull, w.WatchesInFull
	swap(&w.NeededBy, &lent.neededBy)
	swap(&w.Host.UnitFiles, &lent.unitFiles)
	swap(&w.Host.UserUnitFiles, &lent.userUnitFiles)
}

// setLeafAside lets the running leaf do another leaf's work with a new state, until resume is called.
func (x *executor) setLeafAside() (resume func()) {
	saved := x.newSavedState()
	x.swapState(saved)
	return func() { x.swapState(saved) }
}
