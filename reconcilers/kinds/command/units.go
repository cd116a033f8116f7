package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/capture"
	"golem/scrolls"
)

// This file replays a captured command's systemctl calls on the host, and undoes them. In the copy of the host, the
// calls are only recorded.

// actsOnUnits reports whether golem carries out a command's calls to systemd.
func actsOnUnits(g *scrolls.Glyph) bool { return argumentsOf(g.Attrs).units }

// askedEffects returns the plan's entries for a command's systemctl calls. If the command runs in a copy of the host and
// lacks `units = true`, the calls never reach systemd, so each entry asks the user to run systemctl by hand.
func askedEffects(g *scrolls.Glyph, actions []capture.UnitAction) []port.UnitEffect {
	var all []port.UnitEffect
	for _, a := range actions {
		e := port.UnitEffect{Do: a.Do, Unit: a.Unit, Key: g.Key, Reason: "the command asked for it"}
		if !actsOnUnits(g) && !isLive(g) {
			yourself := fmt.Sprintf("%s it yourself: systemctl %[1]s %s", a.Do, a.Unit)
			e.Reason, e.Todo = "", "the command asked for it; "+yourself
			e.Done = "not " + map[string]string{"start": "started", "stop": "stopped", "restart": "restarted", "reload": "reloaded"}[a.Do] + "; " + yourself
		}
		all = append(all, e)
	}
	return all
}

// stopEffects returns the plan's entries for the units that stop because their files are removed.
func stopEffects(key scrolls.Key, stops []string) []port.UnitEffect {
	var all []port.UnitEffect
	for _, unit := range stops {
		all = append(all, port.UnitEffect{Do: "stop", Unit: unit, Key: key, Reason: "its unit file goes"})
	}
	return all
}

// markRefusals corrects the plan's entries of the units that forbid their stop or restart. golem leaves those running.
func markRefusals(ctx context.Context, w *port.World, effects []port.UnitEffect) ([]port.UnitEffect, error) {
	for i, e := range effects {
		if (e.Do != "stop" && e.Do != "restart") || !w.Host.Systemd() {
			continue
		}
		u, err := systemd.Find(ctx, w, e.Unit)
		if err != nil {
			return nil, err
		}
		if refusal := systemd.System.Refusal(e.Do, u).Refusal; refusal != "" {
			reason := "it says " + refusal + ", so it keeps running as it is"
			effects[i] = port.UnitEffect{Do: "forget", Unit: e.Unit, Key: e.Key, Reason: reason, Done: reason}
		}
	}
	return effects, nil
}

// unitsWith returns the unit of each action that has one of the given verbs.
func unitsWith(actions []capture.UnitAction, verbs ...string) []string {
	var all []string
	for _, a := range actions {
		if slices.Contains(verbs, a.Do) {
			all = append(all, a.Unit)
		}
	}
	return all
}

// composeActions merges the systemctl calls of two runs of a command. For example, a start and a later stop cancel out.
func composeActions(earlier, later []capture.UnitAction) []capture.UnitAction {
	all := slices.Clone(earlier)
	for _, a := range later {
		i := slices.IndexFunc(all, func(was capture.UnitAction) bool { return was.Unit == a.Unit })
		switch {
		case i < 0:
			all = append(all, a)
		case all[i].Do == "start" && a.Do == "stop":
			all = slices.Delete(all, i, i+1)
		case a.Do == "stop":
			all[i].Do = "stop"
		case all[i].Do == "stop", all[i].Do == "reload" && a.Do != "reload":
			all[i].Do = "restart"
		}
	}
	return all
}

// reverseActions returns the actions that undo the given ones, newest first. A reload or restart is repeated, so that
// the unit reads its restored files.
func reverseActions(actions []capture.UnitAction) []capture.UnitAction {
	var all []capture.UnitAction
	for _, a := range slices.Backward(actions) {
		if other := map[string]string{"start": "stop", "stop": "start"}[a.Do]; other != "" {
			a.Do = other
		}
		all = append(all, a)
	}
	return all
}

// planActions returns the systemctl calls that are still needed. It drops calls without effect, like starting a running
// unit, and all calls for units in the stops list. It also drops a call to stop a unit that the scroll declares.
func planActions(ctx context.Context, w *port.World, actions []capture.UnitAction, stops []string) ([]capture.UnitAction, error) {
	if len(actions) == 0 || !w.Host.Systemd() {
		return nil, nil
	}
	units, err := systemd.FindAll(ctx, w, unitsWith(actions, "start", "stop", "restart", "reload")...)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(actions), func(a capture.UnitAction) bool {
		runs, planned := systemd.Planned(w, a.Unit)
		runs = runs || (!planned && units[a.Unit].Running())
		hasNoEffect := slices.Contains(stops, a.Unit) || runs == (a.Do == "start")
		return hasNoEffect || (a.Do == "stop" && w.Declares(port.UnitSort, a.Unit) != nil)
	}), nil
}

// undoEffects returns the plan's entries for undoing a command's systemctl calls.
func undoEffects(key scrolls.Key, actions []capture.UnitAction) []port.UnitEffect {
	reasons := map[string]string{
		"stop": "the command started it", "start": "it ran before", "restart": "it reads its old files", "reload": "it reads its old files",
	}
	var all []port.UnitEffect
	for _, a := range actions {
		all = append(all, port.UnitEffect{Do: a.Do, Unit: a.Unit, Key: key, Reason: reasons[a.Do]})
	}
	return all
}

// stopUnits stops the given units if they are running. Call it before the files change, because a unit must stop with
// the unit file that it started with.
func stopUnits(ctx context.Context, w *port.World, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	systemd.Invalidate(w)
	running, err := systemd.RunningOf(ctx, w, ids)
	if err != nil {
		return err
	}
	return systemd.Stop(ctx, w, running...)
}

// startUnits starts, restarts and reloads units after their files have changed. During an undo it skips units that no
// longer exist, and does not restart or reload a stopped unit.
func startUnits(ctx context.Context, w *port.World, actions []capture.UnitAction, undoing bool) error {
	actions = slices.DeleteFunc(slices.Clone(actions), func(a capture.UnitAction) bool { return a.Do == "stop" })
	if len(actions) == 0 {
		return nil
	}
	w.Host.UnitFilesChanged = true // force a daemon-reload: systemd's generators also read files that are not unit files
	if err := systemd.RereadFiles(ctx, w); err != nil {
		return err
	}
	var errs []error
	var started []string
	for _, a := range actions {
		u, err := systemd.Find(ctx, w, a.Unit)
		isStopped := err == nil && !u.Running() && u.Active != "failed"
		refusesRestart := err == nil && a.Do == "restart" && !systemd.System.Refusal(a.Do, u).Allows()
		switch {
		case err != nil:
		case undoing && (!u.Known() || u.Load == "masked"):
		case undoing && a.Do != "start" && isStopped:
		case undoing && u.Running() && refusesRestart:
		case a.Do == "start", undoing && u.Active == "failed":
			err = systemd.Start(ctx, w, a.Unit)
		default:
			err = systemd.Act(ctx, w, a.Do, a.Unit)
		}
		if err != nil && !undoing {
			return err
		}
		errs = append(errs, err)
		if err == nil && a.Do != "reload" && u.Type != "oneshot" {
			started = append(started, a.Unit)
		}
	}
	if undoing {
		return errors.Join(errs...)
	}
	return stayUp(ctx, w, started)
}

// stayUp checks that newly started units keep running. It accepts a unit that exits successfully or whose condition is
// not met, because the command's own systemctl call would have succeeded, too.
func stayUp(ctx context.Context, w *port.World, ids []string) error {
	for len(ids) > 0 {
		at, err := systemd.StaysUp(ctx, w, ids...)
		if err == nil {
			return nil
		}
		u, lookErr := systemd.Find(ctx, w, ids[at])
		if lookErr != nil || u.Active != "inactive" || u.Result != "success" {
			return errors.Join(err, lookErr)
		}
		ids = slices.Delete(ids, at, at+1)
	}
	return nil
}

// stops returns a stop action for each unit.
func stops(ids []string) []capture.UnitAction {
	var all []capture.UnitAction
	for _, id := range ids {
		all = append(all, capture.UnitAction{Unit: id, Do: "stop"})
	}
	return all
}
