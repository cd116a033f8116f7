package changeset

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/passwd"
)

// A table describes a file of named entries, like /etc/passwd. Such a file is merged by name, regardless of the entries' order.
type table struct {
	// stanzas is true if each entry is a paragraph instead of a line of fields.
	stanzas bool
	// lines, if set, is the number of lines per entry in a file of dpkg or ucf. An entry's first path is its name.
	lines int
	// groups is true if the entries are groups instead of users.
	groups bool
	// lists has the indexes of the fields that hold a list of users.
	lists []int
}

var tables = map[string]table{
	passwd.PasswdFile: {}, passwd.ShadowFile: {}, "/etc/subuid": {}, "/etc/subgid": {},
	passwd.GroupFile: {groups: true, lists: []int{3}}, passwd.GshadowFile: {groups: true, lists: []int{2, 3}},

	"/var/lib/dpkg/status": {stanzas: true}, "/var/lib/apt/extended_states": {stanzas: true},
	"/var/cache/debconf/config.dat": {stanzas: true}, "/var/cache/debconf/templates.dat": {stanzas: true},
	"/var/cache/debconf/passwords.dat": {stanzas: true},

	dpkg.DiversionsFile: {lines: 3}, dpkg.StatOverrideFile: {lines: 1},
	dpkg.UcfSumsFile: {lines: 1}, dpkg.UcfOwnersFile: {lines: 1},
}

// IsTable reports whether a file consists of named entries that are merged by name, like /etc/passwd or dpkg's status.
func IsTable(at string) bool {
	_, ok := tables[at]
	return ok
}

// IsAccounts reports whether a path is a file with users or groups.
func IsAccounts(at string) bool {
	t, ok := tables[at]
	return ok && t.hasAccounts()
}

func (t table) hasAccounts() bool { return !t.stanzas && t.lines == 0 }

// An entry is one user, group, package or debconf question in a table.
type entry struct {
	name string
	id   string // distinguishes entries with the same name
	text string
}

func (t table) parse(text []byte) []entry {
	parts := splitLines(text)
	if t.stanzas {
		parts = slices.DeleteFunc(strings.Split(string(text), "\n\n"), func(part string) bool { return strings.TrimSpace(part) == "" })
	}
	if t.lines > 1 {
		parts = nil
		for lines := range slices.Chunk(splitLines(text), t.lines) {
			parts = append(parts, strings.Join(lines, "\n"))
		}
	}
	all, seen := make([]entry, len(parts)), map[string]int{}
	for i, part := range parts {
		name, _, _ := strings.Cut(part, ":")
		if t.lines > 0 {
			name, _, _ = strings.Cut(part[max(0, strings.IndexByte(part, '/')):], "\n")
		}
		id := name
		if t.stanzas {
			part = strings.Trim(part, "\n")
			first, _, _ := strings.Cut(part, "\n")
			_, name, _ = strings.Cut(first, ": ")
			_, arch, _ := strings.Cut(part, "\nArchitecture: ")
			arch, _, _ = strings.Cut(arch, "\n")
			id = name + " " + arch
		}
		seen[id]++
		all[i] = entry{name, fmt.Sprint(id, " ", seen[id]), part}
	}
	return all
}

func byID(all []entry) map[string]entry {
	index := make(map[string]entry, len(all))
	for _, e := range all {
		index[e.id] = e
	}
	return index
}

// An Account is a user or a group, by its name.
type Account struct {
	Group bool   `json:"group,omitempty"`
	Name  string `json:"name"`
}

// merge reverts a program's change in a file like /etc/passwd, entry by entry. The callback selects entries to leave
// alone, and is told if the entry did not exist before the program ran. The listed users are removed from all groups.
// The second result names the entries in which the program and somebody else changed the same field.
func (t table) merge(before, after, now []byte, gone []string, stays func(name string, added bool) bool) (text []byte, clashes []string) {
	old := t.parse(before)
	was, left := byID(old), byID(t.parse(after))
	var all []entry
	for _, e := range t.parse(now) {
		b, existed := was[e.id]
		a, kept := left[e.id]
		clash := false
		switch {
		case stays(e.name, !existed):
		case !existed && kept:
			continue
		case existed && !kept && t.stanzas: // the program removed this entry, but a stub exists now, e.g. for a half-removed package
			e.text = b.text
		case existed && kept && a.text != b.text:
			e.text, clash = t.mergeEntry(b.text, a.text, e.text)
		}
		if clash {
			clashes = append(clashes, e.name)
		}
		e.text = t.withoutMembers(e.text, gone)
		all = append(all, e)
	}
	all = restoreEntries(all, slices.DeleteFunc(old, func(e entry) bool { return stays(e.name, false) }), left)
	texts := make([]string, len(all))
	for i, e := range all {
		texts[i] = e.text
		if t.stanzas {
			texts[i] += "\n"
		}
	}
	return joinLines(texts, nil, nil, nil), clashes
}

// restoreEntries reinserts the entries that the program deleted from a file like /etc/passwd. Each is placed after its
// nearest former predecessor that still exists.
func restoreEntries(all, old []entry, left map[string]entry) []entry {
	there := byID(all)
	for i, e := range old {
		if _, kept := left[e.id]; kept || there[e.id].id != "" {
			continue
		}
		place := 0
		for _, earlier := range slices.Backward(old[:i]) {
			if place = slices.IndexFunc(all, func(other entry) bool { return other.id == earlier.id }) + 1; place > 0 {
				break
			}
		}
		all = slices.Insert(all, place, e)
	}
	return all
}

// mergeEntry reverts the program's change of one entry, field by field.
func (t table) mergeEntry(before, after, now string) (text string, clash bool) {
	if now == after || now == before {
		return before, false
	}
	b, a, n := strings.Split(before, ":"), strings.Split(after, ":"), strings.Split(now, ":")
	if !t.hasAccounts() || len(b) != len(n) || len(a) != len(n) {
		return now, true
	}
	const password, lastChange = 1, 2
	newPassword := len(n) == 9 && n[password] != a[password] // in /etc/shadow: if the password was changed since, do not revert its date of change
	for i := range n {
		switch {
		case a[i] == b[i], n[i] == b[i], i == lastChange && newPassword:
		case slices.Contains(t.lists, i):
			n[i] = mergeMembers(members(b[i]), members(a[i]), members(n[i]))
		case n[i] == a[i]:
			n[i] = b[i]
		default:
			clash = true
		}
	}
	return strings.Join(n, ":"), clash
}

func members(field string) []string {
	return strings.FieldsFunc(field, func(r rune) bool { return r == ',' })
}

func mergeMembers(before, after, now []string) string {
	now = slices.DeleteFunc(now, func(name string) bool { return slices.Contains(after, name) && !slices.Contains(before, name) })
	for i, name := range before {
		if !slices.Contains(after, name) && !slices.Contains(now, name) {
			now = slices.Insert(now, min(i, len(now)), name)
		}
	}
	return strings.Join(now, ",")
}

// withoutMembers removes the given users from the member lists in a line of /etc/group or /etc/gshadow.
func (t table) withoutMembers(line string, gone []string) string {
	if len(t.lists) == 0 || len(gone) == 0 {
		return line
	}
	fields := strings.Split(line, ":")
	for _, i := range t.lists {
		if i < len(fields) && slices.ContainsFunc(members(fields[i]), func(name string) bool { return slices.Contains(gone, name) }) {
			fields[i] = mergeMembers(nil, gone, members(fields[i]))
		}
	}
	return strings.Join(fields, ":")
}
