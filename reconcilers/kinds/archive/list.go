package archive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A List holds the entries to unpack, sorted by path, so each directory precedes its contents.
type List struct {
	Entries []port.ArchiveEntry
	// files is the number of regular files and links.
	files int
	dirs  int
	size  int64
	// Dropped names the files and links of which strip leaves nothing.
	Dropped []string
}

// Bounds limit the unpacked size of an archive, as a defence against decompression bombs.
type Bounds struct {
	Entries int
	// An archive may unpack to Floor bytes, or to Ratio times its own size if that is more.
	Floor int64
	Ratio int64
}

// DefaultBounds are the limits for every archive glyph.
var DefaultBounds = Bounds{Entries: 100_000, Floor: 1 << 30, Ratio: 200}

// maxTarget is the maximum length of a link's target in bytes (PATH_MAX).
const maxTarget = 4095

// A HostileError lists an archive's unsafe entries. golem unpacks nothing from such an archive.
type HostileError struct {
	Archive string
	Faults  []string
	More    int
}

func (e *HostileError) Error() string {
	text := fmt.Sprintf("%s is refused, nothing of it is unpacked: %s", e.Archive, strings.Join(e.Faults, "; "))
	if e.More > 0 {
		text += fmt.Sprintf("; and %d more", e.More)
	}
	return text
}

// most returns the maximum unpacked size for an archive of the given size.
func (b Bounds) most(size int64) int64 { return max(b.Floor, b.Ratio*size) }

// A lister checks an archive's entries: first each by itself, then all together.
type lister struct {
	from    string
	dest    string
	strip   int
	include []string
	exclude []string
	bounds  Bounds
	// raw has all entries by their full name, before leading directories are stripped. Hard links refer to these names.
	raw map[string]port.ArchiveEntry
	// wanted are the entries to be unpacked; order has their names.
	wanted   map[string]port.ArchiveEntry
	order    []string
	dirModes map[string]int
	dropped  []string
	faults   []string
	more     int
}

// List reads an archive and checks every entry. It keeps only names and hashes.
func (p Archive) List(ctx context.Context, a scrolls.Attrs, bounds Bounds) (*List, error) {
	args := argumentsOf(a)
	l := &lister{
		from: p.From, dest: args.path, strip: args.strip, include: args.include, exclude: args.exclude,
		bounds: bounds, raw: map[string]port.ArchiveEntry{}, wanted: map[string]port.ArchiveEntry{}, dirModes: map[string]int{},
	}
	w, err := p.Open(ctx, bounds.most(p.Size))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.From, err)
	}
	defer w.Close()
	for at := 0; ; at++ {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		e, err := w.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil && at == bounds.Entries {
			return nil, &HostileError{Archive: p.From, Faults: []string{fmt.Sprintf("it holds more than %d entries", bounds.Entries)}}
		}
		if _, isSingle := w.(*fileWalker); isSingle {
			err = args.nameSingleFile(&e)
		}
		if err == nil {
			err = l.take(e, at, w)
		}
		if err != nil {
			return nil, l.broken(err)
		}
	}
	if t, ok := w.(*tarWalker); ok && t.open && args.sha256 == "" {
		return nil, l.broken(ErrUnmarked)
	}
	return l.finish()
}

// broken converts a read error into the error for the user.
func (l *lister) broken(err error) error {
	if bound, ok := errors.AsType[*boundError](err); ok {
		return &HostileError{Archive: l.from, Faults: []string{bound.Error()}}
	}
	return fmt.Errorf("read %s: %w", l.from, endsTooEarly(err))
}

// fault records why an entry is refused. Beyond the first five, faults are only counted.
func (l *lister) fault(name, format string, args ...any) {
	const most = 5
	if len(l.faults) == most {
		l.more++
		return
	}
	l.faults = append(l.faults, quoted(name)+" "+fmt.Sprintf(format, args...))
}

// quoted formats an entry's name for a message, always in quotes.
func quoted(name string) string {
	if text := host.Quoted(name); strings.HasPrefix(text, `"`) {
		return text
	}
	return `"` + name + `"`
}

// take validates and hashes one entry, and adds it unless strip, include or exclude filter it out.
func (l *lister) take(e rawEntry, at int, content io.Reader) error {
	name, why := cleanEntry(e.name)
	if why != "" {
		l.fault(e.name, "%s", why)
		return nil
	}
	entry := port.ArchiveEntry{Type: e.typ, Mode: filePerm(e.mode), Size: e.size, Target: host.Bytes(e.target), Mtime: e.mtime, At: at}
	switch {
	case e.hard:
		target, why := cleanEntry(e.target)
		of, there := l.raw[target]
		isLinkable := there && (of.Type == host.File || of.Type == host.Link)
		if why != "" || !isLinkable {
			l.fault(e.name, "is a hard link to %s, which is no file before it in the archive", quoted(e.target))
			return nil
		}
		entry = of
	case e.typ == host.File:
		var err error
		if entry.Hash, entry.Size, err = hashOf(content); err != nil {
			return err
		}
		entry.Target = ""
	case e.typ == host.Dir:
		entry = port.ArchiveEntry{Type: host.Dir, Mode: dirPerm(e.mode)}
	case e.typ == host.Link:
		entry.Mode, entry.Size, entry.Mtime = 0, 0, 0
	}
	l.raw[name] = entry
	rel, ok := l.stripped(name)
	if !ok && e.typ != host.Dir {
		l.dropped = append(l.dropped, name)
	}
	if !ok || !l.selects(rel, e.typ) {
		return nil
	}
	switch {
	case e.typ == host.Special:
		l.fault(e.name, "is %s; golem unpacks files, directories and links", e.what)
	case rel == "" && e.typ != host.Dir:
		l.fault(e.name, "stands for the directory itself, and is none")
	case e.typ != host.Dir && entry.Type == host.File && e.mode&0o6000 != 0:
		l.fault(e.name, "is setuid or setgid (mode %04o)", e.mode)
	default:
		l.add(e.name, rel, entry)
	}
	return nil
}

// hashOf reads r to the end, and returns its SHA-256 and size.
func hashOf(r io.Reader) (string, int64, error) {
	h := sha256.New()
	n, err := io.Copy(h, r)
	return hex.EncodeToString(h.Sum(nil)), n, err
}

// filePerm returns a file's mode without write permission for others, or the default if the archive stores no mode.
func filePerm(mode int) int { return cmp.Or(mode&0o775, host.DefaultFileMode) }

// dirPerm is like filePerm for a directory, but always gives the owner full access.
func dirPerm(mode int) int {
	if mode &= 0o775; mode != 0 {
		return mode | 0o700 // golem must be able to write into it
	}
	return host.DefaultDirMode
}

// stripped removes the leading directories from a name. It returns false if nothing is left.
func (l *lister) stripped(name string) (string, bool) {
	if l.strip == 0 {
		return name, true
	}
	parts := strings.Split(name, "/")
	if name == "" || len(parts) <= l.strip {
		return "", false
	}
	return strings.Join(parts[l.strip:], "/"), true
}

// selects reports whether a name passes the include and exclude patterns.
func (l *lister) selects(rel string, typ host.Type) bool {
	if rel == "" {
		return true
	}
	if matchesAny(l.exclude, rel) {
		return false
	}
	return len(l.include) == 0 || typ == host.Dir || matchesAny(l.include, rel)
}

// matchesAny reports whether a pattern matches a name or one of its parent directories.
func matchesAny(patterns []string, rel string) bool {
	for _, pattern := range patterns {
		for name := rel; name != "."; name = path.Dir(name) {
			if doublestar.MatchUnvalidated(strings.TrimSuffix(pattern, "/"), name) {
				return true
			}
		}
	}
	return false
}
