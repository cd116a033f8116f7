package restart

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/system/systemd"
)

// A judge decides whether to restart a service, based on its state and on the units that depend on it.
type judge struct {
	rules
	running map[string][]process
	// units has the properties of each unit that load has asked about.
	units map[string]properties
}

// properties holds the output of systemctl show for one unit.
type properties map[string]string

// isOneshot reports whether the unit is a Type=oneshot job. A unit in the state "running" does not count: it is a daemon
// that started before its unit file was changed to oneshot.
func (p properties) isOneshot() bool { return p["Type"] == "oneshot" && p["SubState"] != "running" }

// isTimersJob reports whether a service is a job that a timer started, although its unit omits Type=oneshot, as many do.
func (p properties) isTimersJob() bool {
	isPlain := slices.Contains([]string{"simple", "exec", "idle"}, p["Type"]) && p["Restart"] != "always"
	return isPlain && strings.Contains(p["TriggeredBy"], ".timer") && p["UnitFileState"] != "enabled"
}

func (p properties) isStopped() bool {
	return p["ActiveState"] == "inactive" || p["ActiveState"] == "failed"
}

// dependents lists the units to which systemd passes a restart on.
func (p properties) dependents() []string {
	if p.isStopped() {
		return nil
	}
	return strings.Fields(p["RequiredBy"] + " " + p["BoundBy"] + " " + p["ConsistsOf"])
}

// load queries the properties of the given units, and of all units that would restart with them.
func (j judge) load(ctx context.Context, ids []string) error {
	const names = "--property=Id,Type,LoadState,ActiveState,SubState,UnitFileState,KillMode,MainPID,Transient,Restart," +
		"TriggeredBy,RequiredBy,BoundBy,ConsistsOf"
	if len(ids) == 0 {
		return nil
	}
	out, err := systemd.Query(ctx, j.host, append([]string{"show", "--no-pager", names, "--"}, ids...)...)
	if err != nil {
		return fmt.Errorf("ask systemd about the services that use replaced files: %w", err)
	}
	blocks := strings.Split(strings.TrimSpace(string(out.Stdout)), "\n\n")
	if len(blocks) != len(ids) {
		return fmt.Errorf("ask systemd about %d services: it told of %d", len(ids), len(blocks))
	}
	var next []string
	for i, block := range blocks {
		unit := properties{}
		for line := range strings.Lines(block) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			unit[key] = value
		}
		j.units[ids[i]], next = unit, append(next, unit.dependents()...)
	}
	slices.Sort(next)
	return j.load(ctx, slices.DeleteFunc(slices.Compact(next), func(id string) bool { return j.units[id] != nil }))
}

// takenAlong lists the running services that systemd restarts with a unit, directly or indirectly.
func (j judge) takenAlong(id string) []string {
	reached := []string{id}
	for i := 0; i < len(reached); i++ {
		for _, other := range j.units[reached[i]].dependents() {
			if !slices.Contains(reached, other) {
				reached = append(reached, other)
			}
		}
	}
	along := slices.DeleteFunc(reached[1:], func(other string) bool { return j.running[other] == nil || j.units[other].isStopped() })
	slices.Sort(along)
	return along
}

// decide reports whether a service needs a restart, and sets Spared if golem must not restart it. users maps the IDs
// of its processes to the outdated files that they use.
func (j judge) decide(ctx context.Context, verdict systemd.Verdict, id string, users map[int]string) (_ Service, needs bool) {
	s, unit := Service{Unit: id, File: slices.Max(slices.Collect(maps.Values(users)))}, j.units[id]
	leavesChildren := unit["KillMode"] == "process" // a restart leaves child processes running, like sshd's sessions
	main, _ := strconv.Atoi(unit["MainPID"])        // 0 for none
	_, isMainOld := users[main]
	mayBeMainOld := isMainOld || (main == 0 && unit["SubState"] == "running") // systemd does not know the daemon of an init script
	if (leavesChildren && !mayBeMainOld) || unit.isOneshot() {
		return s, false
	}
	if s.Spared = j.whySpared(ctx, id); s.Spared != "" || s.IsManager() {
		return s, true
	}
	switch {
	case unit["LoadState"] == "masked":
		s.Spared, s.NeedsNoReboot = "it is masked, so it would not start again", true
	case unit["LoadState"] == "not-found":
		s.Spared, s.NeedsNoReboot = "its unit file is gone, so it would not start again", true
	case verdict.Refusal != "":
		s.Spared = "it refuses a restart"
	case verdict.Kills == id:
		s.Spared, s.NeedsNoReboot = "golem runs in it", unit.isTimersJob()
	case verdict.Kills != "":
		s.Spared = "a restart would take " + verdict.Kills + " along"
	default:
		s.Spared, s.NeedsNoReboot = j.whyBusy(id), unit.isTimersJob()
	}
	s.Along = j.takenAlong(id)
	for _, other := range s.Along {
		if s.Spared == "" && cmp.Or(j.whyBusy(other), j.whySpared(ctx, other)) != "" {
			s.Spared = "a restart would take " + other + " along"
		}
	}
	return s, true
}

// whyBusy describes the work that restarting a service would interrupt, or returns "".
func (j judge) whyBusy(id string) string {
	unit := j.units[id]
	ending := slices.DeleteFunc(slices.Clone(j.running[id]), func(p process) bool {
		return unit["KillMode"] == "process" && unit["MainPID"] != "0" && unit["MainPID"] != strconv.Itoa(p.PID)
	})
	switch {
	case unit["Transient"] == "yes":
		return "it is transient, so a restart would repeat its job"
	case isNamed(id, j.AlwaysRestart):
		return ""
	case unit.isTimersJob(), unit.isOneshot() && unit["ActiveState"] == "activating":
		return "a restart would repeat its job"
	case slices.ContainsFunc(ending, func(p process) bool { return p.isGuest }):
		return "a restart would end its container"
	}
	return ""
}
