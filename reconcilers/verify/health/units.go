package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/configtest"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/system/unitfiles"
	"golem/scrolls"
)

// A Unit is the recorded state of an active unit.
type Unit struct {
	Boots bool `json:"boots,omitempty"` // a boot would start it, counting the links in /run
	// EnabledIn is the unit, like multi-user.target, that starts this one at boot. Only links in /etc or from a systemd
	// generator count, because package upgrades may change other dependencies.
	EnabledIn  string   `json:"enabled_in,omitempty"`
	HasProcess bool     `json:"has_process,omitempty"`
	Broken     bool     `json:"broken,omitempty"`  // systemd could not load its files
	Started    int64    `json:"started,omitempty"` // Unix nanoseconds; 0 if unknown
	File       string   `json:"file,omitempty"`    // the path of its unit file or init script
	Aliases    []string `json:"aliases,omitempty"`
	Needs      []string `json:"needs,omitempty"`   // it stops when one of these units stops
	Follows    []string `json:"follows,omitempty"` // it is meant to be stopped or disabled with these units
	// Recycles is true if systemd had just restarted the service after a clean exit, as with a worker that exits after
	// each job. Further clean exits are then normal.
	Recycles bool `json:"recycles,omitempty"`
}

// A state is a line of `systemctl list-units`.
type state struct{ load, active, sub string }

func (s state) isBroken() bool { return s.load == "bad-setting" || s.load == "error" }

// A view is a snapshot of all units. It costs one call of systemctl, however many units there are.
type view struct {
	root    rootfs.Root
	states  map[string]state // lacks inactive units
	started map[string]int64 // each service's start time, in Unix nanoseconds
	files   *unitfiles.Index
	boot    map[string][]unitfiles.Pull
}

func readView(ctx context.Context, h *host.Host) (*view, error) {
	if !h.Systemd() {
		return nil, errors.New("systemd does not run this host")
	}
	v := &view{root: rootfs.Root(h.Root), states: map[string]state{}, started: map[string]int64{}}
	var beside sync.WaitGroup
	defer beside.Wait()
	beside.Go(func() {
		v.files = unitfiles.Read(v.root)
		v.boot = v.files.Boot()
	})
	out, err := systemd.Query(ctx, h, "list-units", "--type=service,socket,timer,path,mount,automount,swap,target",
		"--plain", "--no-legend", "--full", "--no-pager")
	if err != nil {
		return nil, fmt.Errorf("list the units: %w", err)
	}
	for line := range strings.Lines(string(out.Stdout)) {
		fields := strings.Fields(line)
		if len(fields) < 4 || !isPermanent(fields[0]) {
			continue
		}
		id := fields[0]
		v.states[id] = state{fields[1], fields[2], fields[3]}
		// systemd creates this link at each start, and deletes it at each exit.
		if link, err := os.Lstat(v.root.Path("/run/systemd/units/invocation:" + id)); err == nil && path.Ext(id) == ".service" {
			v.started[id] = link.ModTime().UnixNano()
		}
	}
	return v, nil
}

// isPermanent reports whether a unit is permanent. Units of login sessions and golem's self-removing units are not.
func isPermanent(id string) bool {
	passing := []string{"user@", "user-runtime-dir@", "golem-return-", "golem-reboot"}
	return !strings.Contains(id, "getty") && !slices.ContainsFunc(passing, func(prefix string) bool { return strings.HasPrefix(id, prefix) })
}

func (v *view) isActive(id string) bool { return systemd.IsUp(v.states[id].active) }

func (v *view) hasProcess(id string) bool {
	return path.Ext(id) == ".service" && v.isActive(id) && v.states[id].sub != "exited"
}

func (v *view) activeIDs() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.states)), func(id string) bool { return !v.isActive(id) })
}

// age is the time since a service's start; decades if that is unknown.
func (v *view) age(id string) time.Duration { return max(0, time.Since(time.Unix(0, v.started[id]))) }

// enabledIn returns the unit, like multi-user.target, in which a link in /etc or from a systemd generator enables the
// given unit; "" for none.
func (v *view) enabledIn(id string) (by string) {
	for _, pull := range v.boot[id] {
		isGenerated := strings.HasPrefix(pull.Link, "/run/systemd/generator") && path.Ext(id) == ".service" && !strings.HasPrefix(id, "systemd-")
		if isGenerated || host.Beneath(pull.Link, systemd.Dir) {
			by = max(by, pull.By)
		}
	}
	return by
}

// activeUnits returns the active units by name, except scheduled jobs and services in a crash loop.
func (v *view) activeUnits(ctx context.Context, h *host.Host, s Scope) (map[string]Unit, error) {
	crashing, recycling, err := v.findRestarting(ctx, h, s)
	if err != nil {
		return nil, err
	}
	all, enabledWith := map[string]Unit{}, map[string][]string{}
	for id := range v.boot {
		for _, other := range v.files.Unit(id).Words("Also") {
			enabledWith[other] = append(enabledWith[other], id)
		}
	}
	for _, id := range v.activeIDs() {
		if f := v.files.Unit(id); f.File != "" && !slices.Contains(crashing, id) {
			all[id] = Unit{
				Boots: v.boot[id] != nil, EnabledIn: v.enabledIn(id), HasProcess: v.hasProcess(id), Broken: v.states[id].isBroken(),
				Started: v.started[id], File: cmp.Or(f.Value("SourcePath"), f.File), Aliases: f.Aliases, Recycles: slices.Contains(recycling, id),
				Needs: v.ids(f.Words("Requires", "Requisite", "BindsTo")), Follows: append(v.ids(f.Words("PartOf")), enabledWith[id]...),
			}
		}
	}
	for id := range all {
		if path.Ext(id) == ".timer" { // a scheduled job may end or fail at any time
			delete(all, v.files.Triggered(v.files.Unit(id)).ID)
		}
	}
	return all, nil
}

// ids replaces aliases by the units' own names.
func (v *view) ids(names []string) []string {
	for i, name := range names {
		names[i] = v.files.Unit(name).ID
	}
	return names
}

// checkUnits reports which units are healthy and which have failed or keep crashing, regardless of their earlier
// state.
func (v *view) checkUnits(ctx context.Context, w *port.World, s Scope) (passed []string, failed []Failure, err error) {
	suspects, _, err := v.findRestarting(ctx, w.Host, s)
	if err != nil {
		return nil, nil, err
	}
	for id, is := range v.states {
		if is.active == "failed" || is.sub == systemd.AutoRestart {
			suspects = append(suspects, id)
		}
	}
	units, err := systemd.ShowActivity(ctx, w.Host, slices.DeleteFunc(slices.Clone(suspects), func(id string) bool { return s.ignores("unit:" + id) }))
	for _, u := range units {
		if u.Running() && countRecentCrashes(ctx, w.Host, u) > mostRestarts {
			failed = append(failed, v.unitFailure(ctx, w, u.ID, systemd.WhyDown(u, mostRestarts)))
		} else if u.Active == "failed" || (u.Loops() && u.Result != "success") {
			failed = append(failed, v.unitFailure(ctx, w, u.ID, systemd.WhyDown(u, u.Restarts)))
		}
	}
	for _, id := range v.activeIDs() {
		counts := v.boot[id] != nil && path.Ext(id) != ".target" && !s.ignores("unit:"+id)
		if counts && !slices.Contains(suspects, id) {
			passed = append(passed, "unit:"+id)
		}
	}
	return passed, failed, err
}

// unitFailure builds a unit's Failure from the given reason, the unit's exit status and its most relevant log line.
func (v *view) unitFailure(ctx context.Context, w *port.World, id, why string) Failure {
	if e, is := errors.AsType[*systemd.Error](systemd.Explain(ctx, w, "check", id, errors.New(why))); is {
		if e.Result != "" {
			why += " (" + e.Result + ")"
		}
		if line := host.CauseLine(e.Lines); line == "" || v.mayLogSecrets(w, id) {
			why += "; see journalctl -e -u " + id
		} else {
			why += ": " + line
		}
	}
	return Failure{Check: "unit:" + id, Cause: firstLine(w.Host, why)}
}

// mayLogSecrets reports whether a unit's log may contain secrets that golem cannot mask.
func (v *view) mayLogSecrets(w *port.World, id string) bool {
	f := v.files.Unit(id)
	if strings.Contains(v.root.Read(f.File), "# Made by golem") { // a `process` glyph's unit: its secrets can be masked only while it is declared
		return w.InForce(scrolls.MakeKey("process", strings.TrimSuffix(id, path.Ext(id)))) == nil
	}
	return slices.ContainsFunc(slices.Concat(f.Values("EnvironmentFile"), f.DropIns, []string{f.File}), func(file string) bool {
		return configtest.MayHoldSecrets(w.Host, strings.TrimPrefix(file, "-"))
	})
}

// isSwitchedOff reports whether a server has a unit that neither runs nor would start, by a boot or by its socket.
func (v *view) isSwitchedOff(id string) bool {
	f, socket := v.files.Unit(id), strings.TrimSuffix(id, ".service")+".socket"
	isUsed := v.isActive(id) || v.boot[id] != nil || v.isActive(socket)
	return (f.File != "" || f.Masked) && !isUsed
}

// firstLine returns the first line of a message, redacted.
func firstLine(h *host.Host, message string) string {
	line, _, _ := strings.Cut(h.Secrets.RedactMessage(message), "\n")
	return host.ShortenLine(line)
}
