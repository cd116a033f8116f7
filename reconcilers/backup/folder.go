package backup

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// A folder caches the contents of a directory of small state files. Its methods sync each change to the disk.
type folder struct {
	path  string
	files map[string]string
	times map[string]time.Time
}

// validName matches the names of items and of state files, but not the files that editors leave.
var validName = pattern.Of(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

// readFolder reads a directory, which may be missing. A file that is too large, like a dump, reads as empty.
func readFolder(dir string) (*folder, error) {
	const maxSize = 16 << 20
	f := &folder{dir, map[string]string{}, map[string]time.Time{}}
	names, err := namesIn(dir)
	for _, name := range names {
		var text []byte
		info, err := os.Stat(f.pathOf(name))
		if err == nil && info.Mode().IsRegular() && info.Size() <= maxSize {
			text, err = os.ReadFile(f.pathOf(name))
		}
		if errors.Is(err, fs.ErrNotExist) {
			continue // a running backup has removed the file
		}
		if err != nil {
			return nil, err
		}
		f.files[name], f.times[name] = string(text), info.ModTime()
	}
	return f, err
}

// namesIn lists the valid names in a directory, which may be missing.
func namesIn(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if validName().MatchString(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func (f *folder) pathOf(name string) string { return path.Join(f.path, name) }

func (f *folder) has(name string) bool {
	_, found := f.files[name]
	return found
}

// text returns a file's content without its last line break, or "" for a missing file.
func (f *folder) text(name string) string { return strings.TrimSuffix(f.files[name], "\n") }

func (f *folder) lines(name string) []string { return linesOf(f.files[name]) }

// rows splits each line of a file into a number of fields. Missing fields are empty.
func (f *folder) rows(name, separator string, count int) (rows [][]string) {
	for _, line := range f.lines(name) {
		rows = append(rows, append(strings.SplitN(line, separator, count), make([]string, count)...)[:count])
	}
	return rows
}

// save replaces a file with some lines.
func (f *folder) save(name string, lines ...string) error {
	if err := writeDurably(f.pathOf(name), textOf(lines)); err != nil {
		return err
	}
	f.files[name], f.times[name] = textOf(lines), time.Now()
	return nil
}

// saveUnlessEmpty is save, but removes a file that would have no lines.
func (f *folder) saveUnlessEmpty(name string, lines []string) error {
	if len(lines) == 0 {
		return f.remove(name)
	}
	return f.save(name, lines...)
}

// add appends the lines that a file does not have yet.
func (f *folder) add(name string, lines ...string) error {
	all := f.lines(name)
	for _, line := range lines {
		if !slices.Contains(all, line) {
			all = append(all, line)
		}
	}
	return f.save(name, all...)
}

func (f *folder) remove(names ...string) error {
	for _, name := range names {
		if !exists(f.pathOf(name)) {
			continue
		}
		if err := errors.Join(os.RemoveAll(f.pathOf(name)), host.SyncDir(f.path)); err != nil {
			return err
		}
		delete(f.files, name)
	}
	return nil
}

// linesOf returns the lines of a text that are not blank.
func linesOf(text string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
}

func textOf(lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	return strings.Join(lines, "\n") + "\n"
}

func writeDurably(file, text string) error {
	err := host.ReplaceFile(file, ".new-*", func(f *os.File) error {
		_, err := f.WriteString(text)
		return errors.Join(err, f.Sync())
	})
	if err != nil {
		return err
	}
	return host.SyncDir(path.Dir(file))
}

func exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}
