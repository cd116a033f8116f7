// Package stopped tells which units and containers a running backup or restore has stopped for a while.
//
// The clients of systemd and compose report those as running. So they are no drift, and a plan shows the changes that a run
// will make once the backup has started them again.
package stopped

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/state"
)

// The directories of golem restic. Released copies of the modules use these paths, too.
const (
	BackupStateDir = "/var/lib/golem-restic"
	RestoreJobsDir = BackupStateDir + "/pending" // has a directory for each job
)

// File lists the stopped units and containers, one on each line. A backup has it in BackupStateDir, and a restore in its job.
const File = "stopped"

// ContainerPrefix and the start of a container's id make a line of File. A container outside a compose project has its engine
// before the id, as in "container:podman:1a2b".
const ContainerPrefix = "container:"

// A List has names of units, and lines with ContainerPrefix.
type List []string

// Read returns the units and containers that are stopped now. It leaves out those of a killed backup, which are drift.
func Read(h *host.Host) (all List) {
	dir, err := os.Open(filepath.Join(h.Root, BackupStateDir))
	if err != nil {
		return nil // the host has no backup, or golem is not root
	}
	defer dir.Close()
	jobs, _ := filepath.Glob(filepath.Join(h.Root, RestoreJobsDir, "*", File)) // the pattern is valid
	for _, file := range append(jobs, filepath.Join(dir.Name(), File)) {
		if info, err := os.Stat(file); err == nil && !*isIgnored(h) && isLockedSince(dir, info.ModTime()) {
			text, _ := os.ReadFile(file) // the stop may have ended just now
			all = append(all, strings.Fields(string(text))...)
		}
	}
	if len(all) > 0 {
		h.Trace.Lose(errors.New("a backup has stopped units"))
	}
	return all
}

// isLockedSince reports whether the command that has the state directory began before a time.
func isLockedSince(stateDir *os.File, written time.Time) bool {
	return slices.ContainsFunc(state.Lockers(stateDir), func(pid int) bool { return proc.Start(pid).Before(written) })
}

// Ignore makes Read return nothing on a host. The program that stops the units must see their true state.
func Ignore(h *host.Host) { *isIgnored(h) = true }

func isIgnored(h *host.Host) *bool {
	return host.Remember(&h.Cache, "stopped units are ignored", func() *bool { return new(false) })
}

// Split returns the units' names, and the containers' ids.
func (l List) Split() (units, containers []string) {
	for _, name := range l {
		if id, isContainer := strings.CutPrefix(name, ContainerPrefix); isContainer {
			containers = append(containers, id)
		} else {
			units = append(units, name)
		}
	}
	return units, containers
}

// HasContainer reports whether the list has the container with a full id.
func (l List) HasContainer(id string) bool {
	return slices.ContainsFunc(l, func(line string) bool {
		return strings.HasPrefix(line, ContainerPrefix) && strings.HasPrefix(id, line[strings.LastIndex(line, ":")+1:])
	})
}

// String describes the list, like "mail.socket, mail.service and 2 containers".
func (l List) String() string {
	names, containers := l.Split()
	if len(containers) > 0 {
		names = append(names, phrases.Counted(len(containers), "container"))
	}
	return phrases.AndList(names)
}

// ByBackup returns the units that a running backup or restore has stopped, and a text that also counts the containers.
// The text is "" if nothing is stopped.
func ByBackup(h *host.Host) (units []string, text string) {
	all := Read(h)
	if len(all) == 0 {
		return nil, ""
	}
	units, _ = all.Split()
	return units, all.String()
}
