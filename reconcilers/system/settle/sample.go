package settle

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host/proc"
)

// maxThreads limits the work for one sample. A larger unit does not settle.
const maxThreads = 2000

// interpreter matches the libraries with which nginx runs scripts.
var interpreter = pattern.Of(`(?i)lua|perl|_js_|njs|quickjs`)

// A Sampler reads the processes of one unit. It changes nothing, and needs the right to trace them.
type Sampler struct {
	Root   string // the directory that has proc
	Cgroup string // the path of the unit's control group
}

// IsSupported reports whether golem knows the kernel and the processor, and may read the system calls of a process.
func (r Sampler) IsSupported(pid int) bool {
	return isKnownSystem(runtime.GOARCH, r.read("sys/kernel/osrelease")) && proc.Under(r.Root, pid).Read("syscall") != ""
}

// read returns a file of /proc, or "".
func (r Sampler) read(name string) string {
	text, _ := os.ReadFile(path.Join(r.Root, "proc", name)) // each caller treats an empty file as unknown
	return string(text)
}

// PIDs lists the unit's processes, including the processes in child cgroups. A unit without a cgroup has no processes.
func (r Sampler) PIDs() (pids []int, isComplete bool) {
	err := filepath.WalkDir(r.Cgroup, func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(path.Join(dir, "cgroup.procs"))
		pids = append(pids, numbersIn(string(text))...)
		return err
	})
	if _, statErr := os.Stat(r.Cgroup); os.IsNotExist(statErr) {
		return nil, true
	}
	return pids, err == nil
}

func numbersIn(text string) (all []int) {
	for word := range strings.FieldsSeq(text) {
		number, _ := strconv.Atoi(word) // a failure gives 0, which no process has
		all = append(all, number)
	}
	return all
}

// Sample reads the unit's processes for a watch.
func (r Sampler) Sample(w *Watch) Sample {
	pids, isComplete := r.PIDs()
	if !isComplete {
		return Sample{}
	}
	s := Sample{Processes: map[int]Process{}, Threads: map[int]Thread{}}
	allSleep := true
	for _, pid := range pids {
		p := proc.Under(r.Root, pid)
		threads, exe := threadsOf(p), p.Link("exe")
		if len(threads) == 0 || exe == "" || len(s.Threads)+len(threads) > maxThreads {
			return Sample{}
		}
		for id, t := range threads {
			s.Threads[id], allSleep = t, allSleep && t.Call != Unknown
		}
		process := Process{Program: path.Base(strings.TrimSuffix(exe, " (deleted)"))}
		switch {
		case !w.ReplacesWorkers:
		case pid == w.MainPID:
			libraries := p.Read("maps")
			process.HasScripts = libraries == "" || interpreter().MatchString(libraries)
		case slices.Contains(w.Before, pid):
			process.IsRetiring = strings.Contains(p.Read("cmdline"), "is shutting down")
		}
		s.Processes[pid] = process
	}
	if allSleep {
		s.Wakers = r.wakersOf(s)
	}
	return s
}

// threadsOf returns the threads of a process by their ids, or nil if one is unreadable.
func threadsOf(p proc.Process) map[int]Thread {
	const runsField = 2 // of schedstat
	entries, err := os.ReadDir(p.Path("task"))
	if err != nil || len(entries) > maxThreads {
		return nil
	}
	all := map[int]Thread{}
	for _, entry := range entries {
		task := "task/" + entry.Name() + "/"
		t := Thread{PID: p.PID}
		if stat, _ := proc.ParseStat(p.Read(task + "stat")); stat.IsAsleep {
			t.Wait = waitOf(p, task)
		}
		counts := numbersIn(p.Read(task + "schedstat"))
		if len(counts) <= runsField || counts[runsField] == 0 { // a kernel that does not count writes zeros
			return nil
		}
		t.Runs = counts[runsField]
		all[numbersIn(entry.Name())[0]] = t
	}
	return all
}
