package place

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/state"
)

// FindParents adds the missing parent directories to t.Replacement. It records them in the journal, together with the
// metadata of the existing parents.
func FindParents(w *port.World, t *port.Turn) error {
	r := t.Replacement
	if r.To.Type == host.Absent {
		return nil
	}
	above, err := w.Look("/")
	if err != nil {
		return err
	}
	for _, dir := range slices.Backward(host.Ancestors(r.Path)) {
		n, err := w.Look(dir)
		switch {
		case err != nil:
			return err
		case n.Type == host.Dir:
			if err := recordParent(w, t, dir); err != nil {
				return err
			}
		case n.Type == host.Absent:
			n = madeParent(w, t, dir, above)
			r.Parents = append(r.Parents, replace.PathNode{Path: dir, Node: n})
			w.SetPlanned(dir, n)
		default:
			return fmt.Errorf("%s cannot be: %s is a %s, not a directory", host.Quoted(r.Path), host.Quoted(dir), n.Type)
		}
		above = n
	}
	return nil
}

// FindParentsBelowLinks is FindParents, but refuses to create the directory that a link leads to. The disk with that
// directory may not be mounted, and would later hide the data.
func FindParentsBelowLinks(w *port.World, t *port.Turn) error {
	for _, g := range t.Set {
		if via := t.Via[g.Key]; len(via) > 0 {
			if err := w.CheckPlace(port.Place{Real: t.Resource, Via: via}); err != nil {
				return err
			}
		}
		for _, link := range t.Via[g.Key] {
			at, err := w.Resolve(link, true)
			if err != nil {
				return err
			}
			if n, err := w.Look(at.Real); err == nil && n.Type == host.Absent {
				return &port.AttrError{Glyph: g, Summary: "Dangling symbolic link", Err: fmt.Errorf(
					"%s is a link to %s, which does not exist. Mount its disk, or create that directory", host.Quoted(link), host.Quoted(at.Real))}
			}
		}
	}
	return FindParents(w, t)
}

// MadeBy lists the directories that golem made for a step, outermost first.
func MadeBy(s *state.Step) []string {
	var made []string
	for _, change := range s.Ledger {
		isNewDirEntry := change.Sort == port.PathSort && change.Before == nil
		if body, ok := port.ReadLedger(change.After); ok && isNewDirEntry && body.Made {
			made = append(made, change.Resource)
		}
	}
	return made
}

// MadeBeneath lists the parent directories below top that golem created, outermost first.
func MadeBeneath(w *port.World, top string) []string {
	var made []string
	for _, entry := range w.Ledger {
		if entry == nil || entry.Sort != port.PathSort || !host.Beneath(entry.Resource, top) {
			continue
		}
		if body, ok := w.MadeDir(entry.Resource); ok && body.Made {
			made = append(made, entry.Resource)
		}
	}
	slices.Sort(made)
	return made
}

// NotRestored begins the reason that is stored with a backup, if an undo could not put the old file back at its path.
const NotRestored = "the original could not be restored: "

// MovedOff returns a message if a parent of path has been replaced by a non-directory, and "" otherwise.
// An example is a link that a non-root user made, which golem does not follow.
func MovedOff(w *port.World, path string) string {
	for _, dir := range slices.Backward(host.Ancestors(path)) {
		if n, err := w.Look(dir); err == nil && n.Type != host.Dir && n.Type != host.Absent {
			return fmt.Sprintf("%s is a %s now", host.Quoted(dir), n.Type)
		}
	}
	return ""
}

// madeParent returns the node for a missing parent directory. If golem recorded the directory before somebody removed it,
// that metadata is reused. Otherwise it gets mode 0755 and the owner of the directory above.
func madeParent(w *port.World, t *port.Turn, dir string, above host.Node) host.Node {
	if body, ok := w.MadeDir(dir); ok && !body.Made {
		return body.Node
	}
	n := port.ParentNode(w.Host, above)
	t.SetLedger(w, dir, &port.LedgerBody{Made: true, Node: n})
	return n
}

// recordParent saves an existing directory's metadata in the journal, so that a repair can recreate it.
func recordParent(w *port.World, t *port.Turn, dir string) error {
	if t.Step.After == nil {
		return nil // the path will no longer be managed, so it needs no repair
	}
	_, recorded := w.MadeDir(dir)
	_, made := w.Planned(dir) // a directory that this run creates is already tracked
	if recorded || made || w.HasPathRecord(dir) {
		return nil
	}
	n, err := w.Host.Observe(w.Dirs, dir, 0)
	if err != nil {
		return err
	}
	n.Links, n.Mtime, n.Mount = 0, 0, false
	body := &port.LedgerBody{Node: n}
	if l := Provenances(w)[dir]; l != nil && l.Package != "" && l.Before.Type == host.Absent {
		body.BroughtBy = l.Package
	}
	t.SetLedger(w, dir, body)
	return nil
}

// CheckWritable rejects a planned change that a read-only mount, a missing permission, a protected directory or a full
// disk would stop half way.
func CheckWritable(w *port.World, t *port.Turn) error {
	r := t.Replacement
	dir, name := host.Split(r.Path)
	for {
		n, planned := w.Planned(dir)
		existsNow := !planned || (n.Type == host.Dir && w.DirExists(dir))
		if existsNow || dir == "/" {
			break // the nearest directory that is there now
		}
		dir, _ = host.Split(dir)
	}
	fd, err := w.Dirs.Fd(dir)
	if err != nil {
		return fmt.Errorf("open %s: %w", host.Quoted(dir), err)
	}
	getsOtherOwner := r.To.Type != host.Absent && r.To.UID != host.Any && r.To.UID != w.Host.UID
	if w.Host.UID != 0 && getsOtherOwner && r.Way() != replace.WayOver {
		return fmt.Errorf("%s would belong to %s, and only root gives files to others. Run golem as root", host.Quoted(r.Path), w.Host.UserName(r.To.UID))
	}
	if r.Way() == replace.WayMeta || r.Way() == replace.WayOver {
		return mayChange(w, fd, name, r)
	}
	if err := checkDir(w, fd, dir); err != nil {
		return err
	}
	return CheckRoom(w, fd, r)
}

// mayChange checks the permissions for changing an object in place.
func mayChange(w *port.World, fd int, name string, r *replace.Replacement) error {
	err := unix.Faccessat(fd, name, unix.W_OK, unix.AT_EACCESS|unix.AT_SYMLINK_NOFOLLOW)
	if errors.Is(err, unix.EROFS) || (r.Way() == replace.WayOver && errors.Is(err, unix.EACCES)) {
		return fmt.Errorf("write %s: %w", host.Quoted(r.Path), err)
	}
	isOwn := r.From.UID == w.Host.UID || r.From.UID == host.Any // host.Any: golem creates the path earlier in this run
	if r.Way() == replace.WayMeta && w.Host.UID != 0 && !isOwn {
		return fmt.Errorf("change %s: it belongs to %s", host.Quoted(r.Path), w.Host.UserName(r.From.UID))
	}
	return nil
}

// checkDir checks that golem can create and remove entries in a directory. It caches the result.
func checkDir(w *port.World, fd int, dir string) error {
	checked := port.Remember(w, "writable directories", func() *sync.Map { return &sync.Map{} })
	if known, ok := checked.Load(dir); ok {
		err, _ := known.(error)
		return err
	}
	err := unix.Faccessat(fd, ".", unix.W_OK|unix.X_OK, unix.AT_EACCESS)
	if errors.Is(err, unix.EACCES) {
		err = fmt.Errorf("write in %s: %w. Run golem as root", host.Quoted(dir), err)
	} else if err != nil {
		err = fmt.Errorf("write in %s: %w", host.Quoted(dir), err)
	} else if n, lerr := host.ObserveAt(fd, ".", 0); lerr == nil {
		err = host.CheckFlags(dir, n)
	}
	checked.Store(dir, err)
	return err
}

// CheckRoom refuses a large file if the file system has no room for it.
func CheckRoom(w *port.World, fd int, r *replace.Replacement) error {
	const large = 1 << 20
	if r.To.Type != host.File || r.To.Size < large {
		return nil
	}
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd, &st); err != nil {
		return nil // the free space is unknown, so let the write try
	}
	if free := int64(st.Bavail) * int64(st.Bsize); st.Blocks > 0 && free < r.To.Size {
		return fmt.Errorf("write %s: no room for %s, only %s free", host.Quoted(r.Path), phrases.BytesText(r.To.Size), phrases.BytesText(free))
	}
	return nil
}
