package systemd

import (
	"context"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// By default, systemd refuses the sixth start of a unit within ten seconds, and leaves that unit down. Its own restarts count, and so do
// those of golem and of a package's scripts. A few quick runs reach that limit with a healthy service.

const startedAt, limitInterval = "InactiveExitTimestampMonotonic", "StartLimitIntervalUSec"

// ClearStartLimits prepares running system units for a restart without Act, as by a package's script. A failed unit keeps its state.
func ClearStartLimits(ctx context.Context, w *port.World, ids ...string) error {
	if len(ids) == 0 || !w.Host.IsUp() {
		return nil
	}
	running, err := System.RunningOf(ctx, w, ids)
	if err != nil {
		return err
	}
	for _, id := range running {
		if err := System.clearStartLimit(ctx, w, id); err != nil {
			return err
		}
	}
	return nil
}

// clearStartLimit resets systemd's count of starts if a unit has started or failed lately. It does the same for the running
// system units that restart with that unit.
func (m *Manager) clearStartLimit(ctx context.Context, w *port.World, id string) error {
	ids := []string{id}
	if m == System {
		u, err := Find(ctx, w, id)
		if err != nil {
			return err
		}
		dependents, err := RunningDependents(ctx, w, u)
		if err != nil {
			return err
		}
		for _, d := range dependents {
			ids = append(ids, d.ID)
		}
	}
	units, err := m.showActivity(ctx, w.Host, ids, startedAt, limitInterval) // in the usual query, a time would invalidate a cached plan
	if err != nil {
		return err
	}
	var nearLimit []string
	for _, u := range units {
		hasFailedLately := u.Active == "failed" || u.Loops() || u.Restarts > 0
		if hasFailedLately || u.hasStartedLately {
			nearLimit = append(nearLimit, u.ID)
		}
	}
	err = m.ResetFailed(ctx, w, nearLimit...)
	if messageContains(err, []string{"not loaded"}) { // systemd has just forgotten a stopped unit, and so its count
		return nil
	}
	return err
}

// hasStartedLately reports whether a unit's latest start still counts towards its limit.
func hasStartedLately(properties map[string]string) bool {
	microseconds, _ := strconv.ParseInt(properties[startedAt], 10, 64) // 0 for never, or if it was not asked for
	if microseconds == 0 {
		return false
	}
	interval, err := time.ParseDuration(strings.NewReplacer("min", "m", " ", "").Replace(properties[limitInterval]))
	isDayOrLonger := err != nil
	return isDayOrLonger || host.MonotonicNow()-time.Duration(microseconds)*time.Microsecond < interval
}
