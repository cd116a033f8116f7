package changeset

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/passwd"
	"golem/reconcilers/internal/pathclass"
	"golem/reconcilers/port"
)

// The fields of /etc/passwd and /etc/group that hold numbers.
const idField, primaryGroupField = 2, 3

// numbers returns one numeric field of each entry of an account file, by name.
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

// newAccounts returns the users or groups that the program created and that still exist, with their numbers.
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

// undoAccounts decides the account files. An account stays while it owns a file.
func (pl *planner) undoAccounts() error {
	users, groups := pl.newAccounts(passwd.PasswdFile), pl.newAccounts(passwd.GroupFile)
	pl.staying, pl.heirs = map[Account]bool{}, map[Account]string{}
	if len(users)+len(groups) > 0 && pl.rules.Mode != Plain {
		if err := pl.findOwners(users, groups); err != nil {
			return err
		}
	}
	for name := range users {
		if !pl.staying[Account{false, name}] && (pl.keeps == nil || !pl.keeps(passwd.PasswdFile, name)) {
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

// findOwners finds the accounts of the program that still own a file after the undo, or are a user's primary group.
func (pl *planner) findOwners(users, groups map[string]int) error {
	accounts, owns := map[passwd.ID]Account{}, map[Account]string{}
	for name, uid := range users {
		accounts[passwd.ID{Number: uid}] = Account{false, name}
	}
	for name, gid := range groups {
		accounts[passwd.ID{Group: true, Number: gid}] = Account{true, name}
	}
	err := passwd.WalkOwned(pl.h, accounts, func(id passwd.ID, at string) {
		a := accounts[id]
		staysForGood := owns[a] != "" && pl.heirs[a] == ""
		if !staysForGood && pl.staysOwned(at, id.Group, id.Number) {
			pl.heirs[a], owns[a] = pl.heirOf(at), at
		}
	})
	if err != nil {
		return err
	}
	for _, a := range slices.SortedFunc(maps.Keys(owns), compareAccounts) {
		pl.staying[a] = true
		if user := (Account{false, a.Name}); !a.Group || owns[user] == "" { // a user's own group goes without saying
			pl.Stays = append(pl.Stays, Stay{What: a.String(), Why: "it owns " + host.Quoted(owns[a]), Passes: pl.heirs[a] != ""})
		}
	}
	pl.keepNeeded(false, users)
	pl.keepNeeded(true, groups)
	pl.keepPrimaryGroups(users, groups)
	return nil
}

// keepNeeded keeps the users or groups that the rules need.
func (pl *planner) keepNeeded(group bool, ids map[string]int) {
	for _, name := range slices.Sorted(maps.Keys(ids)) {
		a := Account{group, name}
		if pl.rules.Needs == nil || pl.staying[a] {
			continue
		}
		if why, heir := pl.rules.Needs(group, name, ids[name]); why != "" {
			if pl.staying[a], pl.heirs[a] = true, heir; !group || !pl.staying[Account{false, name}] {
				pl.Stays = append(pl.Stays, Stay{What: a.String(), Why: why, Passes: heir != ""})
			}
		}
	}
}

// NewAccounts lists the users or groups that the change of a path created.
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

// keepPrimaryGroups keeps each group of the program that a user who stays has as the primary group.
func (pl *planner) keepPrimaryGroups(users, groups map[string]int) {
	now, err := pl.observe(passwd.PasswdFile)
	text, ok := readSmall(pl.h, pl.blobs, passwd.PasswdFile, now)
	if err != nil || !ok {
		return // without users, no group is a primary one
	}
	if p := pl.own[passwd.PasswdFile]; p != nil {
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
}

// staysOwned reports whether a path keeps an account alive: it stays with this owner, and is no log, cache or backup.
func (pl *planner) staysOwned(at string, group bool, number int) bool {
	own := slices.Concat(pl.h.OwnFiles, []string{"/dev"})
	if pl.h.Scratch != "" {
		own = append(own, "/"+strings.TrimPrefix(strings.TrimPrefix(pl.h.Scratch, pl.h.Root), "/"))
	}
	if pathclass.IsCache(at) || pathclass.Log.Has(at) || Within(at, own...) || slices.Contains(pl.sockets, at) {
		return false
	}
	to, changes := pl.to[at]
	if !changes {
		to, changes = pl.w.Planned(at)
	}
	return !changes || to.Type != host.Absent && (group && to.GID == number || !group && to.UID == number)
}

func (a Account) String() string {
	if a.Group {
		return "group " + host.Quoted(a.Name)
	}
	return "user " + host.Quoted(a.Name)
}

// compareAccounts sorts users before groups.
func compareAccounts(a, b Account) int {
	if a.Group != b.Group {
		return -cmp.Compare(a.String(), b.String())
	}
	return cmp.Compare(a.Name, b.Name)
}
