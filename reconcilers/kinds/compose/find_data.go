package compose

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/files"
	"golem/reconcilers/system/servers"
	"golem/scrolls"
)

// This file finds the databases of a project whose glyph has no argument checkpoint.

// A dataChoice is the data for a project's checkpoint.
type dataChoice struct {
	list      checkpoint.List
	anonymous []string // the anonymous volumes that the list does not imply
}

func (c dataChoice) isEmpty() bool { return len(c.list)+len(c.anonymous) == 0 }

var databaseFile = pattern.Of(`\.(db|sqlite3?)$`)

// A mount beyond these limits probably has uploads or media beside its database, so golem copies only the database.
const (
	mostMountBytes = 1_000_000_000
	mostMountFiles = 50_000
)

// findDatabases returns the mounts with a database that the project's services have after the change.
func (d dataFinder) findDatabases(ctx context.Context) (found dataChoice, _ error) {
	var entries []any
	for _, name := range d.To.names() {
		for _, one := range d.writableMountsAfter(d.model, name) {
			parts, err := d.databasesIn(ctx, name, one)
			if err != nil {
				return found, err
			}
			for _, part := range parts {
				if entry := d.asEntry(one) + part; one.isAnonymous() {
					found.anonymous = append(found.anonymous, one.Source)
				} else if !slices.Contains(entries, any(entry)) {
					entries = append(entries, entry)
				}
			}
		}
	}
	found.list = checkpoint.ListOf(scrolls.Attrs{checkpoint.Argument: entries}, d.dirs[0])
	return found, nil
}

// writableMountsAfter returns the mounts of a service's new definition, and the anonymous volumes that it keeps.
func (c *change) writableMountsAfter(m *model, name string) []mount {
	mounts := m.mountsOf(name)
	for _, v := range c.anonymousVolumes() {
		if v.service == name && !slices.ContainsFunc(mounts, func(one mount) bool { return one.Target == v.Target && !one.isAnonymous() }) {
			mounts = append(mounts, v.mount)
		}
	}
	return slices.DeleteFunc(mounts, func(one mount) bool { return !one.IsWritable })
}

// hostPathOf returns the real path of a mount's files, or "" for a volume that is missing, or on another machine.
func (c client) hostPathOf(ctx context.Context, one mount) (dir string, err error) {
	if dir = one.Source; one.IsVolume {
		dir, err = c.localVolumeDir(ctx, one.Source)
	}
	if dir == "" {
		return "", err
	}
	return realPath(c.w, dir), nil
}

// databasesIn returns the parts of a service's mount to copy, like "/app.db". "" stands for the whole mount.
func (d dataFinder) databasesIn(ctx context.Context, service string, one mount) ([]string, error) {
	dir, err := d.hostPathOf(ctx, one)
	if dir == "" || one.isSystems() {
		return nil, err
	}
	isServers := servers.IsDataInImage(one.Target) || (one.Target == "/data" && servers.KeepsDataInMemory(d.To.Services[service].Image))
	isRunning := d.From.Services[service].has(statusUp)
	if names, _ := d.w.Host.ReadDir(dir); isServers && (isRunning || len(names) > 0) { // a file or an unreadable directory has no names
		return []string{""}, nil
	}
	parts, err := d.searchDatabases(dir)
	if len(parts) > 0 && d.isSmall(dir) {
		return []string{""}, err
	}
	return parts, err
}

// searchDatabases returns the servers' directories and the database files in a mount, as paths from its top. It looks two
// directories deep, and enters only the first few subdirectories of a subdirectory.
func (d dataFinder) searchDatabases(top string) (parts []string, _ error) {
	const deepest, mostEntered = 3, 32
	entered := map[string]int{}
	depthOf := func(file string) int { return strings.Count(strings.TrimPrefix(file, top), "/") }
	err := files.Walker{
		Skips: func(file string) bool {
			depth, name := depthOf(file), path.Base(file)
			showsDatabase := servers.IsDataMark(name) || databaseFile().MatchString(name)
			if depth <= 1 || (depth <= deepest && showsDatabase) {
				return name == checkpoint.PlaceName
			}
			entered[path.Dir(file)]++
			return depth >= deepest || entered[path.Dir(file)] > mostEntered
		},
		Visit: func(e files.Entry) error {
			switch {
			case e.Path != top && servers.IsDataMark(e.Name):
				parts = append(parts, strings.TrimPrefix(path.Dir(e.Path), top))
			case e.IsFile() && databaseFile().MatchString(e.Name):
				parts = append(parts, strings.TrimPrefix(e.Path, top))
			}
			return nil
		},
		Unreadable: func(error) {}, // golem could not copy that entry either
	}.Walk(d.w.Host, top)
	return slices.Compact(slices.Sorted(slices.Values(parts))), err
}

var errLarge = errors.New("the mount is large")

// isSmall reports whether golem can read a whole mount, and that is within the limits.
func (d dataFinder) isSmall(top string) bool {
	var count, size int64
	return files.Walker{Visit: func(e files.Entry) error {
		if count, size = count+1, size+e.Size(); count > mostMountFiles || size > mostMountBytes {
			return errLarge
		}
		return nil
	}}.Walk(d.w.Host, top) == nil
}
