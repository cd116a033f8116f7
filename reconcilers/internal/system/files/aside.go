package files

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/claims"
)

// modelName is an empty directory in Placement.Aside. It keeps the owner and mode of the target until HandOver, because MoveIn
// gives the target those of the snapshot.
const modelName = ".golem-owner-and-mode"

// openAside opens a directory for present files. It creates a missing one like the directory that the files come from.
func (p Placement) openAside(dir string) (*os.File, error) {
	if dir == p.Aside {
		return p.openTop()
	}
	opened, err := OpenDir(p.Host, dir)
	if !errors.Is(err, fs.ErrNotExist) || !host.Beneath(dir, p.Aside) {
		return opened, err
	}
	parent, err := p.openAside(path.Dir(dir))
	if err != nil {
		return nil, err
	}
	defer parent.Close()
	model, err := OpenDir(p.Host, p.Target.Path+strings.TrimPrefix(dir, p.Aside))
	if err != nil {
		return nil, err
	}
	defer model.Close()
	opened, err = PrivateDir(p.Host, dir)
	if err != nil {
		return nil, err
	}
	copyFlags(model, opened)
	if err := CopyMetadata(model, opened, claims.Claim{}); err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	return opened, nil
}

// openTop opens p.Aside. If all files move aside, it first notes the target's owner and mode there.
func (p Placement) openTop() (*os.File, error) {
	top, err := PrivateDir(p.Host, p.Aside)
	if err != nil || !p.Replaces {
		return top, err
	}
	if err := p.noteModel(top); err != nil {
		return nil, errors.Join(err, top.Close())
	}
	return top, nil
}

// noteModel writes the model while top has nothing else. So a crash in between is mended, and no directory that was there
// before ever gets a model.
func (p Placement) noteModel(top *os.File) error {
	names, err := top.Readdirnames(2)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return name != modelName }) {
		return nil
	}
	if err := unix.Mkdirat(int(top.Fd()), modelName, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return host.Wrap(err, "create a directory in", p.Aside)
	}
	model, err := openModel(top)
	if err != nil {
		return err
	}
	defer model.Close()
	target, err := p.Target.Open()
	if err != nil {
		return err
	}
	defer target.Close()
	return CopyMetadata(target, model, claims.Claim{})
}

func openModel(top *os.File) (*os.File, error) {
	model, err := At(int(top.Fd()), path.Join(top.Name(), modelName))
	if err != nil {
		return nil, err
	}
	return model.Open()
}

// mirrorDir creates the counterpart of a present directory in p.Aside, even if no file moves there.
func (p Placement) mirrorDir(present *os.File) error {
	mirror, err := p.openAside(p.Aside + strings.TrimPrefix(present.Name(), p.Target.Path))
	if err != nil {
		return err
	}
	defer mirror.Close()
	return CopyMetadata(present, mirror, claims.Claim{}) // a crash may have come right after its creation
}

// HandOver gives a Placement's Aside the owner and mode that its target had. Call it once MoveIn is durably done. It can be repeated.
func HandOver(h *host.Host, aside string) error {
	top, err := OpenDir(h, aside)
	if host.NoDir(err) || errors.Is(err, unix.ELOOP) {
		return nil // nothing has moved aside, or only a file or link
	}
	if err != nil {
		return err
	}
	defer top.Close()
	model, err := openModel(top)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer model.Close()
	self, err := At(int(top.Fd()), ".")
	if err == nil && int(self.Stat.Uid) == h.UID { // otherwise, its owner has it already
		err = CopyMetadata(model, top, claims.Claim{})
	}
	if err != nil {
		return err
	}
	return host.Wrap(unix.Unlinkat(int(top.Fd()), modelName, unix.AT_REMOVEDIR), "finish", aside)
}
