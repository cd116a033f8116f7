package capture

import (
	"bytes"
	"io"
	"path"
	"slices"

	"golem/reconcilers/host"
)

// A HelperFile is a snapshot of a path that a systemd daemon writes on behalf of a command like timedatectl. Watching
// the command does not reveal such writes.
type HelperFile struct {
	Path host.Bytes `json:"path"`
	Node host.Node  `json:"node"`
	Text []byte     `json:"text,omitempty"`
}

const lingerDir = "/var/lib/systemd/linger"

// helperPaths lists the paths that timedated, hostnamed, localed and logind write.
var helperPaths = []string{
	"/etc/localtime", "/etc/timezone", "/etc/adjtime", "/etc/hostname", "/etc/machine-info", "/etc/locale.conf", "/etc/locale.gen",
	"/etc/default/locale", "/etc/default/keyboard", "/etc/vconsole.conf", "/etc/X11/xorg.conf.d/00-keyboard.conf", lingerDir,
}

// helperFiles takes a snapshot of helperPaths, including missing ones, and of the files in logind's linger directory.
func helperFiles(h *host.Host) ([]HelperFile, error) {
	users, err := h.ReadDir(lingerDir)
	if err != nil && !host.NoDir(err) {
		return nil, err
	}
	paths := slices.Clone(helperPaths)
	for _, user := range users {
		paths = append(paths, path.Join(lingerDir, user))
	}
	dirs := h.NewDirs()
	defer dirs.Close()
	var all []HelperFile
	for _, at := range paths {
		n, err := h.Observe(dirs, at, host.InlineSize)
		if err != nil {
			return nil, err
		}
		text := n.Data
		n.Data = nil
		all = append(all, HelperFile{host.Bytes(at), n, text})
	}
	return all, nil
}

// original returns the path's saved state and content. It returns false if the snapshot lacks the file's content, so
// that an undo could not restore it.
func (f HelperFile) original() (host.Node, bool) {
	n := f.Node.Whole()
	if n.Type == host.File {
		n.Src = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(f.Text)), nil }
	}
	return n, n.Type != host.File || n.Size == int64(len(f.Text))
}
