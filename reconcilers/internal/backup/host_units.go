package backup

import (
	"context"
	"errors"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/systemd"
	"golem/reconcilers/port"
)

const containerPrefix = "container:"

// hostUnits is the unitManager of a real host: systemd and docker.
type hostUnits struct{ world *port.World }

func (u hostUnits) runningOf(ctx context.Context, name string) ([]string, error) {
	if project, isProject := strings.CutPrefix(name, "compose:"); isProject {
		out, err := u.world.Host.Query(ctx, host.QueryTimeout, "docker", "ps", "--filter", "label=com.docker.compose.project="+project,
			"--filter", "label=com.docker.compose.oneoff=False", "--format", containerPrefix+"{{.ID}}")
		return linesOf(string(out.Stdout)), err
	}
	var running []string
	for queue := []string{systemd.FullName(name)}; len(queue) > 0; queue = queue[1:] {
		unit, err := systemd.Find(ctx, u.world, queue[0])
		if err != nil {
			return running, err
		}
		if slices.Contains(running, unit.ID) || (!unit.Running() && unit.Active != "activating") {
			continue
		}
		followers, err := systemd.StopsWith(ctx, u.world, unit)
		if err != nil {
			return running, err
		}
		running, queue = append(running, unit.ID), append(queue, followers...)
	}
	return running, nil
}

func (u hostUnits) isUnknown(ctx context.Context, name string) bool {
	unit, err := systemd.Find(ctx, u.world, systemd.FullName(name))
	return err == nil && !unit.Known() && !strings.HasPrefix(name, "compose:")
}

func (u hostUnits) stop(ctx context.Context, running []string) error {
	units, containers := splitUnits(running)
	// The restores of several datasets may each stop one unit, which would then reach systemd's limit on starts.
	resetErr := u.systemctl(ctx, []string{"reset-failed"}, units)
	return errors.Join(resetErr, u.systemctl(ctx, []string{"stop"}, units), u.docker(ctx, "stop", containers))
}

func (u hostUnits) start(ctx context.Context, stopped []string, options ...string) error {
	units, containers := splitUnits(stopped)
	slices.Reverse(containers) // the oldest first, as compose created them
	return errors.Join(u.docker(ctx, "start", containers), u.systemctl(ctx, append([]string{"start"}, options...), units))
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

func splitUnits(names []string) (units, containers []string) {
	for _, name := range names {
		if id, isContainer := strings.CutPrefix(name, containerPrefix); isContainer {
			containers = append(containers, id)
		} else {
			units = append(units, name)
		}
	}
	return units, containers
}

func (u hostUnits) systemctl(ctx context.Context, command, units []string) error {
	if len(units) == 0 {
		return nil
	}
	return systemd.Change(ctx, u.world, slices.Concat(command, []string{"--"}, units)...)
}

func (u hostUnits) docker(ctx context.Context, verb string, containers []string) error {
	if len(containers) == 0 {
		return nil
	}
	_, err := u.world.Host.Change(ctx, u.world.Timeout, append([]string{"docker", verb}, containers...)...)
	return err
}
