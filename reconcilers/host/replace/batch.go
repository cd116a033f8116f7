package replace

import (
	"context"
	"fmt"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/selinux"
)

// A Batch applies several replacements with shared disk syncs. Create it with NewBatch, and close it after use.
type Batch struct {
	Host *host.Host
	Dirs *host.Dirs
	// Timeout limits each validate command.
	Timeout time.Duration
	// Around, if set, returns the metadata for recreating a missing parent directory. An undo sets it.
	// Without it, a missing parent is an error, because the host has changed since the plan.
	Around func(dir string, above host.Node) host.Node

	blobs host.Blobs
	keep  Keeper
	// each is true if every file and directory gets its own fsync. For one or two paths, that is faster than syncing the
	// whole file system, which would wait for other programs' writes.
	each  bool
	dirty map[string]bool   // directories whose entries changed
	made  map[string]string // by path, the temporary names of new files that are not yet renamed into place
	// owners caches, per directory, the owner that a newly created file gets.
	owners map[string]owner
	all    bool // something changed that only a sync of the whole file system covers
	// objects lists the paths that need their own fsync after the rename.
	objects []string
	// unlabelled lists the new paths that need the policy's SELinux label after the rename.
	unlabelled []string
}

// NewBatch returns a Batch. size is the expected number of paths. With a nil Keeper, it makes no backups.
func NewBatch(h *host.Host, blobs host.Blobs, keep Keeper, size int) *Batch {
	return &Batch{
		Host: h, Dirs: h.NewDirs(), blobs: blobs, keep: keep, each: size <= 2,
		dirty: map[string]bool{}, made: map[string]string{}, owners: map[string]owner{},
	}
}

// Close closes the batch's open directories.
func (b *Batch) Close() { b.Dirs.Close() }

// Run applies the replacements. It backs up content that would be lost (door.go), creates all new objects under
// temporary names, syncs, renames them into place in order, and syncs again. It stops at the first error and returns the
// index of the failed replacement. The caller must then undo the batch.
func (b *Batch) Run(ctx context.Context, all []*Replacement) (failed int, err error) {
	defer func() { b.unlabelled = nil }()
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
	if err := selinux.LabelNew(b.Host, b.unlabelled...); err != nil {
		return len(all) - 1, err
	}
	if err := b.sync("names"); err != nil {
		return len(all) - 1, err
	}
	return -1, nil
}

// Prepare creates missing parent directories and, if needed, the new object under its temporary name.
func (b *Batch) Prepare(s *Replacement) error {
	for _, up := range s.Parents {
		if err := b.MakeParent(up); err != nil {
			return err
		}
	}
	s.keepLabel()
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
		err = b.makeHardLink(fd, s)
	case s.To.Type == host.File:
		err = b.makeFile(fd, s)
	case s.To.Type == host.Link:
		err = b.makeLink(fd, s)
	case s.To.Type == host.Dir:
		err = b.makeDir(fd, s)
	default:
		err = fmt.Errorf("make %s: a %s cannot be made", host.Quoted(s.Path), s.To.Type)
	}
	if err == nil {
		err = b.labelTemp(fd, s)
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
