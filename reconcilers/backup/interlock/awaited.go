package interlock

import (
	"context"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
)

// isAwaitedBy reports whether one of some runs waits for this process. A run waits for its descendants. If one of those is a
// systemctl or systemd-run, the run also waits for the processes of the units that it starts, and so on.
func isAwaitedBy(ctx context.Context, h *host.Host, runs []int) bool {
	descendsFromRun := func(pid int) bool {
		return slices.ContainsFunc(proc.Ancestors(pid), func(ancestor int) bool { return slices.Contains(runs, ancestor) })
	}
	if descendsFromRun(os.Getpid()) {
		return true
	}
	own := ownService(h)
	if own == "" {
		return false
	}
	all := passwd.Processes(h)
	clients := slices.DeleteFunc(slices.Clone(all), func(p passwd.Process) bool { return p.Name != "systemctl" && p.Name != "systemd-run" })
	var awaited []string
	for !slices.Contains(awaited, own) {
		at := slices.IndexFunc(clients, func(p passwd.Process) bool { return slices.Contains(awaited, p.Unit) || descendsFromRun(p.PID) })
		if at < 0 {
			return false
		}
		names := startedBy(proc.Of(clients[at].PID).Arguments())
		if slices.Contains(names, anyTransient) {
			names = transientServices(h, all, proc.Start(clients[at].PID))
		}
		awaited, clients = append(awaited, withEarlierJobs(ctx, h, names)...), slices.Delete(clients, at, at+1)
	}
	return true
}

// anyTransient stands for the unit of a systemd-run, whose name is usually not among its arguments.
const anyTransient = "transient"

// waitingVerbs are the verbs with which systemctl waits for the commands of a unit.
var waitingVerbs = []string{
	"start", "stop", "restart", "reload", "try-restart", "reload-or-restart", "try-reload-or-restart", "condrestart", "force-reload", "enable",
}

// startedBy returns the units for whose jobs a command line of systemctl or systemd-run waits.
func startedBy(argv []string) (units []string) {
	if len(argv) == 0 || slices.Contains(argv, "--no-block") {
		return nil
	}
	if path.Base(argv[0]) == "systemd-run" {
		return []string{anyTransient}
	}
	verb := slices.IndexFunc(argv, func(word string) bool { return slices.Contains(waitingVerbs, word) })
	if verb < 0 || (argv[verb] == "enable" && !slices.Contains(argv, "--now")) {
		return nil
	}
	for _, word := range argv[verb+1:] {
		if !strings.HasPrefix(word, "-") {
			units = append(units, systemd.FullName(word))
		}
	}
	return units
}

// transientServices returns the running transient services that were created since a time.
func transientServices(h *host.Host, all []passwd.Process, since time.Time) (units []string) {
	for _, p := range all {
		if p.Unit == "" || slices.Contains(units, p.Unit) {
			continue
		}
		if file, err := os.Stat(path.Join(h.Root, "run/systemd/transient", p.Unit)); err == nil && file.ModTime().After(since) {
			units = append(units, p.Unit)
		}
	}
	return units
}

// withEarlierJobs returns the ids of some units, and of the units whose jobs systemd must finish before theirs.
func withEarlierJobs(ctx context.Context, h *host.Host, names []string) (ids []string) {
	seen := slices.Clone(names)
	for isNamed := true; len(names) > 0; isNamed = false {
		units, err := systemd.ShowActivity(ctx, h, names)
		if err != nil {
			return ids // the next search asks again
		}
		names = nil
		for _, u := range units {
			if isNamed || u.Job != "" {
				ids = append(ids, u.ID)
			}
			if hasNotBegun := u.Job != "" && !u.Changing(); hasNotBegun {
				names = append(names, slices.DeleteFunc(u.After, func(id string) bool { return slices.Contains(seen, id) })...)
				seen = append(seen, names...)
			}
		}
	}
	return ids
}

func isShuttingDown(ctx context.Context, h *host.Host) bool {
	return h.Systemd() && systemd.IsShuttingDown(ctx, h)
}
