package compose

import (
	"path"
	"slices"

	"golem/internal/pattern"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

const stopArgument = "stop_for_backup"

// ForbidsStop reports whether a project's arguments say that no backup may stop its databases.
func ForbidsStop(a scrolls.Attrs) bool { return a[stopArgument] == false }

// databaseImage matches the usual images of the servers in pending.DatabaseFiles, each of which has a VOLUME for its data.
var databaseImage = pattern.Of(`(^|/)(postgres|postgresql|postgis|pgvector|timescaledb|mariadb|mysql|mongo|mongodb)([:@]|$)`)

// describeBackupStop tells the plan of a change that each backup will stop some services unasked.
func (t *turn) describeBackupStop() string {
	if t.glyph == nil || t.glyph.Attrs[stopArgument] != nil || len(t.services()) == 0 || !pending.IsSetUp(t.w) {
		return ""
	}
	mayBeRedis := func(name string) bool {
		isSaved := func(m mount) bool { return t.isInBackup(m, t.dir) }
		return t.model != nil && redisImage().MatchString(t.To.Services[name].Image) && slices.ContainsFunc(t.model.mountsOf(name), isSaved)
	}
	if len(t.plannedDatabases()) == 0 && !slices.ContainsFunc(t.To.names(), mayBeRedis) {
		return ""
	}
	return "each backup stops its databases for a moment"
}

var redisImage = pattern.Of(`(^|/)(redis|valkey|keydb)([:@]|$)`)

// plannedDatabases lists the services that keep a database in the project's backup after the change.
func (t *turn) plannedDatabases() []string {
	names := slices.DeleteFunc(t.servicesWithDatabases(t.From, t.dir), func(name string) bool {
		return slices.Contains(t.services(verbRemove), name)
	})
	if t.Deferred != nil {
		for name, s := range t.outline(t.To.invocation).Services {
			if !t.From.Services[name].exists() && databaseImage().MatchString(s.Image) {
				names = append(names, name)
			}
		}
	}
	for name, s := range t.To.Services {
		if t.model == nil || t.From.Services[name].exists() {
			continue
		}
		mounts := slices.DeleteFunc(t.model.mountsOf(name), func(m mount) bool { return !databaseTarget().MatchString(m.Target) })
		getsAnonymousVolume := len(mounts) == 0 && databaseImage().MatchString(s.Image)
		if getsAnonymousVolume || slices.ContainsFunc(mounts, func(m mount) bool { return t.isInBackup(m, t.dir) }) {
			names = append(names, name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// isInBackup reports whether a container can write to a mount, and the backup of the project in a directory has that mount.
func (c client) isInBackup(m mount, dir string) bool {
	return m.IsWritable && (m.IsVolume || changeset.Within(realPath(c.w, m.Source), dir))
}

// servicesWithDatabases lists the services of a running project whose containers keep a database server's files in the
// project's backup. SQLite does not count, since a backup makes a consistent copy of its files.
func (c client) servicesWithDatabases(running project, dir string) []string {
	return slices.DeleteFunc(running.names(), func(name string) bool {
		k := running.Services[name].first()
		return !slices.ContainsFunc(k.Mounts, func(m mount) bool {
			return c.isInBackup(m, dir) && (databaseTarget().MatchString(m.Target) || len(c.findFiles(k.dirOf(m), pending.DatabaseFiles...)) > 0)
		})
	})
}

// dirOf returns the host's path of one of a container's mounts, or "" for a container from the journal.
func (c container) dirOf(one mount) string {
	if c.details != nil {
		for _, m := range c.details.Mounts {
			if m.Destination == one.Target {
				return m.Source
			}
		}
	}
	return ""
}

// findFiles returns the outermost files with some names, at most two directories below a mount's top. It passes over the
// subdirectories of a large directory, like one of uploads.
func (c client) findFiles(top string, wanted ...string) (found []string) {
	const depth, maxEntries = 3, 16
	if top == "" {
		return nil
	}
	dirs := []string{realPath(c.w, top)}
	for range depth {
		var below []string
		for _, dir := range dirs {
			names, _ := c.w.Host.ReadDir(dir) // a file or an unreadable directory has no names
			if at := slices.IndexFunc(names, func(name string) bool { return slices.Contains(wanted, name) }); at >= 0 {
				found = append(found, path.Join(dir, names[at]))
			} else if len(names) <= maxEntries {
				for _, name := range names {
					below = append(below, path.Join(dir, name))
				}
			}
		}
		dirs = below
	}
	return found
}
