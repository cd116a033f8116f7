package systemd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A follower is a service that is part of another unit, as postgresql@15-main is of postgresql. systemd passes a start, restart
// or reload on to it, but systemctl neither waits for it nor reports its failure.

// Followers returns the long-running services that are PartOf= a unit, sorted by name.
func Followers(ctx context.Context, w *port.World, u *Unit) ([]*Unit, error) {
	found, err := FindAll(ctx, w, u.Parts...)
	if err != nil {
		return nil, err
	}
	var all []*Unit
	for _, id := range slices.Compact(slices.Sorted(slices.Values(u.Parts))) {
		f := found[id]
		runsOnce := f.Type == "oneshot" && !f.RemainAfterExit
		runsOnDemand := len(f.TriggeredBy) > 0
		isServer := f.Suffix() == "service" && !runsOnce && !runsOnDemand
		if isServer && f.Startable() {
			all = append(all, f)
		}
	}
	return all, nil
}

// Startable reports whether the unit exists and is not masked.
func (u *Unit) Startable() bool { return u.Known() && u.Load != "masked" }

// Failing reports whether the unit has failed or is in a restart loop.
func (u *Unit) Failing() bool { return u.Active == "failed" || u.Loops() }

// Idle reports whether a service is inactive by design: its condition is unmet, or it is a simple service that exited
// successfully by itself. Forking and notifying daemons are never meant to exit.
func Idle(ctx context.Context, w *port.World, u *Unit) (bool, error) {
	if u.Active != "inactive" {
		return false, nil
	}
	const tested, exited, left = "ConditionTimestampMonotonic", "ExecMainExitTimestampMonotonic", "ActiveExitTimestampMonotonic"
	values, err := Properties(ctx, w.Host, u.ID, tested, exited, left)
	if err != nil {
		return false, err
	}
	at := func(name string) int64 { n, _ := strconv.ParseInt(values[name], 10, 64); return n } // 0 for never
	skipped := (u.Unmet && at(tested) > 0) || u.Result == "exec-condition"
	isPlain := slices.Contains([]string{"simple", "exec", "idle"}, u.Type)
	succeeded := u.ExitCode == codeExited && u.ExitStatus == 0
	endedByItself := at(exited) > 0 && at(exited) <= at(left) // after `systemctl stop`, the unit leaves "active" before its process exits
	hasFinished := isPlain && succeeded && endedByItself
	return skipped || hasFinished, nil
}

// Properties queries properties that Unit omits, because few runs need them and timestamps would invalidate a cached plan.
func Properties(ctx context.Context, h *host.Host, id string, names ...string) (map[string]string, error) {
	out, err := Query(ctx, h, "show", "--no-pager", "--property="+strings.Join(names, ","), "--", id)
	if err != nil {
		return nil, fmt.Errorf("ask systemd about %s: %w", id, err)
	}
	return readProperties(string(out.Stdout)), nil
}

// ReloadsWith lists the units to which systemd propagates a reload of u.
func ReloadsWith(ctx context.Context, w *port.World, u *Unit) ([]string, error) {
	if len(u.Parts) == 0 {
		return nil, nil
	}
	values, err := Properties(ctx, w.Host, u.ID, "PropagatesReloadTo")
	return slices.Sorted(slices.Values(words(values["PropagatesReloadTo"]))), err
}

// StopsWith lists the units that systemd stops directly with a unit.
func StopsWith(ctx context.Context, w *port.World, u *Unit) ([]string, error) {
	values, err := Properties(ctx, w.Host, u.ID, "PropagatesStopTo")
	return slices.Concat(u.RequiredBy, words(values["PropagatesStopTo"])), err
}

// AwaitFollower waits for a start, restart or reload that systemd propagated to a unit, and returns an error if it fails.
func AwaitFollower(ctx context.Context, w *port.World, verb, id string) error {
	u, err := Find(ctx, w, id)
	for waited := time.Duration(0); err == nil && u.Job != "" && !u.Loops(); {
		if waited >= w.Timeout {
			return errors.Join(Explain(ctx, w, verb, id, fmt.Errorf("it did not finish in %s", w.Timeout)), cancelJob(ctx, w, id))
		}
		if err := pause(ctx, w, &waited, w.Timeout); err != nil {
			return err
		}
		Invalidate(w)
		u, err = Find(ctx, w, id)
	}
	if err != nil {
		return err
	}
	failed := u.Active == "failed"
	if verb == "reload" && !failed { // a unit stays active when its reload fails
		values, err := Properties(ctx, w.Host, id, "ReloadResult")
		if err != nil {
			return err
		}
		failed = values["ReloadResult"] != "success"
	}
	if failed {
		return Explain(ctx, w, verb, id, errors.New("it failed"))
	}
	return nil
}
