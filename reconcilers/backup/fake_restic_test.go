package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golem/reconcilers/data/restic"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/undo/changeset"
)

// A node is a file, directory or link in a simulated snapshot.
type node struct {
	mode    fs.FileMode
	content string // or a link's target
	time    time.Time
}

func readNode(file string) (n node, err error) {
	info, err := os.Lstat(file)
	if err != nil {
		return n, err
	}
	n.mode, n.time = info.Mode(), info.ModTime()
	if n.mode.IsRegular() {
		content, err := os.ReadFile(file)
		n.content = string(content)
		return n, err
	}
	if n.mode&fs.ModeSymlink != 0 {
		n.content, err = os.Readlink(file)
	}
	return n, err
}

type fakeSnapshot struct {
	series.Snapshot
	nodes   map[string]node // by path, with the directories above the sources
	running []string        // the units that ran while restic read the files
}

// A fakeRestic is a repository in memory. The stories in e2e/modules run the real restic.
type fakeRestic struct {
	rig       *rig
	exists    bool
	snapshots []*fakeSnapshot
	// firstPasses are kept apart, as they have none of golem's tags.
	firstPasses series.List
	// isOld makes a backup ignore negated patterns, as restic 0.11 does.
	isOld bool
	// fails has the error of a method, by its name.
	fails map[string]error
	// beforeReading, if set, runs when a backup has counted the files.
	beforeReading func()
	checkedParts  []string
}

// resticError returns the error for a run of restic that has printed some lines.
func resticError(code int, lines ...string) error { return &restic.Error{Code: code, Lines: lines} }

func (f *fakeRestic) call(ctx context.Context, method string, work func() error) error {
	return f.rig.call(ctx, func() error {
		if !f.exists && method != "Init" {
			return resticError(10, "repository does not exist: unable to open config file")
		}
		if err := f.fails[method]; err != nil {
			return err
		}
		return work()
	})
}

func (f *fakeRestic) find(id string) *fakeSnapshot {
	if at := slices.IndexFunc(f.snapshots, func(s *fakeSnapshot) bool { return s.ID == id }); at >= 0 {
		return f.snapshots[at]
	}
	return nil
}

// whole returns the whole snapshots, oldest first.
func (f *fakeRestic) whole() []*fakeSnapshot {
	return slices.DeleteFunc(slices.Clone(f.snapshots), func(s *fakeSnapshot) bool { return !s.IsWhole })
}

func (f *fakeRestic) Init(ctx context.Context) error {
	return f.call(ctx, "Init", func() error { f.exists = true; return nil })
}

func (f *fakeRestic) Snapshots(ctx context.Context) (list series.List, hasDamaged bool, err error) {
	err = f.call(ctx, "Snapshots", func() error {
		for _, s := range f.snapshots {
			list = append(list, s.Snapshot)
		}
		return nil
	})
	return series.Sorted(list), false, err
}

func (f *fakeRestic) Backup(ctx context.Context, b restic.Backup) (id string, unread []string, err error) {
	err = f.call(ctx, "Backup", func() error {
		id = fmt.Sprintf("%.4x", sha256.Sum256([]byte(randomID())))
		if b.IsFirstPass {
			f.firstPasses = append(f.firstPasses, series.Snapshot{ID: id})
			return nil
		}
		if f.beforeReading != nil {
			f.beforeReading()
		}
		s := &fakeSnapshot{nodes: map[string]node{}, running: f.rig.units.running()}
		s.Snapshot, _ = series.FromTags(b.Tags)
		s.ID, s.Time, s.Host = id, time.Now(), "host"
		f.snapshots = append(f.snapshots, s)
		excluded := restic.Parse(b.Exclude)
		if f.isOld {
			excluded = excluded.WithoutNegated()
		}
		return s.read(b.Sources, excluded)
	})
	return id, nil, err
}

func (f *fakeRestic) IgnoresNegation(context.Context) (bool, error) { return f.isOld, nil }

func (f *fakeRestic) ChangesLinkTargets(context.Context) (bool, error) { return f.isOld, nil }

func (s *fakeSnapshot) read(sources []string, excluded restic.Patterns) (err error) {
	add := func(file string) (err error) {
		s.nodes[file], err = readNode(file)
		return err
	}
	for _, source := range sources {
		for _, dir := range host.Ancestors(source) {
			err = errors.Join(err, add(dir))
		}
		err = errors.Join(err, filepath.WalkDir(source, func(file string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case !excluded.Match(file):
				return add(file)
			case d.IsDir():
				return fs.SkipDir
			}
			return nil
		}))
	}
	return err
}

func (f *fakeRestic) FirstPasses(ctx context.Context) (list series.List, err error) {
	err = f.call(ctx, "FirstPasses", func() error { list = slices.Clone(f.firstPasses); return nil })
	return list, err
}

func (f *fakeRestic) MarkPartial(ctx context.Context, s series.Snapshot) error {
	return f.call(ctx, "MarkPartial", func() error { f.find(s.ID).IsWhole = false; return nil })
}

func (f *fakeRestic) Check(ctx context.Context, part string) error {
	f.checkedParts = append(f.checkedParts, part)
	return f.call(ctx, "Check", func() error { return nil })
}

func (f *fakeRestic) Forget(ctx context.Context, list series.List) error {
	return f.call(ctx, "Forget", func() error {
		for _, gone := range list {
			f.snapshots = slices.DeleteFunc(f.snapshots, func(s *fakeSnapshot) bool { return s.ID == gone.ID })
			f.firstPasses = f.firstPasses.Where(func(s series.Snapshot) bool { return s.ID != gone.ID })
		}
		return nil
	})
}

func (f *fakeRestic) Prune(ctx context.Context, _ bool) error {
	return f.call(ctx, "Prune", func() error { return nil })
}

func (f *fakeRestic) Restore(ctx context.Context, id, target string, include []string) error {
	method := "Restore"
	if slices.Contains(include, dirsBelow(f.rig.root).meta) {
		method = "Restore of the manifests"
	}
	return f.call(ctx, method, func() error {
		s := f.find(id)
		if s == nil {
			return resticError(1, "no matching ID found")
		}
		return s.write(target, restic.Parse(include))
	})
}

func (s *fakeSnapshot) write(target string, included restic.Patterns) error {
	written := map[string]bool{}
	for file := range s.nodes {
		if included.Match(file) {
			for _, one := range append(host.Ancestors(file), file) {
				written[one] = true
			}
		}
	}
	err, order := os.MkdirAll(target, 0o700), slices.Sorted(maps.Keys(written))
	for _, file := range order {
		switch n := s.nodes[file]; {
		case n.mode.IsDir():
			err = errors.Join(err, os.MkdirAll(target+file, 0o700))
		case n.mode.IsRegular():
			err = errors.Join(err, os.WriteFile(target+file, []byte(n.content), 0o600))
		default:
			err = errors.Join(err, os.Symlink(n.content, target+file))
		}
	}
	for _, file := range slices.Backward(order) {
		if n := s.nodes[file]; n.mode&fs.ModeSymlink == 0 {
			err = errors.Join(err, os.Chmod(target+file, n.mode), os.Chtimes(target+file, n.time, n.time))
		}
	}
	return err
}

func (f *fakeRestic) Count(ctx context.Context, id string, paths []string) (total series.Count, changed time.Time, err error) {
	err = f.call(ctx, "Count", func() error {
		for file, n := range f.find(id).nodes {
			if !changeset.Within(file, paths...) {
				continue
			}
			if n.time.After(changed) {
				changed = n.time
			}
			if !n.mode.IsDir() {
				total.Files++
			}
			if n.mode.IsRegular() {
				total.Bytes += int64(len(n.content))
			}
		}
		return nil
	})
	return total, changed, err
}
