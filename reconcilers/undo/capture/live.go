package capture

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/host/selinux"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A Baseline is a snapshot of the host, taken before a command runs without a sandbox. A later comparison reveals changes
// that systemd made at the command's request, which tracing the command cannot see. It is journaled before the command
// starts, so that recovery after a crash can use it.
type Baseline struct {
	// Links are the links that enable and mask units, and their directories.
	Links []replace.PathNode `json:"links"`
	// Running maps each running unit to its invocation ID.
	Running map[string]string `json:"running"`
	// Changed maps each running, reloadable service to the time of its last state change. A reload updates that time.
	Changed map[string]string `json:"changed,omitempty"`
	// Helpers has the files that daemons like timedated and hostnamed write. If it is nil, an older release of golem took the
	// snapshot, and also left out systemd's internal units.
	Helpers []HelperFile `json:"helpers,omitempty"`
	Kernel  Kernel       `json:"kernel,omitempty"`
	// StateDirs lists the entries of the directories in which systemd creates a service's state, log and cache directories.
	StateDirs []host.Bytes `json:"state_dirs"`
	// Packages has the version of each installed package.
	Packages map[string]string `json:"packages"`

	reloadable map[int]string // the reloadable services, by main PID
}

const enabledDir = "/etc/systemd/system"

// stateParents are where systemd makes the directories of a service.
var stateParents = []string{"/var/lib", "/var/lib/private", "/var/log", "/var/cache"}

// TakeBaseline takes a snapshot of the host's units, packages and kernel state, for comparison after a live command.
func TakeBaseline(ctx context.Context, h *host.Host) (*Baseline, error) {
	b := &Baseline{Running: map[string]string{}, Changed: map[string]string{}, reloadable: map[int]string{}}
	units, err := askUnits(ctx, h)
	if err != nil {
		return nil, err
	}
	for id, u := range units.Units {
		if !units.runs(id) || u["Transient"] == "yes" {
			continue
		}
		b.Running[id] = u["InvocationID"]
		if systemd.Suffix(id) == "service" && u["CanReload"] == "yes" {
			b.Changed[id] = u[stateChanged]
			if pid, err := strconv.Atoi(u["MainPID"]); err == nil {
				b.reloadable[pid] = id
			}
		}
	}
	if b.Helpers, err = helperFiles(h); err != nil {
		return nil, err
	}
	if b.Kernel, err = readKernel(ctx, h); err != nil {
		return nil, err
	}
	if b.Links, err = unitLinks(h); err != nil {
		return nil, err
	}
	for _, dir := range stateParents {
		names, err := h.ReadDir(dir)
		if err != nil && !host.NoDir(err) {
			return nil, err
		}
		for _, name := range names {
			b.StateDirs = append(b.StateDirs, host.Bytes(path.Join(dir, name)))
		}
	}
	packages, err := dpkg.ReadInventory(h)
	b.Packages = packages.Versions()
	return b, err
}

// unitLinks returns the symbolic links in /etc/systemd/system, and its directories like *.wants with their links.
func unitLinks(h *host.Host) (all []replace.PathNode, err error) {
	dirs := h.NewDirs()
	defer dirs.Close()
	err = host.Walk(dirs, enabledDir, func(at string, n host.Node) error {
		wants := n.Type == host.Dir && path.Dir(at) == enabledDir && systemd.IsWantDir(at)
		switch {
		case at == enabledDir:
			return nil
		case !wants && n.Type != host.Link:
			return fs.SkipDir
		}
		n, err := changeset.Look(h, dirs, at)
		all = append(all, replace.PathNode{Path: at, Node: n})
		return err
	})
	return all, err
}

// CanWatch returns an error if this host does not let golem trace a command's system calls to record its changes.
func CanWatch(h *host.Host) error { return watch.Probe(h) }

// RunLive runs a command on the real host, and writes its changes to a log. It returns the processes that the command
// left running.
func RunLive(ctx context.Context, h *host.Host, c host.Command, log string) (left []string, said host.Output, err error) {
	streams := &liveStreams{h: h}
	c.Cage = streams
	o := watch.Options{Skip: (pathclass.Scrap | pathclass.NotLive).Paths(), SkipSuffixes: []string{".dpkg-new", ".dpkg-tmp"}}
	result, err := watch.Run(ctx, h, c, log, o)
	if failed, ok := errors.AsType[*host.CommandError](err); ok && SessionOf(h).Output != nil {
		withExitStatus(failed, streams.said.String())
	}
	return result.Left, result.Output, err
}

// liveStreams connects a command on the real host to the user's terminal, or input and output. It implements host.Cage.
type liveStreams struct {
	h    *host.Host
	said tail
}

// Enter gives the command the terminal until it has ended, as a shell would.
func (l *liveStreams) Enter(cmd *exec.Cmd) (leave func(), err error) {
	tty, s := l.h.Terminal, SessionOf(l.h)
	if tty == nil {
		s.connect(cmd, &l.said)
		return func() {}, nil
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = cmp.Or(s.Input, tty), tty, tty
	cmd.SysProcAttr.Foreground, cmd.SysProcAttr.Ctty = true, int(tty.Fd())
	return func() {
		signal.Ignore(syscall.SIGTTOU) // golem is in the background until this is done
		defer signal.Reset(syscall.SIGTTOU)
		_ = unix.IoctlSetPointerInt(int(tty.Fd()), unix.TIOCSPGRP, unix.Getpgrp()) // it fails if the terminal has hung up
	}, nil
}

// ReadLive returns the changes of a command that RunLive ran, from its log and the host's current state. The files' old
// contents are readable until the log is removed. Only the Outcome's exported fields are set.
func ReadLive(ctx context.Context, h *host.Host, log string, before *Baseline) (*Outcome, error) {
	recorded, err := watch.Finish(h, log)
	if err != nil {
		return nil, err
	}
	now, err := TakeBaseline(ctx, h)
	if err != nil {
		return nil, err
	}
	if before.Helpers == nil { // an older release took the snapshot, and omitted systemd's own files and units
		now.Helpers, now.Kernel = nil, nil
		maps.DeleteFunc(now.Running, func(id, _ string) bool { return strings.HasPrefix(id, "systemd-") })
	}
	out := &Outcome{Gaps: recorded.Gaps, Actions: now.units().since(before.units()), Versions: dpkg.VersionChanges(before.Packages, now.Packages)}
	out.Kernel = before.Kernel.changedIn(now.Kernel)
	out.Kernel.addParameters(recorded.Parameters)
	out.addSignals(recorded.Signalled, before, now)
	for _, c := range netChanges(h, recorded.Changes) {
		switch at := string(c.Path); {
		case isIgnoredChange(at, c.Before, c.After, len(out.Versions) > 0):
			out.Libraries = out.Libraries || pathclass.LibraryCache.Has(at)
		case c.Before.Type == host.Special || c.After.Type == host.Special:
			if c.Before.Type != host.Absent {
				out.Gaps = append(out.Gaps, host.Quoted(at)+" was or became a device, a socket or a pipe")
			}
		default:
			c.Temp, c.InPlace = replace.TempName(), c.Before.Links > 1 && c.After.Links > 1
			out.Paths = append(out.Paths, c)
		}
	}
	if err := out.addUnseen(h, before, now); err != nil {
		return nil, err
	}
	out.Paths, out.Began = withoutData(out.Paths), recorded.Began
	changeset.Sort(out.Paths)
	selinux.Note(h, out.correctLabels(h, h)) // the changes must be recorded in any case
	out.Held = out.Paths
	return out, markPackages(out.Paths, out.Versions, h)
}

// addSignals records a reload of each service whose main process the command signalled, as `nginx -s reload` does.
func (o *Outcome) addSignals(pids []int, before, now *Baseline) {
	for _, pid := range pids {
		id := now.reloadable[pid]
		isKnown := slices.ContainsFunc(o.Actions, func(a UnitAction) bool { return a.Unit == id })
		if before.Changed[id] != "" && !isKnown {
			o.Actions = append(o.Actions, UnitAction{id, "reload"})
		}
	}
}

// netChanges merges a command's logged changes into one change per path. A path is logged several times so that lines which
// another process wrote between the command's writes are not attributed to the command.
func netChanges(h *host.Host, turns []watch.Change) []changeset.Path {
	net := map[string][]changeset.Path{}
	for _, c := range turns {
		turn := changeset.Path{Path: host.Bytes(c.Path), Before: c.Before, After: c.After}
		if was := net[c.Path]; len(was) == 1 && host.Untouched(was[0].After, c.Before) {
			was[0].After = c.After
		} else {
			net[c.Path] = changeset.Compose(h, nil, was, []changeset.Path{turn})
		}
	}
	all := slices.Concat(slices.Collect(maps.Values(net))...)
	return slices.DeleteFunc(all, func(p changeset.Path) bool { return host.Untouched(p.Before, p.After) })
}

// withoutData drops files that the command changed but did not create, if they are inside a directory that it did create.
// A service must have written them while the command ran, so an undo has no earlier version to restore.
func withoutData(paths []changeset.Path) []changeset.Path {
	made := map[string]bool{}
	for _, p := range paths {
		made[string(p.Path)] = p.Before.Type == host.Absent && p.After.Type == host.Dir
	}
	return slices.DeleteFunc(paths, func(p changeset.Path) bool {
		return p.Before.Type != host.Absent && slices.ContainsFunc(host.Ancestors(string(p.Path)), func(dir string) bool { return made[dir] })
	})
}

func (b *Baseline) units() hostUnits {
	all := hostUnits{Units: map[string]map[string]string{}}
	for id, invocation := range b.Running {
		all.Units[id] = map[string]string{"ActiveState": "active", "InvocationID": invocation, stateChanged: b.Changed[id]}
	}
	return all
}

// addUnseen adds the changes that systemd made on the command's behalf: unit links, the files in helperPaths, and the
// directories of newly started services.
func (o *Outcome) addUnseen(h *host.Host, before, now *Baseline) error {
	seen, unseen := changeset.Index(o.Paths), map[string]*changeset.Path{}
	side := func(at string) *changeset.Path {
		if unseen[at] == nil {
			unseen[at] = &changeset.Path{Path: host.Bytes(at), Before: host.Nothing(), After: host.Nothing(), Temp: replace.TempName()}
		}
		return unseen[at]
	}
	for _, link := range before.Links {
		side(link.Path).Before = link.Node.Whole()
	}
	for _, link := range now.Links {
		side(link.Path).After = link.Node
	}
	for _, file := range now.Helpers {
		side(string(file.Path)).After = file.Node
	}
	for _, file := range before.Helpers {
		at := string(file.Path)
		original, restorable := file.original()
		switch own := slices.IndexFunc(o.Paths, func(p changeset.Path) bool { return p.Path == file.Path }); {
		case restorable && own < 0:
			side(at).Before = original
		case restorable && !o.Paths[own].Before.SameContent(original): // a systemd daemon wrote it before the command did
			o.Paths[own].Before = original
		case own < 0:
			if !original.SameContent(side(at).After) {
				o.Gaps = append(o.Gaps, host.Quoted(at)+" was changed by another process")
			}
			delete(unseen, at)
		}
	}
	dirs := h.NewDirs()
	defer dirs.Close()
	for _, dir := range now.StateDirs {
		named := func(a UnitAction) bool { return a.Do == "start" && strings.HasPrefix(a.Unit, path.Base(string(dir))) }
		if slices.Contains(before.StateDirs, dir) || !slices.ContainsFunc(o.Actions, named) {
			continue
		}
		n, err := changeset.Look(h, dirs, string(dir))
		if err != nil {
			return err
		}
		if n.Type == host.Dir || n.Type == host.Link {
			side(string(dir)).After = n
		}
	}
	for _, at := range slices.Sorted(maps.Keys(unseen)) {
		if p := unseen[at]; seen[at] == nil && !p.Before.SameContent(p.After) {
			o.Paths = append(o.Paths, *p)
		}
	}
	return nil
}

// RemoveLog removes the file in which RunLive logged a command's changes. Call it once the journal has those changes.
func RemoveLog(log string) error {
	if err := os.Remove(log); err != nil && !errors.Is(err, os.ErrNotExist) {
		return host.Wrap(err, "remove", log)
	}
	return nil
}
