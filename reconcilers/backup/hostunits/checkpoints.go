package hostunits

import (
	"context"
	"errors"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/system/systemd"
)

// A held unit starts only while permitFile exists. That file is in memory, so a reboot takes the permit away.
const (
	permitFile = "/run/golem-data-in-place"
	holdName   = "golem-moving-data.conf"
	holdText   = "# golem is moving this unit's data. golem recover finishes that, and removes this file.\n[Unit]\nConditionPathExists=" + permitFile + "\n"
)

// Checkpoints implements checkpoint.Services. It stops and starts units and projects as a backup does.
type Checkpoints struct{ World *port.World }

func (s Checkpoints) units() Manager {
	return Manager{world: s.World, projects: func() *port.World { return s.World }}
}

// Running implements checkpoint.Services.
func (s Checkpoints) Running(ctx context.Context, names []string) ([]string, error) {
	running, err := FindRunning(ctx, s.units().RunningOf, systemsOf(names))
	ofUsers, usersErr := s.forEachUser(ctx, names, func(u Manager, units []string) ([]string, error) {
		return FindRunning(ctx, u.RunningOf, units)
	})
	return append(running, ofUsers...), errors.Join(err, usersErr)
}

// Stop implements checkpoint.Services. The users' units stop first, since no unit of the system can need one.
func (s Checkpoints) Stop(ctx context.Context, running []string) error {
	defer s.World.Forget()
	ofUsers, usersErr := s.forEachUser(ctx, running, func(u Manager, units []string) ([]string, error) { return u.Stop(ctx, units) })
	killed, err := s.units().Stop(ctx, systemsOf(running))
	if err != nil || usersErr != nil || len(killed)+len(ofUsers) == 0 {
		return errors.Join(usersErr, err)
	}
	var sentences checkpoint.KilledError
	for _, name := range slices.Concat(ofUsers, killed) {
		sentences = append(sentences, DescribeKill(name, running))
	}
	return sentences
}

// Start implements checkpoint.Services.
func (s Checkpoints) Start(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	defer s.World.Forget()
	systemd.Invalidate(s.World)
	startKnown := func(u Manager, names []string) ([]string, error) {
		return nil, u.Start(ctx, slices.DeleteFunc(names, func(name string) bool {
			return !strings.HasPrefix(name, stopped.ContainerPrefix) && u.IsUnknown(ctx, name)
		}))
	}
	_, err := startKnown(s.units(), systemsOf(names))
	_, usersErr := s.forEachUser(ctx, names, startKnown)
	return errors.Join(err, usersErr)
}

// Holds implements checkpoint.Services. A hold is the name of a unit, or a line of compose.Holds.
func (s Checkpoints) Holds(ctx context.Context, names, wereRunning []string) (holds []string, _ error) {
	units, _ := stopped.List(wereRunning).Split()
	for _, name := range names {
		project, isProject := strings.CutPrefix(name, checkpoint.ProjectPrefix)
		if !isProject {
			units = append(units, name)
			continue
		}
		containers, unit, err := compose.Holds(ctx, s.World, project)
		if err != nil {
			return nil, err
		}
		for _, one := range containers {
			holds = append(holds, stopped.ContainerPrefix+one)
		}
		units = append(units, unit)
	}
	for _, unit := range slices.Compact(slices.Sorted(slices.Values(units))) {
		_, user := checkpoint.CutUser(unit) // a user's systemd may not run, and so cannot be asked
		if s.World.Host.Systemd() && (user != "" || !s.units().IsUnknown(ctx, unit)) {
			holds = append(holds, unit)
		}
	}
	return holds, nil
}

// holdOf returns the drop-in that holds a unit.
func holdOf(name string) string {
	unit, user := checkpoint.CutUser(name)
	if user != "" {
		return path.Join(sharedUserUnitDir, unit+".d", holdName)
	}
	return path.Join(systemd.Dir, unit+".d", holdName)
}

func (s Checkpoints) real(file string) string { return path.Join(s.World.Host.Root, file) }

// Hold implements checkpoint.Services.
func (s Checkpoints) Hold(ctx context.Context, holds []string) error {
	units, containers := stopped.List(holds).Split()
	if err := os.RemoveAll(s.real(permitFile)); err != nil {
		return err
	}
	for _, unit := range units {
		dir := s.real(path.Dir(holdOf(unit)))
		if err := errors.Join(makeOpenDir(dir), host.SyncDir(path.Dir(dir))); err != nil {
			return err
		}
		if err := systemd.WriteFile(s.World.Host, holdOf(unit), holdText); err != nil {
			return err
		}
	}
	return errors.Join(s.reload(ctx, units), compose.Hold(ctx, s.World, containers), s.World.Host.Sync())
}

// makeOpenDir creates a missing directory that all can read, whatever golem's umask is. A user's systemd must enter it.
func makeOpenDir(dir string) error {
	if _, err := os.Lstat(dir); err == nil {
		return nil
	}
	return errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o755))
}

// Permit implements checkpoint.Services.
func (s Checkpoints) Permit(holds []string) error {
	if units, _ := stopped.List(holds).Split(); len(units) == 0 {
		return nil
	}
	return os.WriteFile(s.real(permitFile), nil, 0o600)
}

// Release implements checkpoint.Services.
func (s Checkpoints) Release(ctx context.Context, holds []string) error {
	if len(holds) == 0 {
		return nil
	}
	units, containers := stopped.List(holds).Split()
	for _, unit := range units {
		if err := systemd.RemoveFile(s.World.Host, holdOf(unit)); err != nil && !host.NoDir(err) {
			return err
		}
		err := os.Remove(s.real(path.Dir(holdOf(unit))))
		if hasOtherFiles := errors.Is(err, unix.ENOTEMPTY); err != nil && !hasOtherFiles && !host.NoDir(err) {
			return err
		}
	}
	if err := errors.Join(s.reload(ctx, units), compose.Release(ctx, s.World, containers), s.World.Host.Sync()); err != nil {
		return err
	}
	return os.RemoveAll(s.real(permitFile))
}

func (s Checkpoints) reload(ctx context.Context, units []string) error {
	if len(units) == 0 {
		return nil
	}
	defer s.World.Forget()
	_, err := s.forEachUser(ctx, units, func(u Manager, _ []string) ([]string, error) {
		return nil, u.user.Change(ctx, s.World, "daemon-reload")
	})
	if len(systemsOf(units)) == 0 {
		return err
	}
	return errors.Join(err, systemd.Change(ctx, s.World, "daemon-reload"))
}
