package backup

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golem/reconcilers/backup/hostunits"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/system/stopped"
)

// fakeUnits simulates systemd and docker.
type fakeUnits struct {
	rig        *rig
	isRunning  map[string]bool // has each unit of the host
	volumes    []compose.AnonymousVolume
	commands   map[string]string // by unit
	containers []hostunits.Container
	processes  []fakeProcess
}

func (u *fakeUnits) running() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(u.isRunning)), func(name string) bool { return !u.isRunning[name] })
}

func (u *fakeUnits) RunningOf(_ context.Context, name string) ([]string, error) {
	if !u.isRunning[name] {
		return nil, nil
	}
	return []string{name}, nil
}

func (u *fakeUnits) IsUnknown(_ context.Context, name string) bool {
	_, isKnown := u.isRunning[name]
	return !isKnown
}

func (u *fakeUnits) set(ctx context.Context, names []string, isRunning bool) error {
	return u.rig.call(ctx, func() error {
		for _, name := range names {
			u.isRunning[name] = isRunning
		}
		u.showProcesses()
		return nil
	})
}

func (u *fakeUnits) Stop(ctx context.Context, running []string) (killed []string, _ error) {
	return nil, u.set(ctx, running, false)
}

func (u *fakeUnits) RanSince(_ context.Context, names []string, _ time.Time) ([]string, error) {
	return slices.DeleteFunc(u.running(), func(name string) bool { return !slices.Contains(names, name) }), nil
}

func (u *fakeUnits) Start(ctx context.Context, stopped []string, _ ...string) error {
	return u.set(ctx, stopped, true)
}

func (u *fakeUnits) ImagesOf(context.Context, string) (projectImages, error) { return nil, nil }

func (u *fakeUnits) AnonymousVolumesOf(context.Context, string) ([]compose.AnonymousVolume, error) {
	return u.volumes, nil
}

func (u *fakeUnits) MainPID(context.Context, string) (string, error) { return "0", nil }

func (u *fakeUnits) ForgetFailure(context.Context, string) error { return nil }

func (u *fakeUnits) Describe(_ context.Context, unit string) (hostunits.Service, error) {
	return hostunits.Service{Command: u.commands[unit], CanStartAgain: u.isRunning[unit]}, nil
}

func (u *fakeUnits) Containers(_ context.Context, engine string) ([]hostunits.Container, error) {
	return slices.DeleteFunc(slices.Clone(u.containers), func(k hostunits.Container) bool { return k.Engine != engine || !u.isRunning[k.Line()] }), nil
}

func (u *fakeUnits) StopsWith(_ context.Context, k hostunits.Container) ([]string, error) {
	return []string{k.Line()}, nil
}

func (u *fakeUnits) StopServer(ctx context.Context, k hostunits.Container, _ int, _ syscall.Signal, _ time.Duration) ([]string, error) {
	return u.Stop(ctx, []string{k.Line()})
}

// A fakeProcess has a directory in /proc for as long as its unit or container runs.
type fakeProcess struct {
	pid            int
	name, dir      string
	owner, cgroups string
}

// startServer starts a program in a directory. Its owner is a service, the line of a container, or "".
func (u *fakeUnits) startServer(name, dir, owner string) (pid int) {
	p := fakeProcess{pid: 5_000_000 + len(u.processes), name: name, dir: dir, owner: owner, cgroups: "0::/system.slice/" + owner}
	u.rig.must(os.MkdirAll(u.rig.root+dir, 0o755))
	if u.processes = append(u.processes, p); owner != "" {
		u.isRunning[owner] = true
	}
	u.showProcesses()
	return p.pid
}

func (u *fakeUnits) showProcesses() {
	r := u.rig
	for _, p := range u.processes {
		dir := fmt.Sprint("/proc/", p.pid)
		if r.must(os.RemoveAll(r.root + dir)); p.owner != "" && !u.isRunning[p.owner] {
			continue
		}
		r.write(dir+"/comm", p.name+"\n")
		r.write(dir+"/stat", fmt.Sprintf("%d (%s) S 1%s\n", p.pid, p.name, strings.Repeat(" 0", 48)))
		r.write(dir+"/cgroup", p.cgroups+"\n")
		r.must(os.Symlink(r.root+p.dir, r.root+dir+"/cwd"))
		if !strings.HasPrefix(p.owner, stopped.ContainerPrefix) {
			r.must(os.Symlink(r.root, r.root+dir+"/root"))
		}
	}
}
