package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// A Reversal holds the data for undoing a step on one path.
type Reversal struct {
	Path          string
	Before, After host.Node
	Temp          string   // the temporary name that the step used
	Made          []string // directories that the step made, outermost first
	// AsideWas is set if the change moved a purged directory back into place. It has the mode and owner that the directory
	// had before that change.
	AsideWas *host.Node
	// Around returns the metadata for recreating a missing parent directory; see Batch.Around.
	Around func(dir string, above host.Node) host.Node
}

// Undo restores a path to its state before a step. It also succeeds if the step never ran, ran partly, or is already undone.
//
// If the path matches neither Before nor After, somebody else changed it, and Undo backs it up first. An object that
// cannot be backed up, like a directory, stays, and Before becomes a backup instead. Undo removes the directories that
// the step created if they are empty, and recreates missing parents.
func Undo(ctx context.Context, h *host.Host, blobs host.Blobs, keep Keeper, u Reversal) error {
	b := NewBatch(h, blobs, keep, 1)
	defer b.Close()
	b.Around = u.Around
	if err := b.ClearTemp(u); err != nil {
		return err
	}
	now, err := h.Observe(b.Dirs, u.Path, 0)
	if err != nil {
		return err
	}
	if now.Type == host.Dir && u.Before.Type == host.Absent {
		if now, err = b.readyForAside(ctx, u, now); err != nil {
			return err
		}
	}
	back, err := b.revert(nil, u, now)
	if err == nil {
		err = b.runBack(ctx, back)
	}
	if err != nil {
		return err
	}
	return b.RemoveMade(u.Made)
}

// UndoAll restores several paths, with shared disk syncs. It removes the new files, then the given new directories
// (and no others), and then restores the old files. The optional callback may reorder those restores and provide their
// content.
func (b *Batch) UndoAll(ctx context.Context, all []Reversal, made []string, supply func([]*Replacement) error) error {
	slices.SortFunc(all, func(a, b Reversal) int { return cmp.Compare(a.Path, b.Path) })
	for _, u := range all {
		if err := b.ClearTemp(u); err != nil {
			return err
		}
	}
	off, err := b.revertAll(all, func(u *Reversal, now host.Node) bool {
		hadNoFile := u.Before.Type == host.Absent || u.Before.Type == host.Dir
		u.Before = host.Nothing()
		return hadNoFile && now.Type != host.Dir
	})
	if err == nil {
		err = b.runBack(ctx, off)
	}
	if err == nil {
		err = b.RemoveMade(made)
	}
	if err != nil {
		return err
	}
	on, err := b.revertAll(all, func(u *Reversal, now host.Node) bool {
		if now.Type == host.Dir {
			u.After = host.Nothing() // a directory that is still there holds somebody's files
		}
		onlySupplied := u.Before.Type == host.File && u.Before.Blob == "" // not in the journal: it comes from an archive, say, and needs no backup
		return u.Before.Type != host.Absent && !(onlySupplied && u.Foreign(now))
	})
	if err == nil && supply != nil {
		err = supply(on)
	}
	if err != nil {
		return err
	}
	return b.runBack(ctx, on)
}

// revertAll returns the replacements that restore the paths which the filter accepts. The filter gets each path's
// current state, and a copy of its Reversal that it may modify.
func (b *Batch) revertAll(all []Reversal, pick func(*Reversal, host.Node) bool) (back []*Replacement, err error) {
	for _, u := range all {
		now, err := b.Host.Observe(b.Dirs, u.Path, 0)
		if err == nil && pick(&u, now) {
			back, err = b.revert(back, u, now)
		}
		if err != nil {
			return nil, err
		}
	}
	return back, nil
}

// revert appends the replacement that restores u.Before, if one is needed. It also makes any necessary backup.
func (b *Batch) revert(back []*Replacement, u Reversal, now host.Node) ([]*Replacement, error) {
	s := &Replacement{Path: u.Path, From: now, To: u.Before, Temp: u.Temp, Known: now.Hash} // golem wrote this content, or backs it up below
	switch {
	case s.Way() == WayNone:
		return back, nil
	case u.Foreign(now):
		return back, b.KeepBefore(u, now)
	}
	return append(back, s), b.KeepForeign(u, now)
}

// runBack runs the replacements of an undo.
func (b *Batch) runBack(ctx context.Context, back []*Replacement) error {
	if len(back) == 0 {
		return nil
	}
	if failed, err := b.Run(ctx, back); err != nil {
		return b.explain(back[failed].Path, err)
	}
	return nil
}

// readyForAside prepares to undo a change that moved a purged directory back into place. It restores the directory's
// earlier mode and owner. The returned node has Aside set, so that golem renames the directory instead of deleting it.
func (b *Batch) readyForAside(ctx context.Context, u Reversal, now host.Node) (host.Node, error) {
	if u.AsideWas != nil {
		err := b.runBack(ctx, []*Replacement{{Path: u.Path, From: now, To: *u.AsideWas, Temp: u.Temp}})
		if err == nil {
			now, err = b.Host.Observe(b.Dirs, u.Path, 0)
		}
		if err != nil {
			return now, err
		}
	}
	now.Aside = u.After.Aside
	return now, nil
}

// explain adds a hint to EPERM if the path or its directory is immutable or append-only.
func (b *Batch) explain(path string, err error) error {
	if !errors.Is(err, unix.EPERM) {
		return err
	}
	dir, _ := host.Split(path)
	for _, p := range []string{path, dir} {
		now, lookErr := b.Host.Observe(b.Dirs, p, 0)
		if lookErr != nil {
			continue
		}
		if flag := host.CheckFlags(p, now); flag != nil {
			return fmt.Errorf("%w: %w", err, flag)
		}
	}
	return err
}

// Foreign reports whether somebody else put an object at the path that cannot be backed up, like a directory.
func (u Reversal) Foreign(now host.Node) bool {
	return !Keepable(now.Type) && now.Type != u.Before.Type && now.Type != u.After.Type
}

// KeepBefore lists the path's earlier file as a backup, for an undo that cannot put it back. The journal already has
// its content.
func (b *Batch) KeepBefore(u Reversal, now host.Node) error {
	if u.Before.Type == host.Absent || !Keepable(u.Before.Type) {
		return nil
	}
	return b.keep(u.Path, u.Before, host.PlaceTaken(now.Type), nil)
}

// KeepForeign backs up the object at the path, unless it is a directory or matches u.Before or u.After.
func (b *Batch) KeepForeign(u Reversal, now host.Node) error {
	isKnown := now.SameContent(u.Before) || now.SameContent(u.After)
	if now.Type == host.Absent || now.Type == host.Dir || isKnown {
		return nil
	}
	return b.KeepAt(u.Path, now)
}

// ClearTemp removes the new or old object that a failed attempt left under the temporary name.
// Any other object there was written by somebody else during the swap, and is backed up or moved back to the path.
func (b *Batch) ClearTemp(u Reversal) error {
	fd, name, err := b.dirOf(u.Path)
	if host.NoDir(err) {
		return nil
	}
	if err != nil {
		return err
	}
	left, err := host.ObserveAt(fd, u.Temp, 0)
	if err != nil {
		return fmt.Errorf("look at what was left beside %s: %w", host.Quoted(u.Path), err)
	}
	if left.Type == host.Absent {
		return nil
	}
	dir, _ := host.Split(u.Path)
	b.dirty[dir] = true
	if !u.Foreign(left) {
		if err := b.keepRaced(fd, u, left); err != nil {
			return err
		}
		err := b.unlinkTemp(fd, u.Path, u.Temp, left.Type)
		if !errors.Is(err, unix.ENOTEMPTY) {
			return err
		}
	}
	if err := b.putBack(fd, name, u.Path, u.Temp); err != nil {
		return err
	}
	if left, err = host.ObserveAt(fd, u.Temp, 0); err != nil || left.Type == host.Absent {
		return err
	}
	return b.unlinkTemp(fd, u.Path, u.Temp, left.Type)
}

// unlinkTemp removes the object with a path's temporary name.
func (b *Batch) unlinkTemp(dirfd int, path, temp string, is host.Type) error {
	flag := 0
	if is == host.Dir {
		flag = unix.AT_REMOVEDIR
	}
	if err := b.Host.MayChange("unlink", path); err != nil {
		return err
	}
	return host.Wrap(unix.Unlinkat(dirfd, temp, flag), "remove what was left beside", path)
}

// keepRaced backs up the object under the temporary name, if somebody else wrote it during the swap.
//
// An unknown file there may also be golem's own, half written. It can be somebody else's only if the exchange has
// happened, in which case the new object is at the path.
func (b *Batch) keepRaced(dirfd int, u Reversal, left host.Node) error {
	if left.Type == host.Dir || left.SameContent(u.Before) || left.SameContent(u.After) {
		return nil
	}
	if left.Type == host.File {
		now, err := b.Host.Observe(b.Dirs, u.Path, 0)
		if err != nil {
			return err
		}
		if now.Type != u.After.Type || (now.Type == host.File && now.Hash != u.After.Hash) {
			return nil
		}
	}
	return b.keepOpen(dirfd, u.Temp, u.Path, left, inTheWay)
}

// RemoveMade removes the directories that a step made, innermost first, where they are empty.
func (b *Batch) RemoveMade(made []string) error {
	for i := len(made) - 1; i >= 0; i-- {
		fd, name, err := b.dirOf(made[i])
		if host.NoDir(err) {
			continue
		}
		if err != nil {
			return err
		}
		if err := b.Host.MayChange("rmdir", made[i]); err != nil {
			return err
		}
		b.Dirs.Drop(made[i])
		err = unix.Unlinkat(fd, name, unix.AT_REMOVEDIR)
		isGoneOrInUse := errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTEMPTY) || errors.Is(err, unix.ENOTDIR)
		if err != nil && !isGoneOrInUse {
			return fmt.Errorf("remove %s: %w", host.Quoted(made[i]), err)
		}
		dir, _ := host.Split(made[i])
		b.dirty[dir] = true
	}
	return b.sync("names")
}
