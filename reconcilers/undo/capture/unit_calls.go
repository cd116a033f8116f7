package capture

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/systemd"
)

// A UnitAction is the net effect of a command's calls to systemd on one unit.
type UnitAction struct {
	Unit string `json:"unit"`
	Do   string `json:"do"` // start, stop, restart or reload
}

// hostUnits is systemd's state on the host, from just before a command starts.
type hostUnits struct {
	// System is the answer of is-system-running; "" if systemd does not run.
	System string `json:"System"`
	// Units has the properties of each loaded unit, by its primary name.
	Units map[string]map[string]string `json:"Units"`
}

// stateChanged is the systemd property with the time of a unit's last change of state, including a reload. The property
// ExecReload also has a time, but "systemctl daemon-reload" clears it.
const stateChanged = "StateChangeTimestampMonotonic"

// askUnits asks the host's systemd about its units.
func askUnits(ctx context.Context, h *host.Host) (hostUnits, error) {
	all := hostUnits{Units: map[string]map[string]string{}}
	if !h.Systemd() || h.Exec != nil {
		return all, nil
	}
	said, err := systemd.Query(ctx, h, "show", "--property=SystemState", "--value")
	all.System = strings.TrimSpace(string(said.Stdout))
	if err == nil {
		said, err = systemd.Query(ctx, h, "show", "--no-pager",
			"--property=Id,Names,Description,LoadState,ActiveState,SubState,MainPID,CanReload,FragmentPath,Result,InvocationID,Transient,"+stateChanged,
			"--", "*.service", "*.socket", "*.timer", "*.path", "*.target", "*.mount")
	}
	if err != nil {
		return all, fmt.Errorf("ask systemd about its units: %w", err)
	}
	for block := range strings.SplitSeq(string(said.Stdout), "\n\n") {
		unit := map[string]string{}
		for line := range strings.SplitSeq(block, "\n") {
			if name, value, ok := strings.Cut(line, "="); ok {
				unit[name] = value
			}
		}
		if unit["Id"] != "" {
			all.Units[unit["Id"]] = unit
		}
	}
	return all, nil
}

// idOf resolves a unit's short name or alias to its primary name.
func (s hostUnits) idOf(name string) string {
	if name = systemd.FullName(name); s.Units[name] != nil {
		return name
	}
	for id, unit := range s.Units {
		if slices.Contains(strings.Fields(unit["Names"]), name) {
			return id
		}
	}
	return name
}

func (s hostUnits) runs(id string) bool { return systemd.IsUp(s.Units[id]["ActiveState"]) }

// A unitFate is a unit's simulated state after a series of systemctl calls.
type unitFate struct {
	runs, restarted, reloaded bool
	last                      int // the index of the last call that changed the state
}

// unitVerbs lists the systemctl verbs that golem replays on the host after the command.
var unitVerbs = []string{
	"start", "stop", "restart", "reload", "try-restart", "condrestart", "reload-or-restart", "try-reload-or-restart", "force-reload",
}

// replay simulates systemctl calls, and returns each affected unit's final state. The second argument lists units to treat
// as stopped at the start.
func (s hostUnits) replay(calls, stopped []string) map[string]*unitFate {
	fates := map[string]*unitFate{}
	for i, call := range calls {
		words := strings.Fields(call)
		if len(words) == 0 || !slices.Contains(unitVerbs, words[0]) {
			continue
		}
		for _, id := range words[1:] {
			if fates[id] == nil {
				fates[id] = &unitFate{runs: s.runs(id) && !slices.Contains(stopped, id)}
			}
			f := fates[id]
			was := *f
			switch verb := words[0]; {
			case verb == "stop":
				f.runs = false
			case verb == "restart", !f.runs && (verb == "start" || verb == "reload-or-restart"), f.runs && (verb == "try-restart" || verb == "condrestart"):
				f.runs, f.restarted = true, true
			case f.runs && verb != "start":
				f.reloaded = true
			}
			if *f != was {
				f.last = i
			}
		}
	}
	return fates
}

// netEffect reduces systemctl calls to at most one action for each unit, in the order of the calls.
func (s hostUnits) netEffect(calls, stopped []string) []UnitAction {
	fates := s.replay(calls, stopped)
	var all []UnitAction
	for _, id := range slices.Sorted(maps.Keys(fates)) {
		switch f, ran := fates[id], s.runs(id); {
		case f.runs && !ran:
			all = append(all, UnitAction{id, "start"})
		case !f.runs && ran:
			all = append(all, UnitAction{id, "stop"})
		case f.runs && f.restarted:
			all = append(all, UnitAction{id, "restart"})
		case f.runs && f.reloaded:
			all = append(all, UnitAction{id, "reload"})
		}
	}
	slices.SortStableFunc(all, func(a, b UnitAction) int { return fates[a.Unit].last - fates[b.Unit].last })
	return all
}

// since compares s with an earlier snapshot, and returns the starts, stops, restarts and reloads in between.
func (s hostUnits) since(earlier hostUnits) []UnitAction {
	var all []UnitAction
	ids := slices.Sorted(maps.Keys(s.Units))
	for _, id := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(ids, maps.Keys(earlier.Units))))) {
		is, was := s.Units[id], earlier.Units[id]
		if comesByItself(id) || is["Transient"] == "yes" || was["Transient"] == "yes" {
			continue
		}
		switch runs, ran := s.runs(id), earlier.runs(id); {
		case runs != ran && startsOnDemand(id):
		case runs && !ran:
			all = append(all, UnitAction{id, "start"})
		case !runs && ran:
			all = append(all, UnitAction{id, "stop"})
		case runs && is["InvocationID"] != was["InvocationID"]:
			all = append(all, UnitAction{id, "restart"})
		case was[stateChanged] != "" && is[stateChanged] != "" && is[stateChanged] != was[stateChanged]:
			all = append(all, UnitAction{id, "reload"})
		}
	}
	return all
}

// comesByItself reports whether a unit starts and stops with logins, or when a program asks for it.
func comesByItself(id string) bool {
	return slices.Contains([]string{"target", "mount"}, systemd.Suffix(id)) || hasPrefix(id,
		"user@", "user-runtime-dir@", "dbus", "getty@", "polkit", "packagekit", "systemd-hostnamed", "systemd-timedated", "systemd-localed")
}

// startsOnDemand reports whether a unit is an internal one that systemd starts and stops as needed. Only its restarts
// and reloads are attributed to a command.
func startsOnDemand(id string) bool {
	return hasPrefix(id, "systemd-") && !hasPrefix(id, "systemd-networkd", "systemd-resolved", "systemd-timesyncd")
}

func hasPrefix(id string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(id, prefix) })
}

// droppedCalls lists the calls that golem never carries out, like a reboot.
func droppedCalls(calls []string) []string {
	var all []string
	for _, call := range calls {
		if verb, _, _ := strings.Cut(call, " "); !slices.Contains(unitVerbs, verb) && !slices.Contains(all, call) {
			all = append(all, call)
		}
	}
	return all
}
