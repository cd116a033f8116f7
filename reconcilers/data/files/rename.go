package files

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// A rename can answer EXDEV even within one mount, as between two projects of XFS's quotas. golem then copies (docs/design/checkpoints.md).

// The copy waits in a private directory beside its destination, until it is whole and on the disk. No other place is sure to
// allow the rename. That directory has a random name, so that it is none of the application's, and a link in
// Placement.Markers has the name for the attempt after a crash.
const (
	transitPrefix = ".golem-in-transit-"
	transitMarker = "transit"
)

// MoveOut moves present data to a place in one of golem's directories. It replaces a file there. It copies no directory,
// because another file system may be mounted inside.
func (p Placement) MoveOut(from, to Entry) error {
	err := rename(p.Host, from, to)
	if errors.Is(err, unix.EXDEV) && !from.IsDir() {
		err = p.moveByCopy(from, to)
	}
	return host.Wrap(err, "move aside", from.Path)
}

// moveRestored moves a file or a tree that golem has made into place. It replaces a file there.
func (p Placement) moveRestored(from, to Entry) error {
	err := rename(p.Host, from, to)
	if errors.Is(err, unix.EXDEV) {
		err = p.moveByCopy(from, to)
	}
	return host.Wrap(err, "restore", to.Path)
}

func rename(h *host.Host, from, to Entry) error {
	if err := h.MayChange("rename", to.Path); err != nil {
		return err
	}
	return unix.Renameat(from.Dir, from.Name, to.Dir, to.Name)
}

// moveByCopy removes the original only after a whole copy has its name on the disk. It can be repeated after a crash.
func (p Placement) moveByCopy(from, to Entry) error {
	if from.IsDir() || from.Counts() { // a socket holds nothing
		if err := p.copyDurably(from, to); err != nil {
			return err
		}
	}
	if err := p.Host.MayChange("remove", from.Path); err != nil {
		return err
	}
	now, err := At(from.Dir, path.Join(path.Dir(from.Path), from.Name))
	if err != nil {
		return err
	}
	if now.Stat.Ino != from.Stat.Ino || now.Stat.Mtim != from.Stat.Mtim || now.Stat.Size != from.Stat.Size {
		return errors.New("a program has changed it during the copy; stop that program")
	}
	return os.RemoveAll(host.ProcPath(from.Dir, from.Name))
}

func (p Placement) copyDurably(from, to Entry) error {
	transit, err := p.openTransit(to)
	if err != nil {
		return err
	}
	defer transit.Close()
	copied := Entry{Dir: int(transit.Fd()), Name: to.Name, Path: to.Path, Stat: from.Stat}
	if err := (Copier{}).Copy(context.Background(), from, copied); err != nil {
		return err
	}
	if err := syncCopy(copied); err != nil {
		return err
	}
	if err := rename(p.Host, copied, to); err != nil {
		return err
	}
	if err := p.Host.MayChange("remove", transit.Name()); err != nil {
		return err
	}
	if err := p.removeTransit(to.Dir); err != nil {
		return err
	}
	return host.SyncDir(host.ProcPath(to.Dir, "."))
}

// openTransit creates the directory for a copy beside a destination, in place of one that a crash has left.
func (p Placement) openTransit(to Entry) (*os.File, error) {
	name, err := p.chooseTransitName()
	if err != nil {
		return nil, err
	}
	if err := errors.Join(p.removeTransit(to.Dir), unix.Mkdirat(to.Dir, name, 0o700)); err != nil {
		return nil, err
	}
	e := Entry{Dir: to.Dir, Name: name, Path: path.Join(path.Dir(to.Path), name), Stat: unix.Stat_t{Mode: unix.S_IFDIR}}
	transit, err := e.Open()
	if err != nil {
		return nil, err
	}
	if err := unix.Fstat(int(transit.Fd()), &e.Stat); err != nil || int(e.Stat.Uid) != p.Host.UID {
		return nil, errors.Join(fmt.Errorf("use %s: it does not belong to root", e.Path), transit.Close())
	}
	return transit, nil
}

// chooseTransitName returns the placement's name for such directories. The first call stores it durably.
func (p Placement) chooseTransitName() (string, error) {
	if name, err := p.readTransitName(); name != "" || err != nil {
		return name, err
	}
	markers, err := PrivateDir(p.Host, p.Markers)
	if err != nil {
		return "", err
	}
	defer markers.Close()
	name, fd := transitPrefix+rand.Text(), int(markers.Fd())
	return name, host.Wrap(errors.Join(unix.Symlinkat(name, fd, transitMarker), linux.Syncfs(fd)), "write a marker in", p.Markers)
}

// readTransitName returns "" if the placement has copied nothing yet.
func (p Placement) readTransitName() (name string, _ error) {
	markers, err := OpenDir(p.Host, p.Markers)
	if err == nil {
		defer markers.Close()
		name, err = host.Readlinkat(int(markers.Fd()), transitMarker)
	}
	if host.NoDir(err) {
		return "", nil
	}
	if err == nil && (!strings.HasPrefix(name, transitPrefix) || strings.Contains(name, "/")) {
		return "", fmt.Errorf("read %s: somebody has replaced it", p.Markers)
	}
	return name, err
}

func (p Placement) removeTransit(dir int) error {
	name, err := p.readTransitName()
	if name == "" || err != nil {
		return err
	}
	return os.RemoveAll(host.ProcPath(dir, name))
}

func syncCopy(copied Entry) error {
	if !copied.IsFile() {
		return linux.Syncfs(copied.Dir)
	}
	f, err := copied.Open()
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
