// Package proc reads the processes of a host from /proc. A process can end at any time, so no method returns an error:
// a process that has ended has no name, parent, arguments or open files.
package proc

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Process is one directory in /proc.
type Process struct {
	PID  int
	root string
}

// Of returns a process of this machine.
func Of(pid int) Process { return Under("/", pid) }

// Under returns a process of the host whose root directory is root.
func Under(root string, pid int) Process { return Process{pid, root} }

// All lists the processes of the host whose root directory is root, sorted by pid. A tree without /proc has none.
func All(root string) ([]Process, error) {
	entries, err := os.ReadDir(path.Join(root, "proc"))
	if os.IsNotExist(err) {
		return nil, nil
	}
	var all []Process
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			all = append(all, Under(root, pid))
		}
	}
	slices.SortFunc(all, func(a, b Process) int { return a.PID - b.PID })
	return all, err
}

// Path returns the path of a file in the process's directory, like "cwd".
func (p Process) Path(name string) string {
	return path.Join(p.root, "proc", strconv.Itoa(p.PID), name)
}

// Read returns the content of a file in the process's directory, like "maps".
func (p Process) Read(name string) string {
	text, _ := os.ReadFile(p.Path(name))
	return string(text)
}

// Link returns the target of a link in the process's directory, like "exe". Only root can read the links of other users.
func (p Process) Link(name string) string {
	target, _ := os.Readlink(p.Path(name))
	return target
}

// Name returns the name of the process's program, which the kernel cuts to 15 bytes.
func (p Process) Name() string { return strings.TrimSpace(p.Read("comm")) }

// Arguments returns the process's command line.
func (p Process) Arguments() []string {
	return strings.FieldsFunc(p.Read("cmdline"), func(r rune) bool { return r == 0 })
}

// IsInContainer reports whether the process has other pids than golem, and so the paths and accounts of another system.
func (p Process) IsInContainer() bool {
	own, _ := os.Readlink(path.Join(p.root, "proc/self/ns/pid")) // a kernel without namespaces has no containers
	theirs := p.Link("ns/pid")
	return own != "" && theirs != "" && own != theirs
}

// SharesRoot reports whether the process is known to have the host's root directory.
func (p Process) SharesRoot() bool {
	own, ownErr := os.Stat(p.root)
	theirs, err := os.Stat(p.Path("root"))
	return ownErr == nil && err == nil && os.SameFile(own, theirs)
}

// Service returns the systemd service of the process, or "".
func (p Process) Service() string { return ServiceIn(p.Read("cgroup")) }

// ServiceIn returns the systemd service that the content of /proc/PID/cgroup names, or "".
func ServiceIn(cgroups string) string {
	for line := range strings.Lines(cgroups) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		isOfSystemd := len(fields) == 3 && (fields[1] == "" || fields[1] == "name=systemd")
		if !isOfSystemd {
			continue
		}
		for name := range strings.SplitSeq(fields[2], "/") {
			if strings.HasSuffix(name, ".service") {
				return name
			}
		}
	}
	return ""
}

// A Stat has some fields of /proc/PID/stat.
type Stat struct {
	Name            string
	IsZombie        bool
	IsAsleep        bool // it waits for an event, and is neither stopped nor waiting for the disk
	Parent, Session int
	// StartedAt is the machine's uptime when the process started.
	StartedAt time.Duration
}

// tick is the unit of the times in /proc.
const tick = 10 * time.Millisecond

// Stat reads the process's state. exists is false if the process has ended.
func (p Process) Stat() (stat Stat, exists bool) { return ParseStat(p.Read("stat")) }

// ParseStat parses the content of /proc/PID/stat; see proc_pid_stat(5).
func ParseStat(text string) (stat Stat, isValid bool) {
	const state, parent, session, startTime = 0, 1, 3, 19 // counted from the field after the name
	// The name stands in parentheses, and may contain any character.
	open, closed := strings.IndexByte(text, '('), strings.LastIndexByte(text, ')')
	fields := strings.Fields(text[closed+1:])
	if open < 0 || closed < open || len(fields) <= startTime {
		return Stat{}, false
	}
	number := func(field int) int {
		n, _ := strconv.Atoi(fields[field]) // the kernel writes numbers
		return n
	}
	return Stat{
		Name: text[open+1 : closed], IsZombie: fields[state] == "Z", IsAsleep: fields[state] == "S",
		Parent: number(parent), Session: number(session), StartedAt: time.Duration(number(startTime)) * tick,
	}, true
}

// Parent returns the pid of the process's parent, or 0.
func (p Process) Parent() int {
	stat, _ := p.Stat()
	return stat.Parent
}

// A Descriptor is a file, socket or pipe that a process has open.
type Descriptor struct {
	// Link is the descriptor's path in /proc, and Target is the file that is open.
	Link, Target string
}

// IsWritable reports whether the file is open for writing.
func (d Descriptor) IsWritable() bool {
	const ownerWrites fs.FileMode = 0o200 // the link's mode tells how the file was opened
	info, err := os.Lstat(d.Link)
	return err == nil && info.Mode()&ownerWrites != 0
}

// Descriptors lists the process's lowest descriptors, up to most of them; all if most is 0.
func (p Process) Descriptors(most int) (all []Descriptor) {
	dir, err := os.Open(p.Path("fd"))
	if err != nil {
		return nil
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(most)
	for _, name := range names {
		if target := p.Link("fd/" + name); target != "" {
			all = append(all, Descriptor{p.Path("fd/" + name), target})
		}
	}
	return all
}

// Ancestors returns a process's parent, the parent of that, and so on.
func Ancestors(pid int) (all []int) {
	for {
		pid = Of(pid).Parent()
		if pid == 0 || slices.Contains(all, pid) {
			return all
		}
		all = append(all, pid)
	}
}

// Booted returns the time at which this machine's kernel started, to within a tick.
func Booted() (time.Time, error) {
	now := time.Now()
	text, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return now, err
	}
	seconds, _, _ := bytes.Cut(text, []byte(" "))
	uptime, err := time.ParseDuration(string(seconds) + "s")
	return now.Add(-uptime), err
}

// Start returns a time just before a process began: at most 40 ms before.
func Start(pid int) time.Time {
	booted, _ := Booted() // without /proc, no process is known
	stat, _ := Of(pid).Stat()
	// The uptime is rounded down to a tick, and the times of files lag by up to another.
	return booted.Add(stat.StartedAt - 2*tick)
}
