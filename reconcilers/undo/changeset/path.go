package changeset

import (
	"errors"
	"io"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/undo/original"
)

// A Path is one path that a program changed, with its state before and after. The journal stores it as JSON.
type Path struct {
	Path   host.Bytes `json:"path"`
	Before host.Node  `json:"before"`
	After  host.Node  `json:"after"`
	// LinkBefore and LinkAfter name the path to which this one was hard-linked before and after the change.
	LinkBefore host.Bytes `json:"link_before,omitempty"`
	LinkAfter  host.Bytes `json:"link_after,omitempty"`
	// Temp is the name of the temporary file that is written next to the path.
	Temp string `json:"temp,omitempty"`
	// Packed is true if the old content is stored inside a larger blob or log, and must be read through Before.Src; see List.
	Packed bool `json:"packed,omitempty"`
	// Seq orders the changes that different programs made to this path: later is higher. Older journals have 0.
	Seq int `json:"seq,omitempty"`
	// InPlace is true if the file may have hard links that were not recorded, so that an undo must overwrite it in place.
	InPlace bool `json:"in_place,omitempty"`
	// Package is the package that ships the path; "" for none.
	Package string `json:"package,omitempty"`
	// Note identifies the package and version that shipped the file before this change. It is nil if no package did, or if
	// an older golem wrote the journal.
	Note *original.Note `json:"note,omitempty"`

	// Take is a staging file with the content of After. Put renames it into place if the file system allows.
	Take string `json:"-"`
	// Staged is opaque here. Package capture uses it to locate the new file in its overlay.
	Staged any `json:"-"`
}

// maxText is the size limit for text files that an undo merges with other people's edits.
const maxText = 4 << 20

// IsText reports whether the program changed the content of a small file that was there before.
func (p *Path) IsText() bool {
	areFiles := p.Before.Type == host.File && p.After.Type == host.File
	return areFiles && p.Before.Hash != p.After.Hash && max(p.Before.Size, p.After.Size) <= maxText
}

// Made reports whether the program created the path.
func (p *Path) Made() bool { return p.Before.Type == host.Absent && p.After.Type != host.Absent }

// isChangedSince reports whether somebody edited the file later: its current content matches neither p.Before nor
// p.After.
func (p *Path) isChangedSince(now host.Node) bool {
	return now.Type == host.File && !now.SameContent(p.After) && !now.SameContent(p.Before)
}

// madeDir reports whether the program created a directory at the path.
func (p *Path) madeDir() bool { return p.Before.Type != host.Dir && p.After.Type == host.Dir }

// Names returns the file system path of each change.
func Names(paths []Path) []string {
	all := make([]string, len(paths))
	for i := range paths {
		all[i] = string(paths[i].Path)
	}
	return all
}

// Index maps each file system path to its change. The values point into paths.
func Index(paths []Path) map[string]*Path {
	all := make(map[string]*Path, len(paths))
	for i := range paths {
		all[string(paths[i].Path)] = &paths[i]
	}
	return all
}

// Sort puts each directory before its contents.
func Sort(paths []Path) {
	slices.SortStableFunc(paths, func(a, b Path) int { return Compare(string(a.Path), string(b.Path)) })
}

// Compare orders paths so that each directory is directly followed by its contents.
func Compare(a, b string) int {
	for i := 0; i < len(a) && i < len(b); i++ {
		if a[i] == b[i] {
			continue
		}
		if a[i] == '/' || (b[i] != '/' && a[i] < b[i]) {
			return -1
		}
		return 1
	}
	return len(a) - len(b)
}

// Within reports whether the given path is one of dirs or is inside one of them.
func Within(at string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return at == dir || host.Beneath(at, dir) })
}

// Look returns a path's current metadata and hash, without its content.
func Look(h *host.Host, dirs *host.Dirs, at string) (host.Node, error) {
	n, err := h.Observe(dirs, at, host.InlineSize)
	n.Data = nil
	return n, err
}

// IsThere reports whether a path exists, whatever its type.
func IsThere(h *host.Host, dirs *host.Dirs, at string) (bool, error) {
	st, err := lstat(dirs, at)
	return st != nil, err
}

// lstat returns the metadata of a path; nil if it does not exist.
func lstat(dirs *host.Dirs, at string) (*unix.Stat_t, error) {
	dir, name := host.Split(at)
	fd, err := dirs.Fd(dir)
	if host.NoDir(err) {
		return nil, nil
	}
	var st unix.Stat_t
	if err == nil {
		err = unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW)
	}
	if errors.Is(err, unix.ENOENT) {
		return nil, nil
	}
	if err != nil {
		return nil, host.Wrap(err, "look at", at)
	}
	return &st, nil
}

// hasBytes reports whether n carries its content or a reference to it, so that it need not be read from the host.
func hasBytes(n host.Node) bool {
	return n.Src != nil || n.Data != nil || n.Local != "" || n.Blob != ""
}

// readSmall returns the content of the file n, of at most maxText bytes unless it is an account file. If n has no stored
// content, it reads the given path on the host. It returns false if the content is unavailable or does not match n's hash.
func readSmall(h *host.Host, blobs host.Blobs, at string, n host.Node) ([]byte, bool) {
	limit := int64(maxText)
	if IsAccounts(at) {
		limit = host.MaxEditSize
	}
	if n.Type != host.File || n.Size > limit {
		return nil, false
	}
	open := func() (io.ReadCloser, error) { return replace.Open(n, blobs) }
	if !hasBytes(n) {
		open = func() (io.ReadCloser, error) { return h.OpenAt(at) }
	}
	src, err := open()
	if err != nil {
		return nil, false
	}
	defer src.Close()
	data, err := io.ReadAll(io.LimitReader(src, limit+1))
	return data, err == nil && host.FileNode(data).Hash == n.Hash
}
