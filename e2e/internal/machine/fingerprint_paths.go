package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// Paths is a line for every path.
func (m *Machine) Paths() []string {
	m.T.Helper()
	var mounts []byte
	if m.builder == nil { // Inside sees none of a chroot's mounts
		var err error
		mounts, err = os.ReadFile(fmt.Sprintf("/proc/%d/mountinfo", m.Leader))
		m.Check(err)
	}
	w := &walk{root: m.Inside("/"), upper: filepath.Join(m.Dir, "upper"), tree: m.Tree, names: map[uint64]string{}}
	for line := range strings.Lines(string(mounts)) {
		if at := strings.Fields(line)[4]; at != "/" {
			w.mounts = append(w.mounts, at)
		}
	}
	walking.Lock()
	defer walking.Unlock()
	m.Check(loadHashes(m.Tree))
	m.Check(w.below("/", changed))
	return w.lines
}

var walking sync.Mutex // the first walk finds nearly all for the next ones

// A walk goes through a machine's files. Most directories are as the tree beneath all
// machines has them, which its own layer tells: those are looked at once, for all machines.
type walk struct {
	root, upper, tree string
	mounts            []string
	names             map[uint64]string
	lines             []string
	linked            bool // there were files of several names
}

// What a machine's layer says of a directory.
type layered int

const (
	changed   layered = iota // something in it may be the machine's own
	untouched                // it is the tree's, with all that is below
	foreign                  // it is none of the tree's: mounted there, or moved
)

// of is what the layer says of a directory, where it says that of the one around it.
func (w *walk) of(name string, around layered) layered {
	if around != changed {
		return around
	}
	if slices.Contains(w.mounts, name) {
		return foreign
	}
	if slices.ContainsFunc(w.mounts, func(at string) bool { return strings.HasPrefix(at, name+"/") }) {
		return changed
	}
	own := filepath.Join(w.upper, name)
	if _, err := os.Lstat(own); errors.Is(err, fs.ErrNotExist) {
		return untouched
	}
	if n, err := unix.Lgetxattr(own, "trusted.overlay.redirect", nil); err == nil && n > 0 {
		return foreign
	}
	return changed
}

var untouchedLines sync.Map // by tree and directory

// below adds a line for a directory and for each path below it.
func (w *walk) below(name string, is layered) error {
	key := w.tree + ":" + name
	if is == untouched {
		if lines, ok := untouchedLines.Load(key); ok {
			w.lines = append(w.lines, lines.([]string)...)
			return nil
		}
	}
	from, linked := len(w.lines), w.linked
	w.linked = false
	if err := w.line(name); err != nil {
		return err
	}
	entries, err := os.ReadDir(w.root + name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a process ended meanwhile
		return err
	}
	own, err := w.own(name, is)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		child := filepath.Join(name, entry.Name())
		switch {
		case own != nil && !own[entry.Name()] && !entry.IsDir() && !slices.Contains(w.mounts, child):
			err = w.untouchedLine(child)
		case comparison(child) == nowhere:
		case entry.IsDir():
			err = w.below(child, w.of(child, is))
		default:
			err = w.line(child)
		}
		if err != nil {
			return err
		}
	}
	if is == untouched && !w.linked { // a change of one name shows at others elsewhere
		untouchedLines.Store(key, slices.Clone(w.lines[from:]))
	}
	w.linked = w.linked || linked
	return nil
}

// own is what the machine's layer has of a directory, by name; nil if it does not tell.
func (w *walk) own(name string, is layered) (map[string]bool, error) {
	own := map[string]bool{}
	switch is {
	case foreign:
		return nil, nil
	case untouched:
		return own, nil
	}
	dir, err := os.Open(filepath.Join(w.upper, name))
	if errors.Is(err, fs.ErrNotExist) { // something is mounted below
		return own, nil
	}
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	for _, name := range names {
		own[name] = true
	}
	return own, err
}

// untouchedLine adds the line of a file that is the tree's. One look at it is enough for all machines, unless it has
// several names: a change of one shows at the others.
func (w *walk) untouchedLine(name string) error {
	key := w.tree + ":" + name
	if lines, ok := untouchedLines.Load(key); ok {
		w.lines = append(w.lines, lines.([]string)...)
		return nil
	}
	from, linked := len(w.lines), w.linked
	w.linked = false
	var err error
	if comparison(name) != nowhere {
		err = w.line(name)
	}
	if err == nil && !w.linked {
		untouchedLines.Store(key, slices.Clone(w.lines[from:]))
	}
	w.linked = w.linked || linked
	return err
}

// line adds the line of one path, if it is there.
func (w *walk) line(name string) error {
	line, err := harness.PathLine(w.root+name, name, w.names, knownHash)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	w.linked = w.linked || strings.Contains(line, " one with ")
	switch comparison(name) {
	case untimed:
		line = Timed.ReplaceAllString(line, "")
	case presence:
		line = measured.ReplaceAllString(line, "")
	}
	w.lines = append(w.lines, line)
	return nil
}
