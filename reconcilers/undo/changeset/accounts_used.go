package changeset

import (
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/uses"
)

// AccountRules holds facts from the journal for deciding whether the undo of a command or package may delete the users
// and groups that it created.
type AccountRules struct {
	// Successors maps an account's name to a package that was installed later and now uses the account.
	Successors map[string]Successor
	// Recorded lists file changes by other commands and packages, in addition to Rules.Others. A group member that these
	// changes added does not prevent the group's deletion.
	Recorded []Path
	// RunsAgain is true if the undo is followed by a new version of the same command. That version recreates the accounts,
	// and may fail if they exist.
	RunsAgain bool
}

// A Successor is a package that uses an account that existed before its installation. If Inherits is true, removing this
// package also removes the account.
type Successor struct {
	Package  string
	Inherits bool
}

// keepUsed stops the undo from deleting those of the given users or groups that will still be in use.
func (pl *planner) keepUsed(group bool, ids map[string]int) {
	for _, name := range slices.Sorted(maps.Keys(ids)) {
		a := Account{group, name}
		why, heir := pl.whyStays(a, ids[name])
		if why == "" {
			continue
		}
		pl.staying[a], pl.heirs[a] = true, heir
		if !group || !pl.staying[Account{false, name}] { // do not list a user's own group separately
			pl.Stays = append(pl.Stays, Stay{What: a.String(), Why: why, Passes: heir != ""})
		}
	}
}

// whyStays returns the most important reason to keep an account, or "". If the account stays for another command or
// package, heir names that program, whose undo may remove the account later.
func (pl *planner) whyStays(a Account, number int) (why, heir string) {
	going := uses.Going{Since: pl.rules.Since, Has: pl.keepsNoAccount, After: pl.afterUndo}
	all := uses.OfAccount(pl.w, a.Name, passwd.ID{Group: a.Group, Number: number}, going)
	for _, u := range all {
		staysForGood := why != "" && heir == ""
		if u.Way == uses.Owning && !staysForGood {
			why, heir = u.Why, pl.heirOf(u.File)
		}
	}
	rules := pl.rules.Accounts
	if rules != nil && rules.RunsAgain {
		all = slices.DeleteFunc(all, func(u uses.Use) bool { return u.Unit != "" || u.File == "" }) // ignore units, processes, glyphs and failed searches
	}
	switch {
	case why != "":
		return why, heir
	case rules == nil:
		all = slices.DeleteFunc(all, func(u uses.Use) bool { return u.File != dpkg.StatOverrideFile })
	case rules.Successors[a.Name].Package != "":
		next := rules.Successors[a.Name]
		if next.Inherits {
			heir = next.Package
		}
		return "the package " + next.Package + " uses it", heir
	case pl.rules.Packages.userOfAccount(a.Name) != "":
		return "the package " + pl.rules.Packages.userOfAccount(a.Name) + " uses it", ""
	case a.Group && len(all) == 0:
		joined, err := pl.joined(a.Name)
		if err != nil {
			return "golem cannot tell who joined it: " + err.Error(), ""
		}
		if len(joined) > 0 {
			return phrases.AndList(joined) + " joined it", ""
		}
	}
	for _, u := range all { // if another program's file needs the account, check again when that program is undone
		isOtherSets := u.File != dpkg.StatOverrideFile && slices.ContainsFunc(pl.shared[u.File], func(h holder) bool { return h.path.Made() })
		if isOtherSets {
			return u.Why, pl.heirOf(u.File)
		}
	}
	return uses.Text(all), ""
}

// keepsNoAccount reports whether a path is no reason to keep its owner's account: a log, a cache, a device or a socket.
func (pl *planner) keepsNoAccount(at string) bool {
	isCache := pathclass.IsCache(at) && !uses.IsCachedKey(pl.w, at)
	return isCache || pathclass.Log.Has(at) || Within(at, "/dev") || slices.Contains(pl.sockets, at)
}

// afterUndo returns a path's state after this undo and the plan's earlier undos. It returns false if none of them
// changes the path.
func (pl *planner) afterUndo(at string) (host.Node, bool) {
	if n, changes := pl.to[at]; changes {
		return n, true
	}
	if n, changes := pl.w.Planned(at); changes && n.Type == host.Absent {
		return n, true
	}
	n, changes := forecastOf(pl.w).nodes[at]
	return n, changes
}

// joined returns the users that were added to a group outside golem's recorded commands and packages, for example by
// hand. It omits users that the run has already planned to remove.
func (pl *planner) joined(group string) ([]string, error) {
	groups, err := port.ReadFile(pl.h, passwd.GroupFile)
	if err != nil {
		return nil, err
	}
	joined := membersOf([]byte(groups), group)
	recorded := slices.Concat(pl.set, pl.rules.Accounts.Recorded)
	for _, h := range pl.shared[passwd.GroupFile] {
		recorded = append(recorded, *h.path)
	}
	for _, p := range recorded {
		if string(p.Path) != passwd.GroupFile {
			continue
		}
		before, _ := readSmall(pl.h, pl.blobs, passwd.GroupFile, p.Before) // if this is unreadable, all members count as added by others
		after, _ := readSmall(pl.h, pl.blobs, passwd.GroupFile, p.After)
		was, left := membersOf(before, group), membersOf(after, group)
		joined = slices.DeleteFunc(joined, func(name string) bool { return slices.Contains(left, name) && !slices.Contains(was, name) })
	}
	return slices.DeleteFunc(joined, func(name string) bool {
		return slices.ContainsFunc(pl.w.Earlier, func(t *port.Turn) bool { return t.Sort == port.UserSort && t.Resource == name && t.Removes() })
	}), nil
}

// membersOf returns a group's members, given the content of /etc/group.
func membersOf(text []byte, group string) []string {
	for line := range strings.SplitSeq(string(text), "\n") {
		if passwd.Field(line, 0) == group {
			return passwd.Members(line)
		}
	}
	return nil
}
