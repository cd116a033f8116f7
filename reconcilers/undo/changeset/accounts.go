package changeset

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// The indexes of the numeric ID fields in /etc/passwd and /etc/group.
const idField, primaryGroupField = 2, 3

// numbers parses /etc/passwd or /etc/group, and maps each account's name to the ID in the given field.
func numbers(text []byte, field int) map[string]int {
	all := map[string]int{}
	for _, line := range splitLines(text) {
		if fields := strings.Split(line, ":"); len(fields) > field {
			if id, err := strconv.Atoi(fields[field]); err == nil {
				all[fields[0]] = id
			}
		}
	}
	return all
}

// newAccounts returns the IDs, by name, of the existing users or groups that the command or package being undone created.
func (pl *planner) newAccounts(file string) map[string]int {
	p := pl.own[file]
	if p == nil {
		return nil
	}
	before, after, now, ok := pl.texts(p, pl.now[file])
	if !ok {
		return nil
	}
	was, left, is := numbers(before, idField), numbers(after, idField), numbers(now, idField)
	maps.DeleteFunc(is, func(name string, _ int) bool {
		_, existed := was[name]
		_, made := left[name]
		return existed || !made
	})
	return is
}

// undoAccounts plans the undo of the account files, like /etc/passwd. It keeps each account that is still in use.
func (pl *planner) undoAccounts() error {
	users, groups := pl.newAccounts(passwd.PasswdFile), pl.newAccounts(passwd.GroupFile)
	pl.staying, pl.heirs = map[Account]bool{}, map[Account]string{}
	if len(users)+len(groups) > 0 && pl.rules.Mode != Plain {
		pl.keepUsed(false, users)
		pl.keepUsed(true, groups)
		if err := pl.keepPrimaryGroups(users, groups); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		switch user := (Account{false, name}); {
		case pl.staying[user]:
		case pl.rules.Packages.KeepsAccounts:
			pl.Stays = append(pl.Stays, Stay{What: user.String(), Why: "a package that stays may have created it"})
		default:
			pl.gone = append(pl.gone, name)
		}
	}
	for i := range pl.set {
		p := &pl.set[i]
		at := string(p.Path)
		switch {
		case !IsAccounts(at) || pl.leaves(p):
		case len(pl.newer(p)) > 0:
			pl.change(at, pl.beneath(p, pl.now[at]))
		default:
			pl.undoPath(p, pl.now[at])
		}
	}
	return nil
}

// NewAccounts returns the users or groups that p adds, if p is a change of /etc/passwd or /etc/group.
func NewAccounts(w *port.World, p *Path) []Account {
	at := string(p.Path)
	if at != passwd.PasswdFile && at != passwd.GroupFile {
		return nil
	}
	before, hasBefore := readSmall(w.Host, w.Blobs, at, p.Before)
	after, hasAfter := readSmall(w.Host, w.Blobs, at, p.After)
	was := numbers(before, idField)
	var all []Account
	for _, name := range slices.Sorted(maps.Keys(numbers(after, idField))) {
		if _, existed := was[name]; !existed && hasBefore && hasAfter {
			all = append(all, Account{at == passwd.GroupFile, name})
		}
	}
	return all
}

// keepPrimaryGroups stops the undo from deleting a group that is still the primary group of a remaining user.
func (pl *planner) keepPrimaryGroups(users, groups map[string]int) error {
	now, err := pl.observe(passwd.PasswdFile)
	if err != nil {
		return err
	}
	text, ok := readSmall(pl.h, pl.blobs, passwd.PasswdFile, now)
	if !ok { // a link, or no file
		onHost, err := port.ReadFile(pl.h, passwd.PasswdFile)
		if err != nil {
			return err
		}
		text = []byte(onHost)
	}
	if p := pl.own[passwd.PasswdFile]; p != nil && ok {
		if after, ok := readSmall(pl.h, pl.blobs, passwd.PasswdFile, pl.revert(p, now).to); ok {
			text = after
		}
	}
	primary := numbers(text, primaryGroupField)
	for _, user := range slices.Sorted(maps.Keys(primary)) {
		for name, gid := range groups {
			if a := (Account{true, name}); gid == primary[user] && !pl.staying[a] {
				pl.staying[a], pl.heirs[a] = true, pl.heirs[Account{false, user}]
				if _, ours := users[user]; !ours {
					pl.Stays = append(pl.Stays, Stay{What: a.String(), Why: "it is the group of user " + user})
				}
			}
		}
	}
	return nil
}

func (a Account) String() string {
	if a.Group {
		return "group " + host.Quoted(a.Name)
	}
	return "user " + host.Quoted(a.Name)
}
