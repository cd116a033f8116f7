package migration

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/system/restart"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
)

// A service may migrate its data when it starts. golem learns of that only when the old version no longer runs.

// Running returns those of some services whose process runs.
func Running(ctx context.Context, w *port.World, ids []string) ([]string, error) {
	return filter(ctx, w, ids, func(u *systemd.Unit) bool { return u.Running() && u.Sub == "running" })
}

// Failing is Failed after the wait that follows a start.
func Failing(ctx context.Context, w *port.World, ids []string) ([]string, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	if err := w.Host.Wait(ctx, w.UpTime); err != nil {
		return nil, err
	}
	return Failed(ctx, w, ids)
}

// Failed returns those of some services that have failed or keep restarting.
func Failed(ctx context.Context, w *port.World, ids []string) ([]string, error) {
	return filter(ctx, w, ids, func(u *systemd.Unit) bool { return u.Active == "failed" || u.Loops() })
}

func filter(ctx context.Context, w *port.World, ids []string, keep func(*systemd.Unit) bool) (kept []string, _ error) {
	if len(ids) == 0 || !w.Host.Systemd() {
		return nil, nil
	}
	units, err := systemd.Show(ctx, w.Host, ids)
	for _, u := range units {
		if keep(u) {
			kept = append(kept, u.Name)
		}
	}
	return kept, err
}

// Restart restarts units, even if they have hit systemd's start limit. It returns the error of each unit that failed.
func Restart(ctx context.Context, w *port.World, ids []string) (map[string]error, error) {
	if err := changeset.ForgetFailures(ctx, w, ids); err != nil {
		return nil, err
	}
	return restart.Together(ctx, w, "restart", ids)
}
