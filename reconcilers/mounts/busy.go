package mounts

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
)

// users says what keeps a file system from being unmounted; "" for nothing. What the run has stopped by now does not count.
func users(w *port.World, target string) (string, error) {
	all, err := table(w)
	if err != nil {
		return "", err
	}
	for _, at := range slices.Sorted(maps.Keys(all)) {
		if left, known := MountReconciler.Foreseen(w, at); host.Beneath(at, target) && (!known || left.is()) {
			return host.Quoted(at) + " is mounted in it", nil
		}
	}
	names, err := w.Host.ReadDir("/proc")
	for _, name := range names {
		pid, notOne := strconv.Atoi(name)
		if notOne != nil || !holds(w.Host, name, target) {
			continue
		}
		dir := path.Join(w.Host.Root, "proc", name)
		if running, planned := systemd.Planned(w, host.ServiceOf(dir+"/cgroup")); planned && !running {
			continue
		}
		comm, _ := os.ReadFile(dir + "/comm") // it may have ended just now
		return fmt.Sprintf("process %d (%s) uses it", pid, host.Quoted(strings.TrimSpace(string(comm)))), nil
	}
	return "", err
}

// holds says whether a process works in a directory, runs a program from it, or has a file of it open.
func holds(h *host.Host, pid, target string) bool {
	links := []string{"cwd", "root", "exe"}
	files, err := os.ReadDir(path.Join(h.Root, "proc", pid, "fd"))
	if pid == strconv.Itoa(os.Getpid()) {
		files = nil // golem closes the directories that it looks at before it unmounts
	}
	for _, file := range files {
		links = append(links, "fd/"+file.Name())
	}
	return err == nil && slices.ContainsFunc(links, func(link string) bool {
		to, err := os.Readlink(path.Join(h.Root, "proc", pid, link))
		return err == nil && (to == target || host.Beneath(to, target))
	})
}

// hidden names something in a directory, which a mount on it would hide; "" for an empty one.
func hidden(w *port.World, target string) (string, error) {
	names, err := w.Names(target)
	for p, n := range w.Overlay {
		if dir, name := host.Split(p); dir == target && n.Type != host.Absent {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return "", err
	}
	slices.Sort(names)
	return path.Join(target, names[0]), err
}
