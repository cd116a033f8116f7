// Package restart finds the services that still run replaced files, and restarts them.
//
// It inspects a process's mapped programs and libraries, the script on its command line (processes.go), and its
// interpreter's modules (interpreters.go). A service is spared, that is not restarted, if the host's settings exempt it,
// if a restart would end sessions, containers or the network (rules.go) or interrupt a job (judge.go), or if its
// configuration test fails.
package restart

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A Query selects the services that Find returns.
type Query struct {
	// Files are paths with symlinks resolved. If AreReplaced is set, processes that already use the new versions are skipped.
	Files       []string
	AreReplaced bool
	// Units are names or patterns of services to select even if they use none of Files.
	Units []string
	// Settings are the host's own choices of services to spare and to restart.
	Settings scrolls.UpgradeSettings
}

// A Service is a service that needs a restart.
type Service struct {
	Unit string
	// File is a replaced file that the service uses; "" if the Query selected the service by name.
	File string
	// IsModule reports that File is a module of the service's interpreter, so the service may never have loaded it.
	IsModule bool
	// Spared is the reason why golem does not restart the service, or "".
	Spared string
	// NeedsNoReboot is true if golem skips the restart and a reboot would not help: the service exits by itself, or would not
	// start again.
	NeedsNoReboot bool
	// Along lists other services that systemd restarts together with this service, although they use no replaced file.
	Along []string
}

// IsManager reports whether the service is systemd itself, which is restarted with daemon-reexec.
func (s Service) IsManager() bool { return s.Unit == manager }

// Find returns the services that need a restart, sorted. A host without systemd has none.
func Find(ctx context.Context, h *host.Host, q Query) ([]Service, error) {
	if !h.Systemd() {
		return nil, nil
	}
	running, err := listProcesses(h)
	if err != nil {
		return nil, err
	}
	f := newFinder(q)
	users := map[string]map[int]string{} // the used file, by unit and process
	for unit, processes := range running {
		isAsked := isNamed(unit, q.Units)
		for _, p := range processes {
			if file := f.usedBy(p); file != "" || isAsked {
				if users[unit] == nil {
					users[unit] = map[int]string{}
				}
				users[unit][p.PID] = file
			}
		}
	}
	ids := slices.Sorted(maps.Keys(users))
	j := judge{rules{UpgradeSettings: q.Settings, host: h}, running, map[string]properties{}}
	if err := j.load(ctx, ids); err != nil || len(ids) == 0 {
		return nil, err
	}
	if j.overrides, err = readOverrides(h); err != nil {
		return nil, err
	}
	units, err := systemd.ShowActivity(ctx, h, ids)
	if err != nil {
		return nil, err
	}
	var all []Service
	for i, id := range ids {
		verdict, err := systemd.System.Judge(ctx, h, "restart", units[i])
		if err != nil {
			return nil, err
		}
		if s, needs := j.decide(ctx, verdict, id, users[id]); needs {
			s.Along = slices.DeleteFunc(s.Along, func(other string) bool { return users[other] != nil })
			s.IsModule = s.File != "" && slices.Contains(slices.Collect(maps.Values(f.modules)), s.File)
			all = append(all, s)
		}
	}
	return all, nil
}

// UsedFiles returns, for each running service, the given files that it uses or may have loaded as modules.
func UsedFiles(h *host.Host, files []string) (map[string][]string, error) {
	if !h.Systemd() {
		return nil, nil
	}
	running, err := listProcesses(h)
	all, f := map[string][]string{}, newFinder(Query{Files: files})
	for unit, processes := range running {
		var uses []use
		for _, p := range slices.DeleteFunc(processes, func(p process) bool { return p.isGuest }) {
			uses = append(uses, p.uses()...)
		}
		for _, u := range uses {
			if file := f.names[u.file]; file != "" {
				all[unit] = append(all[unit], file)
			}
		}
		for _, i := range interpreters {
			if i.runsIn(uses) {
				all[unit] = append(all[unit], i.modulesAmong(files)...)
			}
		}
	}
	return all, err
}

// Started returns the services that run, each with the start of its oldest process, in nanoseconds.
func Started(h *host.Host) (map[string]int64, error) {
	if !h.Systemd() {
		return nil, nil
	}
	running, err := listProcesses(h)
	delete(running, manager)
	all := map[string]int64{}
	for unit, processes := range running {
		all[unit] = slices.MinFunc(processes, func(a, b process) int { return int(a.started - b.started) }).started
	}
	return all, err
}

// All restarts the services that are not spared, systemd first. It returns the error of each one that did not come up again.
// It modifies services: it sets Spared if a configuration test fails, and Unit if another unit has replaced the old one.
func All(ctx context.Context, w *port.World, services []Service) (failed map[string]error, err error) {
	var ids []string
	for i := range services {
		s := &services[i]
		if s.IsManager() && s.Spared == "" {
			if err := systemd.Change(ctx, w, "daemon-reexec"); err != nil {
				return nil, fmt.Errorf("have systemd execute itself anew: %w", err)
			}
		} else if s.Spared == "" {
			if err := s.prepare(ctx, w); err != nil {
				return nil, err
			}
			if s.Spared == "" {
				ids = append(ids, s.Unit)
			}
		}
	}
	return Together(ctx, w, "try-restart", ids)
}

// prepare cancels the service's restart if its configuration test fails. If an upgrade has replaced its unit with
// another, prepare stops the old unit and sets Unit to the new name.
func (s *Service) prepare(ctx context.Context, w *port.World) error {
	next, err := successor(ctx, w.Host, s.Unit)
	if err == nil {
		err = systemd.CheckConfig(ctx, w, "restart", next)
	}
	if refused, is := errors.AsType[*systemd.RefusedError](err); is {
		s.Spared = fmt.Sprintf("it would not start again until you correct its configuration (%s: %s)", refused.Check, refused.Cause)
		if refused.IsUnanswered {
			s.Spared = fmt.Sprintf("its configuration test gave no answer (%s: %s)", refused.Check, refused.Cause)
		}
		s.NeedsNoReboot = true
		return nil
	}
	if err != nil || next == s.Unit {
		return err
	}
	old := s.Unit
	s.Unit = next
	return errors.Join(systemd.Stop(ctx, w, old), systemd.ForgetFailure(ctx, w, "active", old))
}

// successor returns the unit that replaces a template instance after an upgrade, or id if there is none. In Debian 13,
// postfix.service replaces postfix@-.service. The replacement is recognized by being "active (exited)", although its new
// unit file runs a daemon.
func successor(ctx context.Context, h *host.Host, id string) (string, error) {
	prefix, _, isInstance := strings.Cut(id, "@")
	if !isInstance {
		return id, nil
	}
	units, err := systemd.Show(ctx, h, []string{id, prefix + ".service"})
	if err != nil {
		return "", err
	}
	old, next := units[0], units[1]
	lacksItsProcess := next.Sub == "exited" && next.Type != "oneshot" && !next.RemainAfterExit
	if lacksItsProcess && len(old.PulledBy) == 0 {
		return next.ID, nil
	}
	return id, nil
}

// Together starts or restarts services with one command, so that systemd orders them. It returns the error of each one that does
// not run afterwards.
func Together(ctx context.Context, w *port.World, verb string, ids []string) (failed map[string]error, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	if err := systemd.ClearStartLimits(ctx, w, ids...); err != nil {
		return nil, err
	}
	cause := systemd.Change(ctx, w, append([]string{verb, "--"}, ids...)...)
	if cause == nil {
		return nil, nil
	}
	units, err := systemd.Show(ctx, w.Host, ids)
	failed = map[string]error{}
	for _, u := range units {
		if !u.Running() {
			failed[u.Name] = systemd.Explain(ctx, w, strings.TrimPrefix(verb, "try-"), u.Name, cause)
		}
	}
	return failed, err
}
