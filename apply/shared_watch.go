package apply

import (
	"context"
	"slices"
	"time"

	"golem/reconcilers/port"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
)

// A sharedWatch lets several actions start their units first, and then watches all units together (docs/design/services.md). Unlike in a
// leaf's own watch, each action fails alone. It serves undos, late triggers, and the triggers of removed glyphs.
type sharedWatch struct {
	world     *port.World
	scheduler *scheduler
	started   port.StartedUnits
	lastStart time.Time
	watched   []*watchedAction // oldest first
}

// A watchedAction is a step's undo or a trigger.
type watchedAction struct {
	key            scrolls.Key
	sort, resource string
	run            func() error
	// retry continues the action's attempts after one of its units went down. Each attempt has a watch of its own.
	retry func(ctx context.Context, failure error) error
	// end gets the final result of an action whose run has succeeded.
	end func(error)

	before port.Server
}

// do runs an action, and returns its error. It first ends the watch if the action is not about a unit, and so may need the
// watched units, or if its unit may be the replica that serves in their place.
func (s *sharedWatch) do(ctx context.Context, a *watchedAction) error {
	w := s.world
	unit := port.UnitOf(a.sort, a.resource)
	if unit != "" {
		a.before = effect.ServerOf(w.Host, unit)
	}
	if unit == "" || s.reliesOn(a.before) {
		s.await(ctx)
	}
	outer, added := w.Started, s.started.Added
	if unit != "" {
		w.Started = &s.started
	}
	err := a.run()
	w.Started = outer
	switch {
	case err != nil:
		s.dropUnits(a.key)
	case s.started.Added == added:
		a.end(nil)
	default:
		s.watched, s.lastStart = append(s.watched, a), s.scheduler.clock()
	}
	return err
}

func (s *sharedWatch) reliesOn(server port.Server) bool {
	return server.Listens() && slices.ContainsFunc(s.watched, func(a *watchedAction) bool {
		return server.MayStandIn(a.before) || server.MayStandIn(effect.ServerOf(s.world.Host, a.before.Unit))
	})
}

func (s *sharedWatch) dropUnits(key scrolls.Key) {
	s.started.Units = slices.DeleteFunc(s.started.Units, func(u port.StartedUnit) bool { return u.Key == key })
}

// isEmpty reports whether no action waits for its result. s may be nil.
func (s *sharedWatch) isEmpty() bool { return s == nil || len(s.watched) == 0 }

// await waits until the units have stayed up, retries the actions whose units have not, and ends all actions. s may be nil.
func (s *sharedWatch) await(ctx context.Context) {
	if s.isEmpty() {
		return
	}
	w, outer := s.world, s.world.Started
	for !s.started.Empty() && !s.isEmpty() {
		w.Started = &s.started
		down, failure := s.scheduler.awaitStarted(ctx, w, max(s.scheduler.clock().Sub(s.lastStart), 0))
		w.Started = nil
		if failure != nil {
			s.dropUnits(down.Key)
			a := s.takeActionOf(down)
			a.end(a.retry(ctx, failure))
		}
	}
	w.Started = outer
	for _, a := range s.watched {
		a.end(nil)
	}
	s.watched = nil
}

// takeActionOf removes and returns the latest action that has started a unit.
func (s *sharedWatch) takeActionOf(u port.StartedUnit) *watchedAction {
	at := len(s.watched) - 1
	for at > 0 && s.watched[at].key != u.Key && s.watched[at].before.Unit != u.Unit {
		at--
	}
	a := s.watched[at]
	s.watched = slices.Delete(s.watched, at, at+1)
	return a
}

// afterFailure returns attempt, except that the first call only returns a failure that is already known.
func afterFailure(failure error, attempt func() error) func() error {
	isFirst := true
	return func() error {
		if isFirst {
			isFirst = false
			return failure
		}
		return attempt()
	}
}
