package systemd

import (
	"context"
	"slices"
	"strconv"
	"time"

	"golem/reconcilers/port"
)

// settlingProperties say whether a unit's watch may end early. Only a watch asks for them, since a pid would invalidate a cached plan.
var settlingProperties = []string{"MainPID", "WatchdogUSec", "RuntimeMaxUSec", "StopPropagatedFrom", "LogNamespace"}

// settlingPID returns a service's main process. It returns 0 if systemd itself may end the service within a watch, or if
// its log is in a journal that golem does not flush.
func settlingPID(properties map[string]string) int {
	for _, name := range []string{"WatchdogUSec", "RuntimeMaxUSec", "BindsTo", "StopPropagatedFrom", "LogNamespace"} {
		if !slices.Contains([]string{"", "0", "infinity"}, properties[name]) {
			return 0
		}
	}
	pid, _ := strconv.Atoi(properties["MainPID"]) // 0 if it was not asked for
	return pid
}

// mayEndEarly reports whether the running leaf's watches end once their units have settled.
func (m *Manager) mayEndEarly(w *port.World) bool {
	return m == System && w.Settler != nil && !w.WatchesInFull
}

// AwaitSettled samples watched units for as long as they may settle, and returns how much of the watch is then over: all
// of w.UpTime if they have settled. The caller watches for the rest, and in any case asks systemd once more.
func (m *Manager) AwaitSettled(
	ctx context.Context, w *port.World, units []port.StartedUnit, waited time.Duration, sleep func(context.Context, time.Duration) error,
) (time.Duration, error) {
	const shortestPause, slowsAfter = 15 * time.Millisecond, 10 // pauses; most servers settle at once or never
	if !m.mayEndEarly(w) {
		return waited, nil
	}
	for began, before := time.Now(), waited; waited < w.UpTime; {
		switch w.Settler(ctx, units, w.UpTime-waited) {
		case port.Settled:
			return w.UpTime, nil
		case port.NeedsFullWatch:
			return waited, nil
		case port.NotSettledYet:
		}
		next := min(max(shortestPause, (waited-before)/slowsAfter), w.UpTime-waited)
		if err := sleep(ctx, next); err != nil {
			return waited, err
		}
		waited = max(waited+next, before+time.Since(began)) // samples take time, too
	}
	return waited, nil
}
