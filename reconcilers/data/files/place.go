package files

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/port/claims"
)

// JournalSuffixes are the suffixes of SQLite's auxiliary files, like the "-wal" of app.db-wal.
var JournalSuffixes = []string{"-wal", "-shm", "-journal"}

// A Placement moves a restored file or tree to its target. It deletes no present data: files that are
// in the way move aside. Call MakeRoom, record that durably, and call MoveIn. Each can be repeated after a crash.
type Placement struct {
	Host     *host.Host
	Restored Entry
	Target   Entry
	// Aside is the path for the present files. It is created when needed, and only root can enter it until HandOver.
	Aside string
	// Markers is the path for golem's own notes on the placement, in a directory that only root can enter, and on the file
	// system of Aside. It is created when needed. The caller deletes it after HandOver.
	Markers string
	// Replaces moves all present files aside, and not only those that the snapshot has, too.
	Replaces bool
	// KeepsExtraChildren leaves a direct child of Target in place if the snapshot lacks that child, even with Replaces.
	KeepsExtraChildren bool
	// ClaimOn returns the properties of a present path that stay as they are.
	ClaimOn func(path string) claims.Claim
	// Spares reports whether MakeRoom must leave a present path alone, like a mount point.
	Spares func(path string) bool
}

// MakeRoom moves aside the present files that must not stay beside the restored ones.
// With Replaces, Aside gets each directory, too: a database refuses its files without the empty ones.
func (p Placement) MakeRoom() error {
	if p.Restored.IsDir() {
		return p.makeRoomIn(p.Restored, p.Target, nil)
	}
	for _, suffix := range JournalSuffixes {
		journal, err := At(p.Target.Dir, p.Target.Path+suffix)
		if err == nil && journal.IsFile() {
			err = p.moveAside(journal, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// makeRoomIn handles one present directory. The snapshot's entry of that name need not exist. In this file, the mirror
// above is that of the entry's directory, and nil for the target.
func (p Placement) makeRoomIn(restored, present Entry, above *mirror) error {
	if !present.IsDir() || (!restored.IsDir() && !p.Replaces) {
		return nil
	}
	dir, err := present.Open()
	if err != nil {
		return err
	}
	defer dir.Close()
	inSnapshot := func(string) (Entry, error) { return Entry{}, nil }
	if restored.IsDir() {
		other, err := restored.Open()
		if err != nil {
			return err
		}
		defer other.Close()
		inSnapshot = func(file string) (Entry, error) { return At(int(other.Fd()), file) }
	}
	own := &mirror{placement: p, parent: above, present: dir}
	defer own.close()
	if p.Replaces && above != nil {
		if err := own.create(); err != nil {
			return err
		}
	}
	return eachName(dir, func(name string) error { return p.makeRoomAt(own, childOf(present.Path, name), inSnapshot) })
}

func (p Placement) makeRoomAt(above *mirror, file string, inSnapshot func(string) (Entry, error)) error {
	dir := int(above.present.Fd())
	// SQLite would apply a stale journal to the restored database, and corrupt it.
	isStaleJournal := slices.ContainsFunc(JournalSuffixes, func(suffix string) bool {
		database, hasSuffix := strings.CutSuffix(file, suffix)
		if !hasSuffix {
			return false
		}
		e, err := inSnapshot(database)
		return err == nil && e.IsFile()
	})
	if p.ClaimOn(file).Content || (p.Spares(file) && !isStaleJournal) {
		return nil
	}
	present, err := At(dir, file)
	if err != nil || !present.Exists() {
		return err
	}
	if p.KeepsExtraChildren && path.Dir(file) == p.Target.Path {
		if restored, err := inSnapshot(file); err != nil || !restored.Exists() {
			return err
		}
	}
	if !present.IsDir() {
		if p.Replaces || isStaleJournal {
			return p.moveAside(present, above)
		}
		return nil
	}
	restored, err := inSnapshot(file)
	if err == nil {
		err = p.makeRoomIn(restored, present, above)
	}
	isSurplus := p.Replaces && !restored.IsDir() && !p.ClaimOn(file).Exists
	if err != nil || !isSurplus {
		return err
	}
	if err := unix.Unlinkat(dir, present.Name, unix.AT_REMOVEDIR); !errors.Is(err, unix.ENOTEMPTY) {
		return host.Wrap(err, "remove", file)
	}
	return nil // the directory has spared files
}

// MoveIn moves the restored files to the target.
func (p Placement) MoveIn() error { return p.moveIn(p.Restored, p.Target.Dir, p.Target.Path, nil) }

func (p Placement) moveIn(restored Entry, dir int, file string, above *mirror) error {
	present, err := At(dir, file)
	switch {
	case err != nil, !restored.Exists():
		return err
	case !present.Exists():
	case p.ClaimOn(file).Content:
		return host.Wrap(os.RemoveAll(host.ProcPath(restored.Dir, restored.Name)), "drop the snapshot's", file)
	case restored.IsDir() && present.IsDir():
		return errors.Join(p.removeTransit(dir), p.mergeDirs(restored, present, above)) // a crash may have come right after a copy
	case !haveSameContent(restored, present):
		if err := p.moveAside(present, above); err != nil {
			return err
		}
	}
	return p.moveRestored(restored, present)
}

// mergeDirs keeps the present directory, since it may be a mount point, or be mounted in a container.
func (p Placement) mergeDirs(restored, present Entry, above *mirror) error {
	from, err := restored.Open()
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := present.Open()
	if err != nil {
		return err
	}
	defer to.Close()
	if err := CopyMetadata(from, to, p.ClaimOn(present.Path)); err != nil { // first, so that no private file is open meanwhile
		return err
	}
	own := &mirror{placement: p, parent: above, present: to}
	defer own.close()
	for hasMoved := true; hasMoved; { // some file systems skip names while a directory shrinks
		hasMoved = false
		err := eachName(from, func(name string) error {
			child, err := At(int(from.Fd()), childOf(present.Path, name))
			if err != nil {
				return err
			}
			hasMoved = true
			return p.moveIn(child, int(to.Fd()), child.Path, own)
		})
		if _, seekErr := from.Seek(0, io.SeekStart); err != nil || seekErr != nil {
			return errors.Join(err, seekErr)
		}
	}
	return errors.Join(present.SetTimes(restored), host.Wrap(unix.Unlinkat(restored.Dir, restored.Name, unix.AT_REMOVEDIR), "finish", present.Path))
}

// haveSameContent reports whether two files or links are known to be equal.
func haveSameContent(a, b Entry) bool {
	if a.Stat.Size != b.Stat.Size || a.IsDir() || b.IsDir() {
		return false
	}
	first, firstErr := host.ObserveAt(a.Dir, a.Name, 0)
	second, secondErr := host.ObserveAt(b.Dir, b.Name, 0)
	return firstErr == nil && secondErr == nil && first.SameContent(second)
}

// moveAside moves a present entry to its place at or below p.Aside. It overwrites no other content there.
func (p Placement) moveAside(e Entry, above *mirror) (err error) {
	place := p.asideOf(e.Path)
	var dir *os.File
	if above != nil {
		dir, err = above.open()
	} else if dir, err = OpenDir(p.Host, path.Dir(place)); err == nil {
		defer dir.Close()
	}
	if err != nil {
		return err
	}
	free, err := At(int(dir.Fd()), place)
	for n := 1; err == nil && free.Exists() && !IsCopyOf(e, free); n++ {
		free, err = At(int(dir.Fd()), fmt.Sprintf("%s.~%d~", place, n))
	}
	if err != nil {
		return err
	}
	return p.MoveOut(e, free)
}

// IsCopyOf reports whether an entry is the copy of a file that an interrupted MoveOut has made.
func IsCopyOf(original, e Entry) bool {
	isAlike := e.Stat.Ino != original.Stat.Ino && e.Stat.Mode == original.Stat.Mode && e.Stat.Mtim == original.Stat.Mtim
	return isAlike && haveSameContent(original, e)
}

// OpenDir opens a directory whose path has no links.
func OpenDir(h *host.Host, dir string) (*os.File, error) {
	fd, err := h.OpenDir(dir)
	if err != nil {
		return nil, host.Wrap(err, "open", dir)
	}
	return os.NewFile(uintptr(fd), dir), nil
}

// PrivateDir opens a directory that only golem's user can enter, and creates it if it is missing.
func PrivateDir(h *host.Host, dir string) (*os.File, error) {
	err := With(h, dir, func(e Entry) error {
		if e.Exists() {
			return nil
		}
		return host.Wrap(unix.Mkdirat(e.Dir, e.Name, 0o700), "create", dir)
	})
	if err != nil {
		return nil, err
	}
	opened, err := OpenDir(h, dir)
	if err != nil {
		return nil, err
	}
	var st unix.Stat_t
	if err := unix.Fstat(int(opened.Fd()), &st); err != nil || int(st.Uid) != h.UID {
		return nil, errors.Join(fmt.Errorf("use %s: it does not belong to root", dir), opened.Close())
	}
	return opened, nil
}

// Prune deletes the entries at or below top that match, in a tree that golem created. Their directories keep their times.
func Prune(h *host.Host, top string, matches func(path string) bool) error {
	return Walker{Visit: func(e Entry) error {
		if !matches(e.Path) {
			return nil
		}
		dir, err := At(e.Dir, ".")
		if err == nil {
			err = host.Wrap(os.RemoveAll(host.ProcPath(e.Dir, e.Name)), "remove", e.Path)
		}
		return cmp.Or(err, dir.SetTimes(dir), fs.SkipDir)
	}}.Walk(h, top)
}

// RemoveAll deletes a tree that golem created. A missing tree is no error.
func RemoveAll(h *host.Host, top string) error {
	err := With(h, top, func(e Entry) error { return host.Wrap(os.RemoveAll(host.ProcPath(e.Dir, e.Name)), "remove", top) })
	if host.NoDir(err) {
		return nil
	}
	return err
}
