package checks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
)

// This file has golem's own check around an upgrade or a reboot: each enabled, lasting service that ran before runs, or its successor.

// A Service is an enabled service with a process that is meant to last. The journal stores it.
type Service struct {
	Unit    string   `json:"unit"`
	Aliases []string `json:"aliases,omitempty"`
	// MayGo reports that it must run only while it is enabled. A boot need not bring back a link in /run.
	MayGo bool `json:"may_go,omitempty"`
}

// A DownService is a service that ran, and does not run now.
type DownService struct {
	Unit string
	Err  error // says why, with the unit's log
}

const (
	startTime    = 5 * time.Minute // limits the wait for a service that is starting
	mostRestarts = 3               // a service may need a few attempts, until another one answers
)

// RunningServices lists the enabled, lasting services that run, except those that restart in a loop. A host without systemd has none.
func RunningServices(ctx context.Context, w *port.World) ([]Service, error) {
	if !w.Host.Systemd() {
		return nil, nil
	}
	units, err := servicesIn(ctx, w.Host, "running,reload")
	if err != nil {
		return nil, err
	}
	units = slices.DeleteFunc(units, func(u *systemd.Unit) bool { return !isLasting(u) })
	var restarted []string
	for _, u := range units {
		if u.Restarts > 0 {
			restarted = append(restarted, u.ID)
		}
	}
	unsteady, err := watchServices(ctx, w, restarted, 0)
	if err != nil {
		return nil, err
	}
	var all []Service
	for _, u := range units {
		if unsteady[u.ID] == "" {
			aliases := slices.DeleteFunc(u.Names, func(name string) bool { return name == u.ID })
			all = append(all, Service{Unit: u.ID, Aliases: aliases, MayGo: u.File == "enabled-runtime"})
		}
	}
	return all, nil
}

// DownServices returns those of some services that do not run, and have no successor that runs. It waits for the services
// that are starting, and watches all for w.UpTime.
func DownServices(ctx context.Context, w *port.World, before []Service) ([]DownService, error) {
	if len(before) == 0 {
		return nil, nil
	}
	defer w.Host.Waiting("until the services that ran before have stayed up")()
	var names []string
	for _, s := range before {
		names = append(names, s.Unit)
	}
	units, err := systemd.Show(ctx, w.Host, names)
	if err != nil {
		return nil, err
	}
	others, err := servicesIn(ctx, w.Host, "active,activating,reloading")
	if err != nil {
		return nil, err
	}
	others = slices.DeleteFunc(others, func(u *systemd.Unit) bool { return slices.Contains(names, u.ID) })
	var watched []string
	for i, s := range before {
		if next := successor(s, units[i], others); next != nil {
			watched = append(watched, next.ID)
		} else if !s.MayGo || isEnabled(units[i]) {
			watched = append(watched, s.Unit)
		}
	}
	slices.Sort(watched)
	watched = slices.Compact(watched)
	why, err := watchServices(ctx, w, watched, mostRestarts)
	if err != nil {
		return nil, err
	}
	var down []DownService
	for _, id := range watched {
		if why[id] != "" {
			down = append(down, DownService{id, systemd.Explain(ctx, w, "check", id, errors.New(why[id]))})
		}
	}
	return down, nil
}

// servicesIn returns the services that are in one of some states.
func servicesIn(ctx context.Context, h *host.Host, states string) ([]*systemd.Unit, error) {
	out, err := systemd.Query(ctx, h, "list-units", "--type=service", "--state="+states, "--plain", "--no-legend", "--full", "--no-pager")
	if err != nil {
		return nil, fmt.Errorf("list the services: %w", err)
	}
	var names []string
	for line := range strings.Lines(string(out.Stdout)) {
		if fields := strings.Fields(line); len(fields) > 0 {
			names = append(names, fields[0])
		}
	}
	return systemd.Show(ctx, h, names)
}

func isEnabled(u *systemd.Unit) bool { return u.File == "enabled" || u.File == "enabled-runtime" }

// isLasting reports whether a boot starts a service to keep it running. A getty ends with each login, and a service that is
// enabled only for its alias starts on demand.
func isLasting(u *systemd.Unit) bool {
	return isEnabled(u) && len(u.PulledBy) > 0 && !strings.Contains(u.ID, "getty")
}

// successor returns the new service that has taken the place of one that is gone or switched off; nil for none. It has one of
// the old names, conflicts with the old service, or differs only in its version, as php8.4-fpm does from php8.2-fpm.
func successor(old Service, now *systemd.Unit, others []*systemd.Unit) *systemd.Unit {
	isReplaced := !now.Running() && !isEnabled(now)
	if !isReplaced {
		return nil
	}
	for _, u := range others {
		hasOldName := slices.ContainsFunc(u.Names, func(name string) bool { return name == old.Unit || slices.Contains(old.Aliases, name) })
		if hasOldName || slices.Contains(u.Conflicts, old.Unit) || withoutVersion(u.ID) == withoutVersion(old.Unit) {
			return u
		}
	}
	return nil
}

func withoutVersion(unit string) string {
	return strings.Map(func(r rune) rune {
		if r == '.' || ('0' <= r && r <= '9') {
			return -1
		}
		return r
	}, unit)
}

// A serviceWatch is what the looks at one service have shown.
type serviceWatch struct {
	firstRestarts, restarts int
	upSince                 time.Duration // negative while it is not up
}

// watchServices looks at services until each has stayed up for w.UpTime, or is down for good. It says of each of those why.
// A service may be restarted allowed times meanwhile.
func watchServices(ctx context.Context, w *port.World, ids []string, allowed int) (down map[string]string, err error) {
	down = map[string]string{}
	watches := map[string]*serviceWatch{}
	for waited := time.Duration(0); ; waited += time.Second {
		units, err := systemd.Show(ctx, w.Host, ids)
		if err != nil {
			return nil, err
		}
		isSettled := true
		for _, u := range units {
			if down[u.Name] != "" {
				continue
			}
			if watches[u.Name] == nil {
				watches[u.Name] = &serviceWatch{firstRestarts: u.Restarts, restarts: u.Restarts, upSince: -1}
			}
			isUp, why := watches[u.Name].look(u, waited, w.UpTime, allowed)
			if why != "" {
				onDemand, err := waitsForItsSocket(ctx, w.Host, u)
				if err != nil {
					return nil, err
				}
				if isUp = onDemand; !onDemand {
					down[u.Name] = why
				}
			}
			isSettled = isSettled && (isUp || down[u.Name] != "")
		}
		if isSettled {
			return down, nil
		}
		if err := w.Host.Wait(ctx, time.Second); err != nil {
			return nil, err
		}
	}
}

// look takes in a service's state. It reports whether the service has stayed up, or why it is down for good; neither if that is open.
func (s *serviceWatch) look(u *systemd.Unit, waited, upTime time.Duration, allowed int) (isUp bool, why string) {
	if !u.Running() || u.Restarts != s.restarts {
		s.upSince, s.restarts = -1, u.Restarts
	}
	isStarting := u.Changing() || u.Job != ""
	switch {
	case u.Restarts > s.firstRestarts+allowed || (u.Loops() && allowed == 0):
		return false, systemd.WhyDown(u, s.firstRestarts)
	case u.Running():
		if s.upSince < 0 {
			s.upSince = waited
		}
		return waited-s.upSince >= upTime, ""
	case isStarting && waited < startTime:
		return false, ""
	case !u.Known():
		return false, "it ran before, and is gone"
	case u.Active == "inactive" && !u.Unmet:
		return false, "it ran before, and does not run now"
	}
	return false, systemd.WhyDown(u, u.Restarts)
}

// waitsForItsSocket reports whether a service has ended without a failure, and a socket that listens will start it again.
func waitsForItsSocket(ctx context.Context, h *host.Host, u *systemd.Unit) (bool, error) {
	if u.Active != "inactive" || u.Unmet {
		return false, nil
	}
	triggers, err := systemd.Show(ctx, h, u.TriggeredBy)
	return slices.ContainsFunc(triggers, func(t *systemd.Unit) bool { return t.Suffix() == "socket" && t.Running() }), err
}
