package swap

import (
	"context"
	"fmt"
	"time"

	"golem/reconcilers/host"
)

// A Batch does replacements that share their syncs. NewBatch makes one; close it.
type Batch struct {
	Host *host.Host
	Dirs *host.Dirs
	// Timeout bounds one command that tests a new file.
	Timeout time.Duration
	// Around, where set, gives a directory that is gone above a path, to be made anew. An undo sets it. Without
	// it, a change in a directory that is gone fails, since the host is not as the plan saw it.
	Around func(dir string, above host.Node) host.Node

	blobs host.Blobs
	keep  Keeper
	// each says that every object is synced on its own. That is right for one or two, where a sync
	// of the whole file system would wait for everybody's data.
	each  bool
	dirty map[string]bool   // directories with changed names
	made  map[string]string // the temporary names of new files that are not moved in yet, by path
	// owners has whose a new file is at first, by its directory: the same for all that are made in it.
	owners map[string]owner
	all    bool // something changed that only a sync of the whole file system covers
	// objects has the paths that need a sync of their own once they have their names.
	objects []string
}

// NewBatch makes a batch for some size replacements. Without a Keeper it saves nothing.
func NewBatch(h *host.Host, blobs host.Blobs, keep Keeper, size int) *Batch {
	return &Batch{Host: h, Dirs: h.NewDirs(), blobs: blobs, keep: keep, each: size <= 2, dirty: map[string]bool{}, made: map[string]string{}, owners: map[string]owner{}}
}

// Close lets go of the directories that the batch holds open.
func (b *Batch) Close() { b.Dirs.Close() }

// Run saves the bytes that would be lost (door.go). It makes all new objects beside their targets and
// syncs them, then moves them in, in order, and syncs again. It stops at the first error and returns
// which replacement failed. The caller then undoes what was done.
func (b *Batch) Run(ctx context.Context, all []*Replacement) (failed int, err error) {
	for i, s := range all {
		if err := b.admit(s); err != nil {
			return i, err
		}
	}
	for i, s := range all {
		if err := ctx.Err(); err != nil {
			return i, err
		}
		if err := b.Prepare(s); err != nil {
			return i, err
		}
	}
	if err := b.sync("temps"); err != nil {
		return len(all) - 1, err
	}
	for i, s := range all {
		if err := ctx.Err(); err != nil {
			return i, err
		}
		if err := b.commit(ctx, s); err != nil {
			return i, err
		}
		delete(b.made, s.Path)
	}
	if err := b.sync("names"); err != nil {
		return len(all) - 1, err
	}
	return -1, nil
}

// Prepare makes missing parents, and the new object beside its target where one is needed.
func (b *Batch) Prepare(s *Replacement) error {
	for _, up := range s.Parents {
		if err := b.MakeParent(up); err != nil {
			return err
		}
	}
	if w := s.Way(); w != wayMake && w != waySwap {
		return nil
	}
	if b.Around != nil {
		if err := b.makePlace(s); err != nil || s.Way() == WayNone {
			return err
		}
	}
	if s.From.Mount {
		return fmt.Errorf("replace %s: something is mounted on it", host.Quoted(s.Path))
	}
	fd, _, err := b.dirOf(s.Path)
	if err != nil {
		return err
	}
	switch {
	case s.LinkTo != "":
		err = b.makeName(fd, s)
	case s.To.Type == host.File:
		err = b.makeFile(fd, s)
	case s.To.Type == host.Link:
		err = b.makeLink(fd, s)
	case s.To.Type == host.Dir:
		err = b.makeDir(fd, s)
	default:
		err = fmt.Errorf("make %s: a %s cannot be made", host.Quoted(s.Path), s.To.Type)
	}
	if err != nil {
		b.discard(fd, s)
	} else if s.To.Type != host.Dir {
		b.made[s.Path] = s.Temp
	}
	return err
}

// dirOf opens the directory of a path, and returns the path's name in it.
func (b *Batch) dirOf(path string) (fd int, name string, err error) {
	dir, name := host.Split(path)
	fd, err = b.Dirs.Fd(dir)
	if err != nil {
		return -1, name, fmt.Errorf("open %s: %w", host.Quoted(dir), err)
	}
	return fd, name, nil
}
