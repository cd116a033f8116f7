package scripts

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/passwd"
	"golem/reconcilers/port"
	"golem/scrolls/pattern"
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

// accountsOf lists the users and groups that some changes created.
func accountsOf(w *port.World, changes []changeset.Path) []changeset.Account {
	var all []changeset.Account
	for i := range changes {
		all = append(all, changeset.NewAccounts(w, &changes[i])...)
	}
	return all
}

// accountNeeds returns a function that says why an account has to stay although the packages that are gone created it: a glyph
// declares it, another package or a unit uses it, people rely on it, or a process runs as it. A plan does not look at processes,
// since the run stops services first.
func (s *survey) accountNeeds(gone map[string]bool, set []changeset.Path, planning bool) func(bool, string, int) (why, heir string) {
	overrides := dpkg.StatOverrides(s.w.Host)
	if p := changeset.Index(set)[dpkg.StatOverrideFile]; p != nil {
		overrides = changeset.TextWithout(s.w, p, overrides)
	}
	reliance := changeset.Reliance{World: s.w, Recorded: slices.Clone(set), IsShipped: s.shipped.Has}
	for _, h := range s.histories {
		reliance.Recorded = append(reliance.Recorded, pathsOf(h.Layers)...)
	}
	return func(group bool, name string, id int) (why, heir string) {
		if g := s.w.Declares(map[bool]string{false: port.UserSort, true: port.GroupSort}[group], name); g != nil {
			return string(g.Key) + " manages it", ""
		}
		for _, resource := range slices.Sorted(maps.Keys(s.shipped.Paths)) {
			if !gone[resource] && s.cameLater(resource, gone) && s.usesAccount(resource, name) {
				if h := s.histories[resource]; h != nil && h.Origin {
					heir = resource
				}
				return "the package " + resource + " uses it", heir
			}
		}
		if mentions(overrides, name) {
			return "dpkg-statoverride names it", ""
		}
		if unit := s.unitOfAccount(name); unit != "" {
			return host.Quoted(unit) + " runs as it", ""
		}
		reliance.Since = s.began(gone)
		if why := reliance.On(changeset.Account{Group: group, Name: name}); why != "" {
			return why, ""
		}
		if group || planning {
			return "", ""
		}
		for _, p := range passwd.Processes(s.w.Host) {
			if !p.Zombie && slices.Index(p.IDs, passwd.ID{Number: id}) == 0 {
				return fmt.Sprintf("process %d runs as it", p.PID), ""
			}
		}
		return "", ""
	}
}

// cameLater reports whether a package was installed or upgraded after golem began with others. An older one did without their
// accounts.
func (s *survey) cameLater(resource string, others map[string]bool) bool {
	return s.installTime(resource) >= s.began(others)
}

// usesAccount reports whether the installation scripts, units or sysusers.d files of a package name an account.
func (s *survey) usesAccount(resource, name string) bool {
	for _, script := range []string{"preinst", "postinst"} {
		text, err := s.db.Packages[resource].Info().Script(s.w.Host, script)
		if err != nil || namesAccount(text, name) {
			return true // in doubt the account stays
		}
	}
	files := s.shipped.Paths[resource]
	return slices.ContainsFunc(changeset.UnitFiles(files), func(file string) bool { return namesAccount(port.ReadSmall(s.w.Host, file), name) }) ||
		slices.ContainsFunc(files, func(file string) bool {
			return strings.HasSuffix(path.Dir(file), "/sysusers.d") && mentions(port.ReadSmall(s.w.Host, file), name)
		})
}

// unitOfAccount returns a unit of the administrator's that names an account, and stays; "" for none.
func (s *survey) unitOfAccount(name string) string {
	dir := host.UnitDirs[0]
	units, _ := s.w.Names(dir) // without the directory there are none
	for _, unit := range units {
		at := path.Join(dir, unit)
		n, err := s.w.Lstat(at)
		isFile, isPackages := err == nil && n.Type == host.File, s.changed[at] || s.shipped.Has(at)
		if isFile && !isPackages && namesAccount(port.ReadSmall(s.w.Host, at), name) {
			return unit
		}
	}
	return ""
}

func namesAccount(text, name string) bool {
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") && mentions(line, name) && accountLine().MatchString(line) {
			return true
		}
	}
	return false
}
