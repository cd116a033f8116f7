// Package hostunits stops units and compose projects for a while, and starts them again. Backups, restores and checkpoints use it.
package hostunits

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

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

const dockerUnit = "docker.service"

// A Manager stops and starts units through systemd, and containers through the kind compose.
type Manager struct {
	world *port.World
	// projects returns a World with the journal's records, which have the order of each project's services.
	projects func() *port.World
	// user, if set, is the systemd of a user. Only RunningOf, IsUnknown, Stop and Start can use one.
	user *systemd.Manager
}

func (u Manager) systemd() *systemd.Manager { return cmp.Or(u.user, systemd.System) }

// activityOf returns the present state of some units.
func (u Manager) activityOf(ctx context.Context, names []string) ([]*systemd.Unit, error) {
	if u.user == nil {
		return systemd.ShowActivity(ctx, u.world.Host, names)
	}
	systemd.Invalidate(u.world)
	found, err := u.user.FindAll(ctx, u.world, names...)
	return slices.Collect(maps.Values(found)), err
}

// followersOf returns the units that stop with a unit.
func (u Manager) followersOf(ctx context.Context, unit *systemd.Unit) ([]string, error) {
	if u.user != nil {
		return unit.RequiredBy, nil
	}
	return systemd.StopsWith(ctx, u.world, unit)
}

// ForBackup returns the Manager of `golem restic`, which reads the journal only once it meets a project.
func ForBackup(world *port.World, journal string) Manager {
	stopped.Ignore(world.Host)
	return Manager{world: world, projects: sync.OnceValue(func() *port.World {
		if reader, err := state.Read(journal, state.Options{}); err == nil { // without the journal, compose knows the order
			defer reader.Close()
			if snap, err := reader.Snapshot(); err == nil {
				world.SetRecords(snap.Records)
			}
		}
		return world
	})}
}

// RunningOf returns the running units or containers that stop with a name. That includes the units that require it, and
// their sockets, timers and paths. The name compose:PROJECT means the containers of that project.
//
// It leaves out the service that golem runs in, which may make a backup before it starts. It fails if another unit forbids
// its stop, or would take golem down with it: a stop for a while cannot be queued.
func (u Manager) RunningOf(ctx context.Context, name string) (running []string, _ error) {
	if project, isProject := strings.CutPrefix(name, checkpoint.ProjectPrefix); isProject {
		ids, err := compose.RunningContainers(ctx, u.projects(), project)
		for _, id := range ids {
			running = append(running, stopped.ContainerPrefix+id)
		}
		return running, err
	}
	systemd.Invalidate(u.world)
	var seen, following []string
	for queue := []string{systemd.FullName(name)}; len(queue) > 0; queue = queue[1:] {
		unit, err := u.systemd().Find(ctx, u.world, queue[0])
		if err != nil {
			return running, err
		}
		if slices.Contains(seen, unit.ID) {
			continue
		}
		isNamed := len(seen) == 0
		seen = append(seen, unit.ID)
		verdict, err := u.systemd().Judge(ctx, u.world.Host, "stop", unit)
		if err != nil {
			return running, err
		}
		if verdict.Kills == verdict.Unit {
			continue
		}
		queue = append(queue, unit.TriggeredBy...) // a socket, timer or path would start even an idle service
		if !unit.Running() && unit.Active != "activating" {
			if isNamed { // a cluster of PostgreSQL may run without postgresql.service
				queue = append(queue, unit.Parts...)
			}
			continue
		}
		if !verdict.Allows() && !slices.Contains(following, unit.ID) { // systemd stops a follower, whatever its file says
			return nil, &port.UnavailableError{Err: verdict.Err()}
		}
		followers, err := u.followersOf(ctx, unit)
		if err != nil {
			return running, err
		}
		running, queue, following = append(running, unit.ID), append(queue, followers...), append(following, followers...)
	}
	return running, nil
}

// FindRunning returns the results of runningOf for some lines of names, each result once. After an error, the list is usable
// but incomplete.
func FindRunning(ctx context.Context, runningOf func(context.Context, string) ([]string, error), lines []string) (running []string, err error) {
	for name := range strings.FieldsSeq(strings.Join(lines, " ")) {
		found, findErr := runningOf(ctx, name)
		found = slices.DeleteFunc(found, func(unit string) bool { return slices.Contains(running, unit) })
		running, err = append(running, found...), errors.Join(err, findErr)
	}
	return running, err
}

// IsUnknown reports whether the host surely has no unit of a name.
func (u Manager) IsUnknown(ctx context.Context, name string) bool {
	if strings.HasPrefix(name, checkpoint.ProjectPrefix) {
		return false
	}
	unit, err := u.systemd().Find(ctx, u.world, systemd.FullName(name))
	return err == nil && !unit.Known()
}

// Stop stops the results of RunningOf, and returns the ones that it had to kill.
func (u Manager) Stop(ctx context.Context, running []string) (killed []string, err error) {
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

// DescribeKill returns the sentences on a unit or container that had to be killed. Only a unit has its name in running.
func DescribeKill(name string, running []string) string {
	setting := "stop_grace_period"
	if slices.Contains(running, name) {
		setting = "TimeoutStopSec"
	}
	return name + " did not stop in time, and was killed. Its files are as after a crash. Give it a longer " + setting + "."
}

// stopUnits stops the sockets, timers and paths first, so that none starts a service again.
func (u Manager) stopUnits(ctx context.Context, units []string) (killed []string, _ error) {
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

// Start starts the results of RunningOf. The options are those of systemctl.
func (u Manager) Start(ctx context.Context, names []string, options ...string) (err error) {
	units, containers := stopped.List(names).Split()
	patience := u.world.Timeout
	if slices.Contains(options, "--no-block") {
		patience = 15 * time.Second // systemd ends an ExecStopPost after 90 seconds
	}
	if slices.Contains(units, dockerUnit) {
		err, units = u.startUnits(ctx, units, options), nil
	}
	containers, aloneErr := u.startAlone(ctx, containers)
	if err = errors.Join(err, aloneErr); len(containers) > 0 {
		err = errors.Join(err, compose.StartContainers(ctx, u.projects(), containers, patience))
	}
	return errors.Join(err, u.startUnits(ctx, units, options))
}

// startUnits starts the sockets before their services, and the timers and paths last.
func (u Manager) startUnits(ctx context.Context, units, options []string) error {
	start := append([]string{"start"}, options...)
	triggers, others := splitTriggers(units)
	sockets := slices.DeleteFunc(slices.Clone(triggers), func(id string) bool { return systemd.Suffix(id) != "socket" })
	early, err := u.servicesBlocking(ctx, sockets)
	return errors.Join(err, u.systemctl(ctx, early, "stop"), u.systemctl(ctx, sockets, start...), u.systemctl(ctx, slices.Concat(early, others, triggers), start...))
}

// servicesBlocking returns the services that somebody has started without their socket. systemd refuses to start that socket.
func (u Manager) servicesBlocking(ctx context.Context, sockets []string) (services []string, _ error) {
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
	return u.systemd().RunningOf(ctx, u.world, services)
}

// RanSince takes names and results of RunningOf, and returns the units and containers that have run since a time.
func (u Manager) RanSince(ctx context.Context, names []string, since time.Time) (ran []string, err error) {
	for _, name := range names {
		var found []string
		var findErr error
		switch project, isProject := strings.CutPrefix(name, checkpoint.ProjectPrefix); {
		case strings.HasPrefix(name, stopped.ContainerPrefix): // its project is among the names, or the backup watches its server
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
func (u Manager) unitRanSince(ctx context.Context, name string, since time.Time) ([]string, error) {
	const started = "InactiveExitTimestampMonotonic"
	unit, err := systemd.Properties(ctx, u.world.Host, name, "Id", "ActiveState", started)
	if err != nil || unit["Id"] == systemd.System.OwnService(u.world.Host) {
		return nil, err
	}
	micros, _ := strconv.ParseInt(unit[started], 10, 64) // 0 for never
	hasRun := systemd.IsUp(unit["ActiveState"]) || host.MonotonicNow()-time.Duration(micros)*time.Microsecond < time.Since(since)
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

// ImagesOf returns the image of each service of a compose project.
func (u Manager) ImagesOf(ctx context.Context, project string) (map[string]compose.ServiceImage, error) {
	return compose.ImagesOf(ctx, u.projects(), project)
}

// AnonymousVolumesOf returns the anonymous volumes of a compose project.
func (u Manager) AnonymousVolumesOf(ctx context.Context, project string) ([]compose.AnonymousVolume, error) {
	return compose.AnonymousVolumesOf(ctx, u.projects(), project)
}

// MainPID returns the id of a unit's main process, as systemd prints it.
func (u Manager) MainPID(ctx context.Context, unit string) (string, error) {
	properties, err := systemd.Properties(ctx, u.world.Host, unit, "MainPID")
	return properties["MainPID"], err
}

// ForgetFailure resets a unit, if it has failed.
func (u Manager) ForgetFailure(ctx context.Context, unit string) error {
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

func (u Manager) systemctl(ctx context.Context, units []string, command ...string) error {
	if len(units) == 0 {
		return nil
	}
	return u.systemd().Change(ctx, u.world, slices.Concat(command, []string{"--"}, units)...)
}
