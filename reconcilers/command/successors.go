package command

import (
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/port"
)

// Somebody may install a package that takes over from a command: the official package of an installer's program, or the next
// name of a package that the command installed. The undo leaves what that successor ships and uses.

// successors are the installed packages that a command did not install, as far as they touch its set.
type successors struct {
	own map[string]*changeset.Path
	// shippers has the packages of each path that the command created.
	shippers map[string][]string
}

// spareOthers keeps the undo of a set away from what successors ship and use, and from the accounts that people rely on.
func spareOthers(w *port.World, held *Held, rules *changeset.Rules) error {
	later, err := findSuccessors(w, held)
	if err != nil {
		return err
	}
	rules.Leave(later.ships)
	rules.UserOf, rules.Accounts = later.userOf, later.accountRules(w)
	return nil
}

// accountRules names the successors that use the accounts of the set.
func (s *successors) accountRules(w *port.World) *changeset.AccountRules {
	rules := &changeset.AccountRules{Successors: map[string]changeset.Successor{}}
	for _, p := range s.own {
		for _, a := range changeset.NewAccounts(w, p) {
			rules.Successors[a.Name] = changeset.Successor{Package: s.userOfAccount(a.Name)}
		}
	}
	return rules
}

// findSuccessors reads the packages' lists, unless dpkg has not worked since the command first ran.
func findSuccessors(w *port.World, held *Held) (*successors, error) {
	s := &successors{own: changeset.Index(held.paths()), shippers: map[string][]string{}}
	status, err := changeset.Look(w.Host, w.Dirs, dpkg.StatusFile)
	if err != nil || status.Type != host.File || status.Mtime < held.Since {
		return s, err
	}
	if p := s.own[dpkg.StatusFile]; p != nil && !held.DpkgWorked && status.SameContent(p.After) {
		return s, nil
	}
	installed, err := dpkg.ReadInventory(w.Host)
	if err != nil {
		return nil, err
	}
	for _, c := range held.Packages {
		if c.From == "" {
			delete(installed, c.Name)
		}
	}
	shipped, err := installed.ReadShipment(w.Host)
	for at, p := range s.own {
		if p.Made() && shipped.Has(at) {
			s.shippers[at] = shipped.Shippers[at]
		}
	}
	return s, err
}

// ships reports whether a path is a successor's by now. A file that dpkg has put over one of the command's own follows its package.
func (s *successors) ships(p *changeset.Path) bool {
	return len(s.shippers[string(p.Path)]) > 0 && (p.Package != "" || p.After.Type == host.Dir)
}

// userOf returns the successor that uses a file which the command generated; "" for none. That is a package which ships the
// file's directory and is called like it, as agent5 and /etc/agent. /etc/cron.d is everybody's.
func (s *successors) userOf(p *changeset.Path) string {
	dir := path.Dir(string(p.Path))
	isGenerated := p.Made() && p.Package == "" && p.After.Type == host.File
	if !isGenerated || len(s.shippers[string(p.Path)]) > 0 || !changeset.Within(dir, "/etc", "/var/lib") {
		return ""
	}
	return calledLike(s.shippers[dir], path.Base(dir))
}

// userOfAccount returns the successor that is called like an account; "" for none.
func (s *successors) userOfAccount(name string) string {
	return calledLike(slices.Concat(slices.Collect(maps.Values(s.shippers))...), strings.TrimPrefix(name, "_"))
}

// calledLike returns the first of some packages whose name begins with a word; "" for none.
func calledLike(packages []string, word string) string {
	for _, name := range slices.Sorted(slices.Values(packages)) {
		if strings.HasPrefix(name, word) {
			return name
		}
	}
	return ""
}

// replacerOf returns an installed package that has taken the place of one that is gone; "" for none.
func replacerOf(installed dpkg.Inventory, gone dpkg.Change) string {
	old := &dpkg.Package{Name: gone.Name, State: dpkg.InstalledState(gone.To)}
	for _, name := range slices.Sorted(maps.Keys(installed)) {
		if slices.ContainsFunc(installed[name].Replaces, old.Satisfies) {
			return name
		}
	}
	return ""
}
