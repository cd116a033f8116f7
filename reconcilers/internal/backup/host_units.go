package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/stopped"
	"golem/reconcilers/internal/kinds/compose"
	"golem/reconcilers/internal/system/systemd"
	"golem/reconcilers/port"
	"golem/state"
)

const (
	projectPrefix = "compose:"
	dockerUnit    = "docker.service"
)

// hostUnits is the unitManager of a real host: systemd, and the kind compose.
type hostUnits struct {
	world *port.World
	// projects returns a World with the journal's records, which have the order of each project's services.
	projects func() *port.World
	// user, if set, is the systemd of a user. Only runningOf, isUnknown, stop and start can use one.
	user *systemd.Manager
}

func (u hostUnits) manager() *systemd.Manager { return cmp.Or(u.user, systemd.System) }

// activityOf returns the present state of some units.
func (u hostUnits) activityOf(ctx context.Context, names []string) ([]*systemd.Unit, error) {
	if u.user == nil {
		return systemd.ShowActivity(ctx, u.world.Host, names)
	}
	systemd.Invalidate(u.world)
	found, err := u.user.FindAll(ctx, u.world, names...)
	return slices.Collect(maps.Values(found)), err
}

// followersOf returns the units that stop with a unit.
func (u hostUnits) followersOf(ctx context.Context, unit *systemd.Unit) ([]string, error) {
	if u.user != nil {
		return unit.RequiredBy, nil
	}
	return systemd.StopsWith(ctx, u.world, unit)
}

func newHostUnits(world *port.World, journal string) hostUnits {
	stopped.Ignore(world.Host)
	return hostUnits{world: world, projects: sync.OnceValue(func() *port.World {
		if reader, err := state.Read(journal, state.Options{}); err == nil { // without the journal, compose knows the order
			defer reader.Close()
			if snap, err := reader.Snapshot(); err == nil {
				world.SetRecords(snap.Records)
			}
		}
		return world
	})}
}

func (u hostUnits) runningOf(ctx context.Context, name string) (running []string, _ error) {
	if project, isProject := strings.CutPrefix(name, projectPrefix); isProject {
		ids, err := compose.RunningContainers(ctx, u.projects(), project)
		for _, id := range ids {
			running = append(running, stopped.ContainerPrefix+id)
		}
		return running, err
	}
	systemd.Invalidate(u.world)
	seen := []string{host.ServiceOf("/proc/self/cgroup")} // a service may make a backup before it starts
	for queue := []string{systemd.FullName(name)}; len(queue) > 0; queue = queue[1:] {
		unit, err := u.manager().Find(ctx, u.world, queue[0])
		if err != nil {
			return running, err
		}
		if slices.Contains(seen, unit.ID) {
			continue
		}
		isNamed := len(seen) == 1
		seen = append(seen, unit.ID)
		queue = append(queue, unit.TriggeredBy...) // a socket, timer or path would start even an idle service
		if !unit.Running() && unit.Active != "activating" {
			if isNamed { // a cluster of PostgreSQL may run without postgresql.service
				queue = append(queue, unit.Parts...)
			}
			continue
		}
		followers, err := u.followersOf(ctx, unit)
		if err != nil {
			return running, err
		}
		running, queue = append(running, unit.ID), append(queue, followers...)
	}
	return running, nil
}

func (u hostUnits) isUnknown(ctx context.Context, name string) bool {
	if strings.HasPrefix(name, projectPrefix) {
		return false
	}
	unit, err := u.manager().Find(ctx, u.world, systemd.FullName(name))
	return err == nil && !unit.Known()
}

func (u hostUnits) stop(ctx context.Context, running []string) (killed []string, err error) {
	units, containers := stopped.List(running).Split()
	stopContainers := func() {
		if len(containers) > 0 {
			names, stopErr := compose.StopContainers(context.WithoutCancel(ctx), u.projects(), containers)
			killed, err, containers = append(killed, names...), errors.Join(err, stopErr), nil
		}
	}
	if slices.Contains(units, dockerUnit) {
		stopContainers()
	}
	names, stopErr := u.stopUnits(ctx, units)
	killed, err = append(killed, names...), errors.Join(err, stopErr)
	stopContainers()
	return killed, err
}

// stopUnits stops the sockets, timers and paths first, so that none starts a service again.
func (u hostUnits) stopUnits(ctx context.Context, units []string) (killed []string, _ error) {
	triggers, others := splitTriggers(units)
	// The restores of several datasets may each stop one unit, which would then reach systemd's limit on starts.
	err := errors.Join(u.systemctl(ctx, units, "reset-failed"), u.systemctl(ctx, triggers, "stop"), u.systemctl(ctx, others, "stop"))
	now, showErr := u.activityOf(context.WithoutCancel(ctx), others)
	for _, unit := range now {
		if unit.Result == "timeout" {
			killed = append(killed, unit.ID)
		}
	}
	return killed, errors.Join(err, showErr)
}

func (u hostUnits) start(ctx context.Context, names []string, options ...string) (err error) {
	units, containers := stopped.List(names).Split()
	patience := u.world.Timeout
	if slices.Contains(options, "--no-block") {
		patience = 15 * time.Second // systemd ends an ExecStopPost after 90 seconds
	}
	if slices.Contains(units, dockerUnit) {
		err, units = u.startUnits(ctx, units, options), nil
	}
	if len(containers) > 0 {
		err = errors.Join(err, compose.StartContainers(ctx, u.projects(), containers, patience))
	}
	return errors.Join(err, u.startUnits(ctx, units, options))
}

// startUnits starts the sockets before their services, and the timers and paths last.
func (u hostUnits) startUnits(ctx context.Context, units, options []string) error {
	start := append([]string{"start"}, options...)
	triggers, others := splitTriggers(units)
	sockets := slices.DeleteFunc(slices.Clone(triggers), func(id string) bool { return systemd.Suffix(id) != "socket" })
	early, err := u.servicesBlocking(ctx, sockets)
	return errors.Join(err, u.systemctl(ctx, early, "stop"), u.systemctl(ctx, sockets, start...), u.systemctl(ctx, slices.Concat(early, others, triggers), start...))
}

// servicesBlocking returns the services that somebody has started without their socket. systemd refuses to start that socket.
func (u hostUnits) servicesBlocking(ctx context.Context, sockets []string) (services []string, _ error) {
	now, err := u.activityOf(ctx, sockets)
	for _, socket := range now {
		if !socket.Running() {
			services = append(services, socket.Triggers...)
		}
	}
	if err != nil || len(services) == 0 {
		return nil, err
	}
	systemd.Invalidate(u.world)
	return u.manager().RunningOf(ctx, u.world, services)
}

func (u hostUnits) ranSince(ctx context.Context, names []string, since time.Time) (ran []string, err error) {
	for _, name := range names {
		var found []string
		var findErr error
		switch project, isProject := strings.CutPrefix(name, projectPrefix); {
		case strings.HasPrefix(name, stopped.ContainerPrefix): // its project is among the names
		case isProject && slices.Contains(names, dockerUnit): // no container can run, and docker cannot answer
		case isProject:
			found, findErr = compose.StartedSince(ctx, u.projects(), project, since)
		default:
			found, findErr = u.unitRanSince(ctx, systemd.FullName(name), since)
		}
		ran, err = append(ran, found...), errors.Join(err, findErr)
	}
	return slices.Compact(slices.Sorted(slices.Values(ran))), err
}

// unitRanSince returns the unit's id if it has started since a time, and otherwise nothing.
func (u hostUnits) unitRanSince(ctx context.Context, name string, since time.Time) ([]string, error) {
	const started = "InactiveExitTimestampMonotonic"
	unit, err := systemd.Properties(ctx, u.world.Host, name, "Id", "ActiveState", started)
	var now unix.Timespec
	if err := errors.Join(err, unix.ClockGettime(unix.CLOCK_MONOTONIC, &now)); err != nil || unit["Id"] == host.ServiceOf("/proc/self/cgroup") {
		return nil, err
	}
	micros, _ := strconv.ParseInt(unit[started], 10, 64) // 0 for never
	hasRun := systemd.IsUp(unit["ActiveState"]) || time.Duration(now.Nano()-micros*1000) < time.Since(since)
	if micros == 0 { // systemd forgets a stopped unit that is not enabled, but its log does not
		entries, err := systemd.ReadJournal(ctx, u.world.Host, host.QueryTimeout, systemd.Since(since), "_PID=1", "JOB_TYPE=start", "UNIT="+unit["Id"])
		if err != nil {
			return nil, err
		}
		hasRun = slices.ContainsFunc(entries, func(e systemd.LogEntry) bool { return e.Time.After(since) })
	}
	if !hasRun {
		return nil, nil
	}
	return []string{unit["Id"]}, nil
}

func (u hostUnits) imagesOf(ctx context.Context, project string) (projectImages, error) {
	return compose.ImagesOf(ctx, u.projects(), project)
}

func (u hostUnits) mainPID(ctx context.Context, unit string) (string, error) {
	properties, err := systemd.Properties(ctx, u.world.Host, unit, "MainPID")
	return properties["MainPID"], err
}

func (u hostUnits) forgetFailure(ctx context.Context, unit string) error {
	if !u.world.Host.Systemd() {
		return nil
	}
	properties, err := systemd.Properties(ctx, u.world.Host, unit, "ActiveState")
	if properties["ActiveState"] != "failed" {
		return err
	}
	return systemd.System.ResetFailed(ctx, u.world, unit)
}

func splitTriggers(units []string) (triggers, others []string) {
	for _, id := range units {
		if slices.Contains([]string{"socket", "timer", "path"}, systemd.Suffix(id)) {
			triggers = append(triggers, id)
		} else {
			others = append(others, id)
		}
	}
	return triggers, others
}

func (u hostUnits) systemctl(ctx context.Context, units []string, command ...string) error {
	if len(units) == 0 {
		return nil
	}
	return u.manager().Change(ctx, u.world, slices.Concat(command, []string{"--"}, units)...)
}
