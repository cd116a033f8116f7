package mount

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/port"
	"golem/reconcilers/system/devices"
	"golem/reconcilers/system/systemd"
)

// users describes the submount or process that prevents an unmount, or returns "". It ignores the services and mounts that
// the plan stops or unmounts earlier.
func users(w *port.World, target string, mounted spec) (by string, process bool, err error) {
	all, err := table(w)
	if err != nil {
		return "", false, err
	}
	maps.DeleteFunc(all, func(at string, _ Mount) bool {
		left, planned := MountReconciler.Foreseen(w, at)
		return planned && !left.is()
	})
	if _, others := submounts(w, all, target, mounted); len(others) > 0 {
		return host.Quoted(others[0]) + " is mounted in it", false, nil
	}
	processes, err := proc.All(w.Host.Root)
	for _, p := range processes {
		if !holds(p, target) {
			continue
		}
		if running, planned := systemd.Planned(w, p.Service()); planned && !running {
			continue
		}
		return fmt.Sprintf("process %d (%s) uses it", p.PID, host.Quoted(p.Name())), true, nil
	}
	return "", false, err
}

// submounts lists the mounts below the target directory, sorted. The first result has those that a bind mount
// replicated from its source, and the second the rest.
func submounts(w *port.World, all map[string]Mount, target string, mounted spec) (copies, others []string) {
	source := devices.Resolve(w, mounted.source)
	for _, at := range slices.Sorted(maps.Keys(all)) {
		switch {
		case !host.Beneath(at, target):
		case mounted.binds() && source != target && all[path.Join(source, strings.TrimPrefix(at, target))].sameAs(all[at]):
			copies = append(copies, at)
		default:
			others = append(others, at)
		}
	}
	return copies, others
}

// holds reports whether a process has its working directory, root, executable or an open file at or below target.
func holds(p proc.Process, target string) bool {
	files := []string{p.Link("cwd"), p.Link("root"), p.Link("exe")}
	if p.PID != os.Getpid() { // golem closes its own directory handles before it unmounts
		for _, open := range p.Descriptors(0) {
			files = append(files, open.Target)
		}
	}
	return slices.ContainsFunc(files, func(file string) bool { return file == target || (file != "" && host.Beneath(file, target)) })
}
