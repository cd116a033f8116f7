package files

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/port/claims"
)

const (
	// modelName is an empty directory in Placement.Markers. It keeps the owner and mode of the target until HandOver, because
	// MoveIn gives the target those of the snapshot.
	modelName = "owner-and-mode"
	// oldModelName is where golem 1.5 and earlier kept that directory, inside Placement.Aside.
	oldModelName = ".golem-owner-and-mode"
)

// A mirror is the counterpart in Placement.Aside of a present directory. It is created when it is first needed. All access
// goes through open directories, since a path of the data may be too long for a system call.
type mirror struct {
	placement Placement
	parent    *mirror // nil for the target
	present   *os.File
	opened    *os.File
}

// asideOf returns the place in p.Aside of a present path.
func (p Placement) asideOf(file string) string {
	return p.Aside + strings.TrimPrefix(file, p.Target.Path)
}

// open returns the directory, which stays open until close. It creates a missing one like the present directory.
func (m *mirror) open() (_ *os.File, err error) {
	switch {
	case m.opened != nil:
	case m.parent == nil:
		m.opened, err = m.placement.openTop(m.present)
	default:
		err = m.openInParent()
	}
	return m.opened, err
}

func (m *mirror) openInParent() error {
	parent, err := m.parent.open()
	if err != nil {
		return err
	}
	e, err := At(int(parent.Fd()), m.placement.asideOf(m.present.Name()))
	if err != nil {
		return err
	}
	isNew := !e.Exists()
	if isNew {
		if err := unix.Mkdirat(e.Dir, e.Name, 0o700); err != nil {
			return host.Wrap(err, "create", e.Path)
		}
	}
	e.Stat.Mode = unix.S_IFDIR // so that Open refuses any other type
	if m.opened, err = e.Open(); err != nil || !isNew {
		return err
	}
	copyFlags(m.present, m.opened)
	return CopyMetadata(m.present, m.opened, claims.Claim{})
}

// create creates the directory, even if no file moves there.
func (m *mirror) create() error {
	opened, err := m.open()
	if err != nil {
		return err
	}
	return CopyMetadata(m.present, opened, claims.Claim{}) // a crash may have come right after its creation
}

func (m *mirror) close() {
	if m.opened != nil {
		m.opened.Close()
	}
}

// openTop opens p.Aside. If all files move aside, it first notes the target's owner and mode.
func (p Placement) openTop(target *os.File) (*os.File, error) {
	top, err := PrivateDir(p.Host, p.Aside)
	if err != nil || !p.Replaces {
		return top, err
	}
	if err := p.noteModel(target, top); err != nil {
		return nil, errors.Join(err, top.Close())
	}
	return top, nil
}

// noteModel writes the model while top is empty. So a crash in between is mended, and no directory that was there
// before ever gets a model.
func (p Placement) noteModel(target, top *os.File) error {
	if _, err := top.Readdirnames(1); !errors.Is(err, io.EOF) {
		return err
	}
	markers, err := PrivateDir(p.Host, p.Markers)
	if err != nil {
		return err
	}
	defer markers.Close()
	if err := unix.Mkdirat(int(markers.Fd()), modelName, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return host.Wrap(err, "create a directory in", p.Markers)
	}
	model, err := openChild(markers, modelName)
	if err != nil {
		return err
	}
	defer model.Close()
	return CopyMetadata(target, model, claims.Claim{})
}

func openChild(dir *os.File, name string) (*os.File, error) {
	return Entry{Dir: int(dir.Fd()), Name: name, Path: path.Join(dir.Name(), name), Stat: unix.Stat_t{Mode: unix.S_IFDIR}}.Open()
}

// HandOver gives the Aside of a Placement with Replaces the owner and mode that its target had. Call it once MoveIn is
// durably done. It can be repeated as long as the markers are there.
func HandOver(h *host.Host, aside, markers string) error {
	top, err := OpenDir(h, aside)
	if host.NoDir(err) {
		return nil // nothing has moved aside, or only a file or link
	}
	if err != nil {
		return err
	}
	defer top.Close()
	model, err := OpenDir(h, path.Join(markers, modelName))
	isOld := host.NoDir(err)
	if isOld {
		model, err = openChild(top, oldModelName)
	}
	if host.NoDir(err) {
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
	if err != nil || !isOld {
		return err
	}
	if err := unix.Unlinkat(int(top.Fd()), oldModelName, unix.AT_REMOVEDIR); !errors.Is(err, unix.ENOTEMPTY) {
		return host.Wrap(err, "finish", aside)
	}
	return nil // the application has files under that name
}
