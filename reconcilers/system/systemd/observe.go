package systemd

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// An Observer is called just before golem starts, stops, restarts or reloads a unit of System. The function that it
// returns gets systemctl's result.
type Observer func(verb, unit string) (done func(error))

// actionLog records golem's actions on the units of one host.
type actionLog struct {
	observer   Observer
	times      sync.Map // the time of the latest action, by Manager.Label
	seenSteady sync.Map // when a unit was last seen running without automatic restarts, by Manager.Label
	ranBefore  sync.Map // has the units that were seen running before golem's first action on them, by Manager.Label
	logSizes   sync.Map // the arguments of SetLogSizes, by unit
	queue      actionQueue
	// undoReloads has the arguments of SetUndoReload, by unit.
	undoReloads sync.Map
	// awaitedStarts is the time.Duration that AwaitQueuedStart has waited.
	awaitedStarts atomic.Int64
}

func actionLogOf(h *host.Host) *actionLog {
	return host.Remember(&h.Cache, "actions on units", func() *actionLog { return &actionLog{} })
}

// Observe sets the host's observer; nil removes it.
func Observe(h *host.Host, o Observer) { actionLogOf(h).observer = o }

// recordAction records a call of systemctl that acts on units, and notifies the observer.
func (m *Manager) recordAction(h *host.Host, args []string) (done []func(error)) {
	if !slices.Contains([]string{"start", "stop", "restart", "try-restart", "reload"}, args[0]) {
		return nil
	}
	log := actionLogOf(h)
	for _, unit := range args[max(slices.Index(args, "--"), 0)+1:] {
		if m == System && log.observer != nil {
			done = append(done, log.observer(args[0], unit))
		}
		log.times.Store(m.Label(unit), time.Now())
	}
	return done
}

// LastAction returns when this process last started, stopped, restarted or reloaded a system unit, if it has.
func LastAction(h *host.Host, unit string) (at time.Time, hasActed bool) {
	stored, hasActed := actionLogOf(h).times.Load(System.Label(unit))
	at, _ = stored.(time.Time)
	return at, hasActed
}

// lastAction returns when golem last started, stopped, restarted or reloaded a unit. If it never did, as for a unit that
// systemd started as a dependency, it returns the start time of golem's process.
func (m *Manager) lastAction(h *host.Host, unit string) time.Time {
	if at, isKnown := actionLogOf(h).times.Load(m.Label(unit)); isKnown {
		return at.(time.Time)
	}
	return golemStarted
}

// IsDown reports whether a unit of the system's systemd exists, and does not run now.
func IsDown(ctx context.Context, w *port.World, unit string) (bool, error) {
	isDown, _, err := IsDownOrGone(ctx, w, unit)
	return isDown, err
}

// IsDownOrGone is IsDown, and also reports whether the unit neither runs nor exists.
func IsDownOrGone(ctx context.Context, w *port.World, unit string) (isDown, isGone bool, err error) {
	if !w.Host.Systemd() || CheckName("", unit) != nil {
		return false, false, nil
	}
	found, err := Show(ctx, w.Host, []string{unit})
	if err != nil || found[0].Running() {
		return false, false, err
	}
	return found[0].Startable(), !found[0].Known(), nil
}
