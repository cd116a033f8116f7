package restart

import (
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/host/replace"
)

// A process belongs to a service, or is systemd itself. A process that exits while it is inspected uses no files.
type process struct {
	proc.Process
	unit    string
	started int64 // in nanoseconds
	// isGuest is set if the process runs in a container, whose paths are not the host's.
	isGuest bool
}

// manager is the unit of process 1.
const manager = "init.scope"

// listProcesses returns the processes of each service. It returns nil with --root, since /proc describes another system.
func listProcesses(h *host.Host) (map[string][]process, error) {
	if h.Root != "/" {
		return nil, nil
	}
	running, err := proc.All(h.Root)
	if err != nil {
		return nil, host.Wrap(err, "list", "/proc")
	}
	booted, err := proc.Booted()
	if err != nil {
		return nil, host.Wrap(err, "read", "/proc/uptime")
	}
	all := map[string][]process{}
	for _, one := range running {
		unit := one.Service()
		if one.PID == 1 {
			unit = manager
		}
		if stat, exists := one.Stat(); exists && unit != "" {
			all[unit] = append(all[unit], process{one, unit, booted.Add(stat.StartedAt).UnixNano(), one.IsInContainer()})
		}
	}
	return all, nil
}

// A use is a program, library or script that a process executes.
type use struct {
	file    string
	deleted bool
}

// uses lists the programs and libraries that a process has mapped, and the scripts on its command line.
func (p process) uses() (all []use) {
	for line := range strings.Lines(p.Read("maps")) {
		if at := strings.IndexByte(line, '/'); at >= 0 && strings.Contains(strings.Fields(line)[1], "x") {
			file, deleted := strings.CutSuffix(strings.TrimSuffix(line[at:], "\n"), " (deleted)")
			all = append(all, use{strings.TrimSuffix(strings.TrimSuffix(file, ".dpkg-new"), ".dpkg-tmp"), deleted})
		}
	}
	for _, arg := range p.Arguments() {
		if path.IsAbs(arg) && !host.Beneath(arg, "/etc") {
			all = append(all, use{file: arg}, use{file: "/usr" + arg}) // /bin may lead to /usr/bin
		}
	}
	return all
}

// A finder finds which of a Query's files a process uses.
type finder struct {
	Query
	// names maps each file's path, and the temporary path under which golem deletes the file, to the file's path.
	names map[string]string
	// modules caches, for each interpreter like Python, the queried file that represents its modules.
	modules map[interpreter]string
}

func newFinder(q Query) finder {
	f := finder{q, make(map[string]string, 2*len(q.Files)), map[interpreter]string{}}
	for _, file := range q.Files {
		f.names[file], f.names[path.Join(path.Dir(file), replace.TempNameOf(file))] = file, file
	}
	return f
}

// usedBy returns a file of the Query whose old version the process uses, or "".
func (f finder) usedBy(p process) string {
	if p.isGuest {
		return ""
	}
	uses := p.uses()
	isOutdated := func(file string, isDeleted bool) bool {
		return !f.AreReplaced || isDeleted || isYounger(file, p.started)
	}
	at := slices.IndexFunc(uses, func(u use) bool {
		file := f.names[u.file]
		return file != "" && isOutdated(file, u.deleted)
	})
	if at >= 0 {
		return f.names[uses[at].file]
	}
	for _, i := range interpreters {
		if !i.runsIn(uses) {
			continue
		}
		if file := f.module(i); file != "" && isOutdated(file, false) {
			return file
		}
	}
	return ""
}

// isYounger reports whether a file is missing or was changed after a time. The "(deleted)" mark in /proc is not
// enough: scripts are not mapped, and overlayfs does not always set the mark.
func isYounger(file string, than int64) bool {
	const precision = int64(20 * time.Millisecond) // the margin of error in a process's start time
	at := changedAt(file)
	return at == 0 || at > than+precision
}

// changedAt returns a file's ctime in nanoseconds, or 0 if the file is missing.
func changedAt(file string) int64 {
	var st unix.Stat_t
	if unix.Lstat(file, &st) != nil {
		return 0
	}
	return st.Ctim.Nano()
}
