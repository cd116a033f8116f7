package scripts

import (
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
)

// accountLine matches the lines of scripts and units that create an account, or run as one.
var accountLine = pattern.Of(`^\s*(User|Group|SupplementaryGroups)=|\b(adduser|useradd|addgroup|groupadd|usermod|getent|chown|chgrp)\b`)

// MakerOf returns the package whose scripts created an account, like "user app"; "" for none.
func MakerOf(w *port.World, account string) (string, error) {
	isIt := func(a changeset.Account) bool { return a.String() == account }
	histories, err := openHistories(w)
	for _, resource := range slices.Sorted(maps.Keys(histories)) {
		if h := histories[resource]; h.Origin && slices.ContainsFunc(accountsOf(w, pathsOf(h.Layers)), isIt) {
			return resource, nil
		}
	}
	return "", err
}

// accountsOf lists the users and groups that the given changes created.
func accountsOf(w *port.World, changes []changeset.Path) []changeset.Account {
	var all []changeset.Account
	for i := range changes {
		all = append(all, changeset.NewAccounts(w, &changes[i])...)
	}
	return all
}

// accountRules returns the rules for deleting the users and groups that the removed packages created. An account is
// kept if a package that was installed later uses it.
func (s *survey) accountRules(gone map[string]bool, set []changeset.Path) *changeset.AccountRules {
	rules := &changeset.AccountRules{Successors: map[string]changeset.Successor{}}
	accounts := accountsOf(s.w, set)
	if len(accounts) == 0 {
		return rules
	}
	for _, h := range s.histories {
		rules.Recorded = append(rules.Recorded, pathsOf(h.Layers)...)
	}
	later := slices.DeleteFunc(slices.Sorted(maps.Keys(s.shipped.Paths)), func(resource string) bool {
		return gone[resource] || !s.cameLater(resource, gone)
	})
	for _, a := range accounts {
		if i := slices.IndexFunc(later, func(resource string) bool { return s.usesAccount(resource, a.Name) }); i >= 0 {
			rules.Successors[a.Name] = changeset.Successor{Package: later[i], Inherits: s.histories[later[i]].isOrigin()}
		}
	}
	return rules
}

// cameLater reports whether a package was installed or upgraded after golem first changed any of the other given
// packages. If it was not, it cannot need the accounts that they created.
func (s *survey) cameLater(resource string, others map[string]bool) bool {
	return s.installTime(resource) >= s.began(others)
}

// usesAccount reports whether the installation scripts, units or sysusers.d files of a package name an account.
func (s *survey) usesAccount(resource, name string) bool {
	for _, script := range []string{"preinst", "postinst"} {
		text, err := s.db.Packages[resource].Info().Script(s.w.Host, script)
		if err != nil || namesAccount(text, name) {
			return true // if the script is unreadable, keep the account
		}
	}
	files := s.shipped.Paths[resource]
	mayName := func(file string, names func(text, name string) bool) bool {
		text, err := port.ReadFile(s.w.Host, file)
		return (err != nil && !errors.Is(err, port.ErrNotRegular)) || names(text, name) // a package's paths include directories
	}
	return slices.ContainsFunc(changeset.UnitFiles(files), func(file string) bool { return mayName(file, namesAccount) }) ||
		slices.ContainsFunc(files, func(file string) bool {
			return strings.HasSuffix(path.Dir(file), "/sysusers.d") && mayName(file, mentions)
		})
}

func namesAccount(text, name string) bool {
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") && mentions(line, name) && accountLine().MatchString(line) {
			return true
		}
	}
	return false
}
