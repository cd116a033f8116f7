package checkpoint

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/data/files"
	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/system/systemd"
)

// golem stops only the services of a checkpoint. Any other writer would tear a copy, or go on writing to files that a
// rollback has moved away. This file detects such writers (docs/design/checkpoints.md).

// An openFile is a file that a process has open for writing.
type openFile struct {
	process proc.Process
	link    string // in /proc
}

// openFiles has such files by their base names. Their paths would not do, since a container has its own.
type openFiles map[string][]openFile

// readOpenFiles leaves out the processes of some results of Services.Running.
func (s Store) readOpenFiles(except []string) (openFiles, error) {
	processes, err := proc.All(s.real("/"))
	open := openFiles{}
	for _, p := range processes {
		if s.belongsTo(p, except) {
			continue
		}
		for _, d := range p.Descriptors(0) {
			if path.IsAbs(d.Target) && d.IsWritable() {
				name := path.Base(d.Target)
				open[name] = append(open[name], openFile{p, d.Link})
			}
		}
	}
	return open, host.Wrap(err, "list", "/proc")
}

func (s Store) belongsTo(p proc.Process, running stopped.List) bool {
	units, containers := running.Split()
	cgroups := p.Read("cgroup")
	isInContainer := slices.ContainsFunc(containers, func(id string) bool { return strings.Contains(cgroups, id) })
	return isInContainer || slices.ContainsFunc(units, func(name string) bool { return s.isInUnit(cgroups, name) })
}

// isInUnit reports whether the text of /proc/PID/cgroup is that of a process of a unit, which may be a UserUnit.
func (s Store) isInUnit(cgroups, name string) bool {
	unit, user := CutUser(name)
	if user == "" {
		return proc.ServiceIn(cgroups) == unit
	}
	uid, err := s.Host.UserID(user)
	isUsers := err == nil && proc.ServiceIn(cgroups) == systemd.UserUnitOf(uid)
	return isUsers && (strings.Contains(cgroups, "/"+unit+"\n") || strings.Contains(cgroups, "/"+unit+"/"))
}

// writersBelow returns a clause like "worker (process 7) has /srv/a.db open for writing" for each writer at or below a path.
// In a directory, it looks only at open files with a matching name, because a look at a dead network mount would hang.
func (open openFiles) writersBelow(ctx context.Context, h *host.Host, top string, skips func(string) bool) ([]string, error) {
	byPID := map[int]string{}
	err := files.Walker{Skips: skips, Visit: func(e files.Entry) error {
		if err := ctx.Err(); err != nil || !e.IsFile() {
			return err
		}
		candidates := open[e.Name]
		if e.Path == top { // a single file may be mounted under another name
			candidates = slices.Concat(slices.Collect(maps.Values(open))...)
		}
		for _, f := range candidates {
			var st unix.Stat_t
			if unix.Stat(f.link, &st) == nil && st.Dev == e.Stat.Dev && st.Ino == e.Stat.Ino {
				byPID[f.process.PID] = fmt.Sprintf("%s has %s open for writing", describeProcess(f.process), host.Quoted(e.Path))
			}
		}
		return nil
	}}.Walk(h, top)
	return slices.Sorted(maps.Values(byPID)), err
}

var containerID = pattern.Of(`([0-9a-f]{12})[0-9a-f]{52}`)

func describeProcess(p proc.Process) string {
	owner := ""
	if id := containerID().FindStringSubmatch(p.Read("cgroup")); id != nil {
		owner = " of the container " + id[1]
	} else if unit := p.Service(); unit != "" {
		owner = " of " + unit
	}
	return fmt.Sprintf("%s (process %d%s)", host.Quoted(p.Name()), p.PID, owner)
}

// refuseOtherWriters fails if a program that a move does not stop has a present file open for writing. The undo of a failed
// rollback goes on all the same, since the services would otherwise stay down.
func (s Store) refuseOtherWriters(ctx context.Context, m *Move) error {
	if m.IsReturn || !slices.ContainsFunc(m.Sources, (*Checkpoint).HasFiles) {
		return nil
	}
	running, err := s.Services.Running(ctx, m.Services)
	if err != nil {
		return err
	}
	open, err := s.readOpenFiles(running)
	if err != nil {
		return err
	}
	return m.eachPath(func(t transfer) error {
		writers, err := open.writersBelow(ctx, s.Host, t.present.Path, skipperOf(t.present.Except))
		if len(writers) > 0 {
			return phrases.WithHint(strings.Join(writers, "; "),
				"golem does not stop that program, and its writes would miss the restored data; stop it, and roll back again")
		}
		return err
	})
}

// noteLateWriters names the programs that have opened a present file since refuseOtherWriters, as after a kill of golem.
func (s Store) noteLateWriters(ctx context.Context, m *Move) error {
	open, err := s.readOpenFiles(nil)
	if err != nil {
		return err
	}
	return m.eachPath(func(t transfer) error {
		writers, err := open.writersBelow(ctx, s.Host, t.aside, nil)
		for _, writer := range writers {
			m.Notes = append(m.Notes, "The program "+writer+". Restart it now: the rollback has replaced that file, so the writes miss the restored data.")
		}
		return err
	})
}

// A stamp changes with each write to the files of a checkpoint's data.
type stamp struct {
	sum        uint64
	lastChange string // the file or directory that changed last
}

// stampOf leaves the directories out of the sum, since their times also change with excluded files.
func (s Store) stampOf(ctx context.Context, c *Checkpoint) (result stamp, _ error) {
	var latest int64
	visit := func(e files.Entry) error {
		changed := e.Stat.Ctim.Nano()
		if changed >= latest {
			latest, result.lastChange = changed, e.Path
		}
		if e.IsFile() {
			hash := fnv.New64a()
			fmt.Fprintln(hash, e.Path, e.Stat.Size, changed)
			result.sum += hash.Sum64()
		}
		return ctx.Err()
	}
	for _, p := range c.Parts {
		if p.Path == "" {
			continue
		}
		walker := files.Walker{Skips: skipperOf(p.Except), Visit: visit}
		if err := walker.Walk(s.Host, p.Path); err != nil {
			return result, err
		}
	}
	return result, nil
}

// checkUnchanged fails if the files of a checkpoint's data have changed since a stamp.
func (s Store) checkUnchanged(ctx context.Context, c *Checkpoint, before stamp) error {
	after, err := s.stampOf(ctx, c)
	if err != nil || after.sum == before.sum {
		return err
	}
	return fmt.Errorf("another program has changed %s during the copy: stop that program, or leave its files out of the checkpoint",
		host.Quoted(cmp.Or(after.lastChange, before.lastChange)))
}
