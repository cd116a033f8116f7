package files

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/system/linux"
)

// A rename can answer EXDEV even within one mount, as between two projects of XFS's quotas. golem then copies (ADR 0175).

// transitName is a private directory beside the destination. It has the copy until that is whole and on the disk.
const transitName = ".golem-in-transit"

// MoveOut moves present data to a place in one of golem's directories. It replaces a file there. It copies no directory,
// because another file system may be mounted inside.
func MoveOut(h *host.Host, from, to Entry) error {
	err := rename(h, from, to)
	if errors.Is(err, unix.EXDEV) && !from.IsDir() {
		err = moveByCopy(h, from, to)
	}
	return host.Wrap(err, "move aside", from.Path)
}

// moveRestored moves a file or a tree that golem has made into place. It replaces a file there.
func moveRestored(h *host.Host, from, to Entry) error {
	err := rename(h, from, to)
	if errors.Is(err, unix.EXDEV) {
		err = moveByCopy(h, from, to)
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
func moveByCopy(h *host.Host, from, to Entry) error {
	if from.IsDir() || from.Counts() { // a socket holds nothing
		if err := copyDurably(h, from, to); err != nil {
			return err
		}
	}
	if err := h.MayChange("remove", from.Path); err != nil {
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

func copyDurably(h *host.Host, from, to Entry) error {
	transit, err := openTransit(h, to)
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
	if err := rename(h, copied, to); err != nil {
		return err
	}
	if err := h.MayChange("remove", transit.Name()); err != nil {
		return err
	}
	if err := removeTransit(to.Dir); err != nil {
		return err
	}
	return host.SyncDir(host.ProcPath(to.Dir, "."))
}

// openTransit creates transitName beside a destination, in place of one that a crash has left.
func openTransit(h *host.Host, to Entry) (*os.File, error) {
	if err := errors.Join(removeTransit(to.Dir), unix.Mkdirat(to.Dir, transitName, 0o700)); err != nil {
		return nil, err
	}
	e := Entry{Dir: to.Dir, Name: transitName, Path: path.Join(path.Dir(to.Path), transitName), Stat: unix.Stat_t{Mode: unix.S_IFDIR}}
	transit, err := e.Open()
	if err != nil {
		return nil, err
	}
	if err := unix.Fstat(int(transit.Fd()), &e.Stat); err != nil || int(e.Stat.Uid) != h.UID {
		return nil, errors.Join(fmt.Errorf("use %s: it does not belong to root", e.Path), transit.Close())
	}
	return transit, nil
}

func removeTransit(dir int) error { return os.RemoveAll(host.ProcPath(dir, transitName)) }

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
