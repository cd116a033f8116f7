package effect

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/system/unitfiles"
)

// systemd keeps a link with this prefix for each active service. Listing the links is much faster than systemctl.
const invocationPrefix = "/run/systemd/units/invocation:"

// A service is an active service that is meant to keep running.
type service struct {
	*unitfiles.Unit
	arguments  []string // the paths in /etc that its command line names
	operands   []string // its unit's command line, without the program
	hasProcess bool
}

var etcPath = pattern.Of(`(?:^|[^\w./-]|-\w)(/etc/[\w./@+-]*\w)`)

// activeUnits returns the names of the active units that match a glob.
func activeUnits(h *host.Host, glob string) (names []string) {
	for _, link := range rootfs.Root(h.Root).Glob(invocationPrefix + glob) {
		names = append(names, strings.TrimPrefix(link, invocationPrefix))
	}
	return names
}

// listServices returns the long-running services among the named ones. One-off jobs are omitted, because they reread their files at
// each run.
func listServices(h *host.Host, names []string) (all []*service) {
	if !h.IsUp() || len(names) == 0 {
		return nil
	}
	root := rootfs.Root(h.Root)
	index := unitfiles.Read(root)
	for _, name := range names {
		u := index.Unit(name)
		runsOnce := u.Value("Type") == "oneshot" && !u.IsOn("RemainAfterExit")
		isScheduled := index.Unit(strings.TrimSuffix(u.ID, ".service")+".timer").File != ""
		servesOneClient := u.Value("StandardInput") == "socket"
		isJob := runsOnce || isScheduled || servesOneClient
		if u.File == "" || isJob {
			continue
		}
		s := &service{Unit: u}
		argv, env := index.Command(u)
		if len(argv) > 1 {
			s.operands = argv[1:]
		}
		if processes := processesOf(root, u.ID); len(processes) > 0 {
			s.hasProcess, argv = true, append(argv, processes[0].Arguments()...)
		}
		if text := strings.Join(append(argv, env...), " "); strings.Contains(text, "/etc/") {
			for _, match := range etcPath().FindAllStringSubmatch(text, -1) {
				s.arguments = append(s.arguments, match[1], root.Real(match[1]))
			}
		}
		all = append(all, s)
	}
	return all
}

// startTimeOf returns when an active unit was started, or the zero time. For a socket it returns the present, so that no edit counts as
// missed: a daemon-reload alone may have closed the socket's listeners.
func startTimeOf(h *host.Host, unit string) (started time.Time) {
	if systemd.IsSocket(unit) {
		return time.Now()
	}
	if link, err := os.Lstat(rootfs.Root(h.Root).Path(invocationPrefix + unit)); err == nil {
		return link.ModTime()
	}
	return started
}

// leaders returns the services that pass a reload or restart on to s, as postgresql does to postgresql@15-main.
func (s *service) leaders() []string { return s.Words("PartOf", "ReloadPropagatedFrom") }

func (s *service) canReload() bool {
	return s.Value("ExecReload") != "" || s.Value("Type") == "notify-reload"
}

func (s *service) environmentFiles() (files []string) {
	for _, file := range s.Values("EnvironmentFile") {
		files = append(files, strings.TrimPrefix(file, "-"))
	}
	return files
}

// splitUnit returns "postgresql" and "15-main" for "postgresql@15-main.service".
func splitUnit(unit string) (name, instance string) {
	name, instance, _ = strings.Cut(strings.TrimSuffix(unit, ".service"), "@")
	return name, instance
}

// processesOf returns up to 32 processes from a unit's control group. It supports cgroup v1 and v2.
func processesOf(root rootfs.Root, unit string) (all []proc.Process) {
	const maxProcesses = 32
	pids := strings.Fields(root.Read(cgroupOf(root, unit) + "/cgroup.procs"))
	for _, pid := range pids[:min(len(pids), maxProcesses)] {
		all = append(all, processOf(root, pid))
	}
	return all
}

// cgroupOf returns the directory of a service's control group. It does not exist if the service is down.
func cgroupOf(root rootfs.Root, unit string) (dir string) {
	name, instance := splitUnit(unit)
	slice := "/system.slice/"
	if instance != "" {
		slice += "system-" + strings.ReplaceAll(name, "-", `\x2d`) + ".slice/"
	}
	for _, mount := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/systemd"} {
		if dir = mount + slice + unit; !root.Lacks(dir) {
			return dir
		}
		if others := root.Glob(mount + "/*.slice/" + unit); len(others) > 0 { // the unit may set Slice=
			return others[0]
		}
	}
	return dir
}

func processOf(root rootfs.Root, pid string) proc.Process {
	number, _ := strconv.Atoi(pid) // a failure gives 0, which no process has
	return proc.Under(string(root), number)
}

// maxDescriptors limits a look at a process to its lowest descriptors, where a server has its logs and listening sockets.
const maxDescriptors = 256

// openFiles maps the files and sockets that a unit has open to their links in /proc.
func openFiles(root rootfs.Root, unit string) map[string]string {
	links := map[string]string{}
	for _, p := range processesOf(root, unit) {
		for _, open := range p.Descriptors(maxDescriptors) {
			if links[open.Target] == "" {
				links[open.Target] = open.Link
			}
		}
	}
	return links
}

// workersReplacedAt returns when a server replaced all of its workers at once, or 0. That is the only trace of a
// reload that bypasses systemd, like `nginx -s reload`.
func workersReplacedAt(root rootfs.Root, unit, mainPID string) time.Duration {
	master := processOf(root, mainPID)
	main, isRunning := master.Stat()
	if !isRunning {
		return 0
	}
	var starts []time.Duration
	hasWorkerTitle := false
	for _, p := range processesOf(root, unit) {
		stat, _ := p.Stat() // a process that has ended has no parent
		title := strings.Join(p.Arguments(), " ")
		isWorker := stat.Parent == master.PID && stat.Name == main.Name && stat.Session == main.Session
		if isWorker && !strings.Contains(title, "shutting down") {
			starts = append(starts, stat.StartedAt)
			hasWorkerTitle = hasWorkerTitle || strings.Contains(title, "worker process")
		}
	}
	if (len(starts) < 2 && !hasWorkerTitle) || slices.Max(starts)-slices.Min(starts) > time.Second {
		return 0
	}
	return slices.Min(starts)
}
