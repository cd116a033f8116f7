package backup

import (
	"context"
	"errors"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/systemd"
)

const containerPrefix = "container:"

// stopUnits stops those of some units that run, and first records them in a folder for startUnits.
// The name compose:PROJECT means the containers of that project.
func (p *program) stopUnits(ctx context.Context, record *folder, lines []string) error {
	var running []string
	var err error
	for name := range strings.FieldsSeq(strings.Join(lines, " ")) {
		found, findErr := p.runningOf(ctx, name)
		running, err = append(running, found...), errors.Join(err, findErr)
	}
	if len(running) == 0 {
		return err
	}
	if err := record.add(stoppedFile, running...); err != nil {
		return err
	}
	units, containers := splitUnits(running)
	// The restores of several datasets may each stop one unit, which would then reach systemd's limit on starts.
	resetErr := p.systemctl(ctx, []string{"reset-failed"}, units)
	return errors.Join(err, resetErr, p.systemctl(ctx, []string{"stop"}, units), p.docker(ctx, "stop", containers))
}

// runningOf returns the running units or containers that stop with a name, including the units that require it.
func (p *program) runningOf(ctx context.Context, name string) ([]string, error) {
	if project, isProject := strings.CutPrefix(name, "compose:"); isProject {
		out, err := p.host.Query(ctx, host.QueryTimeout, "docker", "ps", "--filter", "label=com.docker.compose.project="+project,
			"--filter", "label=com.docker.compose.oneoff=False", "--format", containerPrefix+"{{.ID}}")
		return linesOf(string(out.Stdout)), err
	}
	var running []string
	for queue := []string{systemd.FullName(name)}; len(queue) > 0; queue = queue[1:] {
		unit, err := systemd.Find(ctx, p.world, queue[0])
		if err != nil {
			return running, err
		}
		if slices.Contains(running, unit.ID) || (!unit.Running() && unit.Active != "activating") {
			continue
		}
		followers, err := systemd.StopsWith(ctx, p.world, unit)
		if err != nil {
			return running, err
		}
		running, queue = append(running, unit.ID), append(queue, followers...)
	}
	return running, nil
}

// warnOfUnknownUnits finds a mistyped name in stop. A unit may also be gone for good, so that is no fault.
func (p *program) warnOfUnknownUnits(ctx context.Context, lines []string) {
	for name := range strings.FieldsSeq(strings.Join(lines, " ")) {
		if unit, err := systemd.Find(ctx, p.world, systemd.FullName(name)); err == nil && !unit.Known() && !strings.HasPrefix(name, "compose:") {
			p.out.sayf("stop names %s, but this host has no such unit.", name)
		}
	}
}

// startUnits starts the units that stopUnits has recorded, even after an interrupt. It forgets a unit that does not start,
// which would otherwise fail all later backups.
func (p *program) startUnits(ctx context.Context, record *folder, options ...string) error {
	ctx = context.WithoutCancel(ctx)
	units, containers := splitUnits(record.lines(stoppedFile))
	slices.Reverse(containers) // the oldest first, as compose created them
	err := errors.Join(p.docker(ctx, "start", containers), p.systemctl(ctx, append([]string{"start"}, options...), units), record.remove(stoppedFile))
	if err != nil {
		return failf("A stopped program did not start again: %s.", causeOf(err))
	}
	return nil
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

func (p *program) systemctl(ctx context.Context, command, units []string) error {
	if len(units) == 0 {
		return nil
	}
	return systemd.Change(ctx, p.world, slices.Concat(command, []string{"--"}, units)...)
}

func (p *program) docker(ctx context.Context, verb string, containers []string) error {
	if len(containers) == 0 {
		return nil
	}
	_, err := p.host.Change(ctx, p.world.Timeout, append([]string{"docker", verb}, containers...)...)
	return err
}

// forgetFailedNight clears the failure of the timer's unit, which `golem status` would report even after a good backup by hand.
func (p *program) forgetFailedNight(ctx context.Context) error {
	const unit = "golem-restic.service"
	if !p.host.Systemd() {
		return nil
	}
	properties, err := systemd.Properties(ctx, p.host, unit, "ActiveState")
	if properties["ActiveState"] != "failed" {
		return err
	}
	return systemd.System.ResetFailed(ctx, p.world, unit)
}
