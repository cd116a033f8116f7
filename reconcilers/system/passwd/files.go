package passwd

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

// The files that define local users and groups: passwd(5), shadow(5), group(5), gshadow(5), subuid(5) and subgid(5).
const (
	PasswdFile  = "/etc/passwd"
	ShadowFile  = "/etc/shadow"
	GroupFile   = "/etc/group"
	GshadowFile = "/etc/gshadow"
	SubuidFile  = "/etc/subuid"
	SubgidFile  = "/etc/subgid"
)

// AllFiles lists the account files in the order in which golem writes them.
var AllFiles = []string{GroupFile, GshadowFile, PasswdFile, ShadowFile, SubuidFile, SubgidFile}

// The indexes of the colon-separated fields in the account files.
const (
	PasswdUID, PasswdGID, PasswdComment, PasswdHome, PasswdShell = 2, 3, 4, 5, 6
	ShadowHash, ShadowChanged, ShadowExpires                     = 1, 2, 7
	GroupGID, GroupMembers                                       = 2, 3
)

// Lines holds the lines of each account file, by the file's path. A file that does not exist
// has no entry; an empty file has one without lines.
type Lines map[string][]string

// Read returns the lines of all account files. They are cached until golem changes the host.
func Read(w *port.World) (Lines, error) {
	type reading struct {
		lines Lines
		err   error
	}
	r := port.Remember(w, "accounts", func() *reading {
		r := &reading{}
		r.lines, _, r.err = ReadFiles(w)
		return r
	})
	return r.lines, r.err
}

// ReadFiles reads the account files without the cache. It also returns each file's node.
func ReadFiles(w *port.World) (Lines, map[string]host.Node, error) {
	all, nodes := Lines{}, map[string]host.Node{}
	d := w.Host.NewDirs()
	defer d.Close()
	for _, file := range AllFiles {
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

// An UnreadableError means that golem may not read the host's account files.
type UnreadableError struct{ Err error }

func (e *UnreadableError) Error() string { return e.Err.Error() }

func (e *UnreadableError) Unwrap() error { return e.Err }

// Hint explains who may read the account files.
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

// LinesOf returns every line that begins with a name. In subuid(5) and subgid(5) a user may
// have several.
func (a Lines) LinesOf(file, name string) []string {
	var found []string
	for _, line := range a[file] {
		if strings.HasPrefix(line, name+":") {
			found = append(found, line)
		}
	}
	return found
}

// NameOf returns the name of the user or group with the given id, or "".
func (a Lines) NameOf(file string, id int) string {
	for _, line := range a[file] {
		if Field(line, PasswdUID) == strconv.Itoa(id) {
			return Field(line, 0)
		}
	}
	return ""
}

// SetLine replaces the line of a user or group, or removes it if line is "". A new line is inserted at the given index,
// or appended if the index is out of range.
func (a Lines) SetLine(file, name, line string, at int) {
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

// Field returns field i of a colon-separated line, or "" if the line is too short.
func Field(line string, i int) string {
	if f := strings.Split(line, ":"); i < len(f) {
		return f[i]
	}
	return ""
}

// WithField returns a line with one field changed.
func WithField(line string, i int, value string) string {
	f := strings.Split(line, ":")
	for len(f) <= i {
		f = append(f, "")
	}
	f[i] = value
	return strings.Join(f, ":")
}

// Number returns field i of a line as a number, or -1 if it is not a number.
func Number(line string, i int) int {
	id, err := strconv.Atoi(Field(line, i))
	if line == "" || err != nil {
		return -1
	}
	return id
}

// Members returns the users that a line of group(5) or gshadow(5) lists.
func Members(line string) []string {
	if list := Field(line, GroupMembers); list != "" {
		return strings.Split(list, ",")
	}
	return nil
}

// GroupsOf returns the groups that list a user, sorted.
func (a Lines) GroupsOf(name string) []string {
	var groups []string
	for _, line := range slices.Concat(a[GroupFile], a[GshadowFile]) {
		if slices.Contains(Members(line), name) {
			groups = append(groups, Field(line, 0))
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

// HomeIn returns the first user whose home is at or below dir, also through links, or "". Unlike Read, it does not need root.
func HomeIn(w *port.World, dir string) (user string, err error) {
	users, err := port.ReadFile(w.Host, PasswdFile)
	if err != nil {
		return "", err
	}
	isInside := func(home string) bool { return home == dir || host.Beneath(home, dir) }
	for line := range strings.Lines(users) {
		home := Field(line, PasswdHome)
		if home == "" {
			continue
		}
		// For a home that golem cannot resolve, as on a dead network mount, compare only the path as written.
		if at, err := w.Resolve(home, true); isInside(home) || (err == nil && isInside(at.Real)) {
			return Field(line, 0), nil
		}
	}
	return "", nil
}
