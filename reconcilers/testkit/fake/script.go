package fake

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// script interprets a package's maintainer script. It supports these lines, and skips all others:
//
//	echo TEXT > PATH                 writes a file
//	new-key PATH                     writes a file with unique content, unless the file exists
//	add-line PATH TEXT               appends a line, unless the file has it
//	remove-line PATH TEXT
//	rm -rf PATH
//	adduser NAME                     adds a user with a group, unless there is one
//	update-index DIR PATH            regenerates a file, with a count and a block for each file in the directory
//	dpkg-divert --add PATH [--rename]
//	dpkg-divert --remove PATH [--rename]
func (m *Machine) script(p *Package, text string) error {
	m.author = p.Name
	defer func() { m.author = "" }()
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 1 {
			if err := m.runLine(words[0], words[1:]); err != nil {
				return fmt.Errorf("script of %s: %s: %w", p.Name, strings.TrimSpace(line), err)
			}
		}
	}
	return nil
}

func (m *Machine) runLine(program string, args []string) error {
	last, rest := args[len(args)-1], strings.Join(args[1:], " ")
	switch {
	case program == "echo" && slices.Contains(args, ">"):
		return m.write(last, strings.Join(args[:len(args)-2], " ")+"\n")
	case program == "new-key" && !m.exists(last):
		m.Keys++
		return m.write(last, fmt.Sprintf("key %d\n", m.Keys))
	case program == "add-line":
		return m.edit(args[0], func(lines []string) []string {
			if slices.Contains(lines, rest) {
				return lines
			}
			return append(lines, rest)
		})
	case program == "remove-line":
		return m.edit(args[0], func(lines []string) []string { return except(lines, rest) })
	case program == "rm" && args[0] == "-rf":
		return m.removeAll(last)
	case program == "adduser":
		return m.AddUser(last)
	case program == "update-index":
		return m.updateIndex(args[0], last)
	case program == "dpkg-divert":
		return m.divert(args[1], args[0] == "--add", last == "--rename")
	}
	return nil
}

// AddUser adds a system user with a group of its own, under the lowest free number.
func (m *Machine) AddUser(name string) error {
	users, err := m.lines("/etc/passwd")
	groups, more := m.lines("/etc/group")
	if err := errors.Join(err, more); err != nil {
		return err
	}
	if slices.ContainsFunc(users, func(line string) bool { return strings.HasPrefix(line, name+":") }) {
		return nil
	}
	id := 100
	for strings.Contains(joinLines(slices.Concat(users, groups)), fmt.Sprintf(":x:%d:", id)) {
		id++
	}
	return errors.Join(
		m.write("/etc/group", joinLines(append(groups, fmt.Sprintf("%s:x:%d:", name, id)))),
		m.write("/etc/passwd", joinLines(append(users, fmt.Sprintf("%s:x:%d:%[2]d::/nonexistent:/usr/sbin/nologin", name, id)))))
}

// Index returns the text that update-index writes for a directory: a count of its files, and a block for each file. This
// imitates real generated files: PAM's configuration has counts, and a certificate bundle has many identical lines.
func (m *Machine) Index(dir string) (string, error) {
	entries, err := os.ReadDir(m.path(dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	text := fmt.Sprintf("entries = %d\n\n", len(entries))
	for _, e := range entries {
		text += "{\n  name = " + e.Name() + "\n}\n"
	}
	return text, nil
}

func (m *Machine) updateIndex(dir, at string) error {
	text, err := m.Index(dir)
	if err != nil {
		return err
	}
	return m.write(at, text)
}

// DiversionsFile is dpkg's list of diversions. Each takes three lines: the path, its new place, and who diverted it.
const DiversionsFile = "/var/lib/dpkg/diversions"

// divert adds or removes a diversion. With rename, the diversion belongs to the running script's package; otherwise it is local.
func (m *Machine) divert(at string, add, rename bool) error {
	lines, err := m.lines(DiversionsFile)
	if err != nil {
		return err
	}
	if len(lines)%3 != 0 {
		return errors.New("unrecoverable fatal error, aborting: unexpected end of file reading " + DiversionsFile)
	}
	from, to, by := at, at+".distrib", ":"
	if rename {
		by = m.author
	}
	switch i := slices.Index(lines, at); {
	case add == (i >= 0):
		return nil
	case add:
		lines = append(lines, from, to, by)
	default:
		lines, from, to = slices.Delete(lines, i, i+3), to, from
	}
	if text, missing := os.ReadFile(m.path(from)); rename && missing == nil {
		err = errors.Join(m.write(to, string(text)), m.drop(from))
	}
	return errors.Join(err, m.write(DiversionsFile, joinLines(lines)))
}

// diverted returns the path at which dpkg installs a package's file, after diversions.
func (m *Machine) diverted(at, name string) string {
	lines, _ := m.lines(DiversionsFile) // ignore a read error here; m.divert returns it
	for entry := range slices.Chunk(lines, 3) {
		if len(entry) == 3 && entry[0] == at && entry[2] != name {
			return entry[1]
		}
	}
	return at
}

func (m *Machine) exists(at string) bool {
	_, err := os.Lstat(m.path(at))
	return err == nil
}

func (m *Machine) lines(at string) ([]string, error) { return readLines(m.path(at)) }

// readLines returns the lines of a file; none if there is no file.
func readLines(file string) ([]string, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) || len(text) == 0 {
		return nil, nil
	}
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n"), err
}

func joinLines(lines []string) string { return strings.Join(append(slices.Clip(lines), ""), "\n") }

// edit applies change to a file's lines, and writes the file only if they differ.
func (m *Machine) edit(at string, change func(lines []string) []string) error {
	lines, err := m.lines(at)
	next := change(slices.Clone(lines))
	if err != nil || slices.Equal(lines, next) {
		return err
	}
	return m.write(at, joinLines(next))
}

// except returns a copy of a list without one word.
func except(list []string, word string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(other string) bool { return other == word })
}

// announce calls the Announce hook, if it is set.
func (m *Machine) announce(at string, isDir bool) error {
	if m.Announce == nil {
		return nil
	}
	return m.Announce(at, m.author, isDir)
}

func (m *Machine) mkdirAll(dir string) error {
	if m.exists(dir) {
		return nil
	}
	if err := errors.Join(m.mkdirAll(path.Dir(dir)), m.announce(dir, true)); err != nil {
		return err
	}
	return os.Mkdir(m.path(dir), 0o755)
}

func (m *Machine) write(at, text string) error {
	if err := errors.Join(m.mkdirAll(path.Dir(at)), m.announce(at, false)); err != nil {
		return err
	}
	return os.WriteFile(m.path(at), []byte(text), 0o644)
}

// drop removes a file, or a directory that is empty.
func (m *Machine) drop(at string) error {
	info, missing := os.Lstat(m.path(at))
	if names, _ := os.ReadDir(m.path(at)); missing != nil || len(names) > 0 {
		return nil //nolint:nilerr // there is nothing to remove
	}
	if err := m.announce(at, info.IsDir()); err != nil {
		return err
	}
	return os.Remove(m.path(at))
}

func (m *Machine) removeAll(at string) error {
	if _, err := os.Readlink(m.path(at)); err == nil { // rm follows no link
		return errors.Join(m.announce(at, false), os.Remove(m.path(at)))
	}
	entries, _ := os.ReadDir(m.path(at)) // a regular file has no entries
	for _, e := range entries {
		if err := m.removeAll(path.Join(at, e.Name())); err != nil {
			return err
		}
	}
	return m.drop(at)
}
