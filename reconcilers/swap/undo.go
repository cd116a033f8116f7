package swap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// A Reversal is what has to be known of a step on a path to undo it.
type Reversal struct {
	Path          string
	Before, After host.Node
	Temp          string   // the name beside the path that the step used
	Made          []string // directories that the step made, outermost first
	// AsideWas is that of the step's Replacement.
	AsideWas *host.Node
	// Around is that of a Batch.
	Around func(dir string, above host.Node) host.Node
}

// Undo returns a path to what stood there before a step. It succeeds if the step never ran, ran half
// way, or was undone already.
//
// What stands at the path and is neither the before nor the after was put there by someone else, and
// is kept first. If it cannot be kept, like somebody's directory, it stays, and the before is kept
// instead. The directories that the step made go if they are empty. Those that somebody removed
// around the path are made again for what comes back.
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

// UndoAll is Undo for the paths of one step, which share their syncs. The files that the step made go first, then the
// directories in made. Then the originals come back; supply, where set, may order them and say where their bytes are. No
// other directory is removed.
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
		onlySupplied := u.Before.Type == host.File && u.Before.Blob == "" // such bytes need no backup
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

// revertAll is revert for the paths that pick chooses. pick may change its copy of the Reversal.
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

// revert appends the replacement that leads a path from now to u.Before, if there is one. It makes the backups.
func (b *Batch) revert(back []*Replacement, u Reversal, now host.Node) ([]*Replacement, error) {
	s := &Replacement{Path: u.Path, From: now, To: u.Before, Temp: u.Temp, Known: now.Hash} // golem's own, or kept below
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

// readyForAside gives a directory that the step brought back the mode and owner with which it lay aside, and returns it with its
// name there.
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

// explain says which flag of a path, or of its directory, forbids what failed.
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

// Foreign says that something stands at the path which the journal cannot keep, and which golem did
// not put there.
func (u Reversal) Foreign(now host.Node) bool {
	return !Keepable(now.Type) && now.Type != u.Before.Type && now.Type != u.After.Type
}

// KeepBefore keeps what cannot go back to its place, from the bytes that the journal has of it.
func (b *Batch) KeepBefore(u Reversal, now host.Node) error {
	if u.Before.Type == host.Absent || !Keepable(u.Before.Type) {
		return nil
	}
	return b.keep(u.Path, u.Before, host.PlaceTaken(now.Type), nil)
}

// KeepForeign keeps what stands at the path, unless the step or golem before the step put it there.
func (b *Batch) KeepForeign(u Reversal, now host.Node) error {
	if now.Type == host.Absent || now.Type == host.Dir || now.SameContent(u.Before) || now.SameContent(u.After) {
		return nil
	}
	return b.KeepAt(u.Path, now)
}

// ClearTemp removes what a dead or failed attempt left beside the path: the new object, or the old
// one that it displaced. If it is anything else, it came off the path in a race: it is kept, or goes
// back to its place.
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

// keepRaced keeps what has the temporary name, if it came off the path in a race.
//
// A file with that name may also be golem's own, half written. It is somebody else's only if the new
// object was exchanged with it, and then the new object is at the path.
func (b *Batch) keepRaced(dirfd int, u Reversal, left host.Node) error {
	if left.Type == host.Dir || left.SameContent(u.Before) || left.SameContent(u.After) {
		return nil
	}
	if left.Type == host.File {
		now, err := b.Host.Observe(b.Dirs, u.Path, 0)
		if err != nil {
			return err
		}
		if now.Type != u.After.Type || now.Type == host.File && now.Hash != u.After.Hash {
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
		if err != nil && !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.ENOTEMPTY) && !errors.Is(err, unix.ENOTDIR) {
			return fmt.Errorf("remove %s: %w", host.Quoted(made[i]), err)
		}
		dir, _ := host.Split(made[i])
		b.dirty[dir] = true
	}
	return b.sync("names")
}
