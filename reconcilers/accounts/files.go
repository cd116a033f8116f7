package accounts

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// The files that local users and groups stand in (passwd(5), shadow(5), group(5),
// gshadow(5), subuid(5), subgid(5)).
const (
	PasswdFile  = "/etc/passwd"
	ShadowFile  = "/etc/shadow"
	GroupFile   = "/etc/group"
	GshadowFile = "/etc/gshadow"
	subuidFile  = "/etc/subuid"
	subgidFile  = "/etc/subgid"
)

// allFiles lists the account files in the order in which golem writes them.
var allFiles = []string{GroupFile, GshadowFile, PasswdFile, ShadowFile, subuidFile, subgidFile}

// Fields of their lines.
const (
	PasswdUID, PasswdGID, passwdComment, PasswdHome, PasswdShell = 2, 3, 4, 5, 6
	shadowHash, shadowChanged, shadowExpires                     = 1, 2, 7
	GroupGID, groupMembers                                       = 2, 3
)

// Lines holds the lines of each account file, by the file's path. A file that does not exist
// has no entry; an empty file has one without lines.
type Lines map[string][]string

// Read returns the lines of all account files. They are read once for everything that looks at
// the host in its present state.
func Read(w *port.World) (Lines, error) {
	type reading struct {
		lines Lines
		err   error
	}
	r := port.Remember(w, "accounts", func() *reading {
		r := &reading{}
		r.lines, _, r.err = readFiles(w)
		return r
	})
	return r.lines, r.err
}

// readFiles reads the account files, and returns with them what stands at each path.
func readFiles(w *port.World) (Lines, map[string]host.Node, error) {
	all, nodes := Lines{}, map[string]host.Node{}
	d := w.Host.NewDirs()
	defer d.Close()
	for _, file := range allFiles {
		n, err := w.Host.Observe(d, file, host.MaxEditSize)
		switch {
		case errors.Is(err, fs.ErrPermission):
			return nil, nil, &UnreadableError{err}
		case err != nil:
			return nil, nil, err
		case n.Type == host.Absent:
			continue
		case n.Type != host.File || n.Data == nil:
			return nil, nil, fmt.Errorf("read %s: it is a %s, not a file with accounts", file, n.Type)
		}
		nodes[file] = n
		all[file] = []string{}
		if len(n.Data) > 0 {
			all[file] = strings.Split(strings.TrimSuffix(string(n.Data), "\n"), "\n")
		}
	}
	return all, nodes, nil
}

// An UnreadableError says that golem may not read the host's account files.
type UnreadableError struct{ Err error }

func (e *UnreadableError) Error() string { return e.Err.Error() }

func (e *UnreadableError) Unwrap() error { return e.Err }

// Hint says who may read them.
func (*UnreadableError) Hint() string { return "run golem as root to plan users and groups" }

// Line returns the line of a user or group, and its index; "" and -1 where there is none.
func (a Lines) Line(file, name string) (string, int) {
	for i, line := range a[file] {
		if strings.HasPrefix(line, name+":") {
			return line, i
		}
	}
	return "", -1
}

// linesOf returns every line that begins with a name. In subuid(5) and subgid(5) a user may
// have several.
func (a Lines) linesOf(file, name string) []string {
	var found []string
	for _, line := range a[file] {
		if strings.HasPrefix(line, name+":") {
			found = append(found, line)
		}
	}
	return found
}

// nameOf returns the user or group that has a number; "" where none has it.
func (a Lines) nameOf(file string, id int) string {
	for _, line := range a[file] {
		if Field(line, PasswdUID) == strconv.Itoa(id) {
			return Field(line, 0)
		}
	}
	return ""
}

// setLine replaces the line of a name. Where the name has none, the line is inserted at an
// index, or at the end if the index does not exist. An empty line removes it.
func (a Lines) setLine(file, name, line string, at int) {
	_, is := a.Line(file, name)
	switch {
	case a[file] == nil:
	case line == "" && is >= 0:
		a[file] = slices.Delete(a[file], is, is+1)
	case line == "":
	case is >= 0:
		a[file][is] = line
	default:
		if at < 0 || at > len(a[file]) {
			at = len(a[file])
		}
		a[file] = slices.Insert(a[file], at, line)
	}
}

// Field returns one field of a line; "" where the line has fewer.
func Field(line string, i int) string {
	if f := strings.Split(line, ":"); i < len(f) {
		return f[i]
	}
	return ""
}

// withField returns a line with one field changed.
func withField(line string, i int, value string) string {
	f := strings.Split(line, ":")
	for len(f) <= i {
		f = append(f, "")
	}
	f[i] = value
	return strings.Join(f, ":")
}

// Number returns the number in a field; -1 where there is none.
func Number(line string, i int) int {
	id, err := strconv.Atoi(Field(line, i))
	if line == "" || err != nil {
		return -1
	}
	return id
}

// members returns the users that a line of group(5) or gshadow(5) lists.
func members(line string) []string {
	if list := Field(line, groupMembers); list != "" {
		return strings.Split(list, ",")
	}
	return nil
}
