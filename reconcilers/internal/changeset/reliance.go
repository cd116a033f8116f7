package changeset

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/passwd"
	"golem/reconcilers/port"
)

// People may rely on an account that a program created: they join its group, or name it in a cron job or in a rule of sudo.

// membersField is the field of /etc/group that lists the members.
const membersField = 3

// membersOf returns the members of a group in a text of /etc/group.
func membersOf(text []byte, group string) []string {
	for _, line := range splitLines(text) {
		if fields := strings.Split(line, ":"); fields[0] == group && len(fields) > membersField {
			return members(fields[membersField])
		}
	}
	return nil
}

// A Reliance finds what others built on the accounts of a program.
type Reliance struct {
	World *port.World
	// Recorded has all changes that golem recorded of programs. The members and the files that they added are no others'.
	Recorded []Path
	// Since is when the program first ran, in nanoseconds. An older file did without its accounts.
	Since int64
	// IsShipped reports whether a package ships a file. It may be nil.
	IsShipped func(at string) bool
}

// On returns why an account has to stay; "" if nobody relies on it.
func (r Reliance) On(a Account) string {
	if a.Group {
		if joined := r.joined(a.Name); len(joined) > 0 {
			return port.AndList(joined) + " joined it"
		}
	}
	recorded := Index(r.Recorded)
	for _, at := range r.ruleFiles() {
		n, err := r.World.Look(at)
		isOthers := err == nil && n.Type == host.File && n.Mtime >= r.Since
		if !isOthers || (r.IsShipped != nil && r.IsShipped(at)) {
			continue
		}
		text := port.ReadSmall(r.World.Host, at)
		if p := recorded[at]; p != nil {
			text = TextWithout(r.World, p, text)
		}
		if namesInRules(text, IsSudoers(at), a) {
			return host.Quoted(at) + " names it"
		}
	}
	return ""
}

// joined returns the members that neither a program nor golem added to a group. A plan takes the turns before it for done.
func (r Reliance) joined(group string) []string {
	w := r.World
	joined := membersOf([]byte(port.ReadSmall(w.Host, passwd.GroupFile)), group)
	for _, p := range r.Recorded {
		if string(p.Path) != passwd.GroupFile {
			continue
		}
		before, _ := readSmall(w.Host, w.Blobs, passwd.GroupFile, p.Before) // without the texts, all members count as others
		after, _ := readSmall(w.Host, w.Blobs, passwd.GroupFile, p.After)
		was, left := membersOf(before, group), membersOf(after, group)
		joined = slices.DeleteFunc(joined, func(name string) bool { return slices.Contains(left, name) && !slices.Contains(was, name) })
	}
	return slices.DeleteFunc(joined, func(name string) bool {
		return slices.ContainsFunc(w.Earlier, func(t *port.Turn) bool { return t.Sort == port.UserSort && t.Resource == name && t.Removes() })
	})
}

// ruleFiles lists the files of cron and sudo that name accounts.
func (r Reliance) ruleFiles() []string {
	files := []string{"/etc/crontab", "/etc/sudoers"}
	for _, dir := range []string{"/etc/cron.d", "/etc/sudoers.d"} {
		names, _ := r.World.Names(dir) // without the directory there are none
		for _, name := range slices.Sorted(slices.Values(names)) {
			files = append(files, path.Join(dir, name))
		}
	}
	return files
}

// namesInRules reports whether a text of sudo's rules, or of cron's jobs, names an account.
func namesInRules(text string, isSudoers bool, a Account) bool {
	const timeFields = 5
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		switch {
		case len(words) < 2 || strings.HasPrefix(words[0], "#"):
		case isSudoers:
			names := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\n,=():!", r) })
			if slices.Contains(names, map[bool]string{true: "%"}[a.Group]+a.Name) {
				return true
			}
		case a.Group:
		case strings.HasPrefix(words[0], "@") && words[1] == a.Name, len(words) > timeFields && words[timeFields] == a.Name:
			return true
		}
	}
	return false
}
