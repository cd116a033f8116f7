// Package overlap decides which leaves of a run may be open together, and which of them continues next (docs/design/services.md). A
// leaf is open from its first change until its end. The package does no I/O and reads no clock: a time is the duration
// since the run began.
//
// The caller adds a leaf with [Leaves.Begin], and runs it until it has to wait. The leaf says what it waits for, with
// a method of [Leaf]. [Leaves.Next] then names the leaf to continue, the units to ask about, or the time to sleep.
package overlap

import (
	"slices"
	"time"

	"golem/reconcilers/port"
)

// A Footprint lists the things that a leaf touches, by names of the caller's choice.
type Footprint struct {
	// Two leaves never overlap if one changes a name that the other changes or uses.
	Changes, Uses []string
	// Servers describes the leaf's units before its changes.
	Servers []port.Server
}

// Leaves holds the open leaves of a run. The zero value has none.
type Leaves struct {
	open          []*Leaf        // in source order
	changes, uses map[string]int // counts the open leaves with each name
	hasFailed     bool
	quietUntil    time.Duration // the earliest time of the next look, unless a leaf has failed
}

// IsEmpty reports whether no leaf is open.
func (s *Leaves) IsEmpty() bool { return len(s.open) == 0 }

// Oldest returns the leaf that ends next. A leaf must be open.
func (s *Leaves) Oldest() *Leaf { return s.open[0] }

// HasFailed reports whether any attempt of the run has failed. The remaining leaves then go one at a time.
func (s *Leaves) HasFailed() bool { return s.hasFailed }

// RecordFailure records the failure of a leaf that ran alone.
func (s *Leaves) RecordFailure() { s.hasFailed = true }

// OnlyWatch reports whether the open leaves have nothing left to do but their watches.
func (s *Leaves) OnlyWatch() bool {
	return s.IsEmpty() || (!s.hasFailed && s.open[len(s.open)-1].isSharing) // the newest began after all others were sharing
}

// MayBegin reports whether a leaf may begin now.
func (s *Leaves) MayBegin(f Footprint) bool {
	isChanged := func(name string) bool { return s.changes[name] > 0 }
	isTouched := func(name string) bool { return s.changes[name]+s.uses[name] > 0 }
	if !s.OnlyWatch() || slices.ContainsFunc(f.Changes, isTouched) || slices.ContainsFunc(f.Uses, isChanged) {
		return false
	}
	return !slices.ContainsFunc(f.Servers, s.reliesOn)
}

// reliesOn reports whether a server may be the replica that serves in place of an open leaf's unit.
func (s *Leaves) reliesOn(server port.Server) bool {
	return server.Listens() && slices.ContainsFunc(s.open, func(l *Leaf) bool { return slices.ContainsFunc(l.Servers, server.MayStandIn) })
}

// Begin adds a running leaf.
func (s *Leaves) Begin(f Footprint) *Leaf {
	if s.changes == nil {
		s.changes, s.uses = map[string]int{}, map[string]int{}
	}
	l := &Leaf{Footprint: f, all: s}
	s.open = append(s.open, l)
	s.count(f, 1)
	return l
}

// End removes a leaf.
func (s *Leaves) End(l *Leaf) {
	s.open = slices.DeleteFunc(s.open, func(other *Leaf) bool { return other == l })
	s.count(l.Footprint, -1)
}

func (s *Leaves) count(f Footprint, by int) {
	for _, name := range f.Changes {
		s.changes[name] += by
	}
	for _, name := range f.Uses {
		s.uses[name] += by
	}
}

// A Step is the next thing to do. If it has neither a leaf to resume nor leaves to look at, sleep until WakeAt.
type Step struct {
	Resume *Leaf
	Look   []*Leaf // ask once about the units of all these leaves, and then call Looked
	WakeAt time.Duration
}

// Next returns the next step. A leaf must be open, and none may be running.
func (s *Leaves) Next(now time.Duration) Step {
	var watching []*Leaf
	wakeAt, lookAt := never, never
	mayRetry := true // as far as the leaves before l are concerned
	for i, l := range s.open {
		switch {
		case l.waitsFor == nothing, l.waitsFor == itsTurn && i == 0:
			return Step{Resume: l}
		case l.waitsFor == itsUnits:
			watching, lookAt = append(watching, l), min(lookAt, l.nextLook())
		case l.waitsFor == aPause, l.waitsFor == aRetry && mayRetry:
			if l.until <= now {
				return Step{Resume: l}
			}
			wakeAt = min(wakeAt, l.until)
		}
		mayRetry = mayRetry && (l.isWatched || l.hasFailed)
	}
	if !s.hasFailed { // one question then serves several leaves; after a failure, each moment prolongs an outage
		lookAt = max(lookAt, s.quietUntil)
	}
	if lookAt <= now {
		return Step{Look: watching}
	}
	return Step{WakeAt: min(wakeAt, lookAt)}
}

// Looked records the answer to a Step.Look, which took from began to ended. A leaf continues if one of its units is down,
// or if its watch is over.
func (s *Leaves) Looked(began, ended time.Duration, isDown func(*Leaf) bool) {
	s.quietUntil = ended + firstLook
	for _, l := range s.open {
		if l.waitsFor != itsUnits {
			continue
		}
		l.lookedAt = began
		if isDown(l) || began >= l.until {
			l.waitsFor = nothing
		}
	}
}
