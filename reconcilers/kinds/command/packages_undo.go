package command

import (
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/uses"
)

// A packageUndo lists which of a command's packages an undo removes, and which it keeps.
type packageUndo struct {
	toRemove []string
	// users maps a package to whatever still uses it, like a cron job. The undo removes such a package anyway if the command
	// installed it explicitly, and not as a dependency.
	users map[string][]uses.Use
	// stays maps each package that apt must leave alone to the reason, which may be "".
	stays map[string]string
	// replaced maps each of the command's packages that another package has since replaced to that other package.
	replaced map[string]string
	// newStays is true if the undo keeps a package that the command installed. The field scripts has the text of each such
	// package's preinst and postinst.
	newStays bool
	scripts  map[string]string
	// units maps each unit to remove to its package. keptUnits lists the units of the packages that stay.
	units     map[string]string
	keptUnits []string
}

// hasDeclaredPackage reports whether a command installed a package that a glyph manages.
func hasDeclaredPackage(w *port.World, held *Held) bool {
	return held != nil && slices.ContainsFunc(held.Packages, func(c dpkg.Change) bool {
		g := w.Declares(port.PackageSort, c.Name)
		return c.From == "" && g != nil && !port.Absent(g.Attrs)
	})
}

// decide determines which of a command's packages the undo can remove.
func (u *packageUndo) decide(w *port.World, resource string, held *Held) error {
	if len(held.Packages) == 0 {
		return nil
	}
	now, err := dpkg.ReadInventory(w.Host)
	if err != nil {
		return err
	}
	changers, err := otherChangers(w, resource)
	if err != nil {
		return err
	}
	for _, c := range held.Packages {
		switch {
		case c.From != "":
			u.stays[c.Name] = ""
		case now[c.Name] == nil:
			if successor := replacerOf(now, c); successor != "" {
				u.stays[c.Name], u.replaced[c.Name] = "", successor
			}
		case changers[c.Name] != "":
			u.stays[c.Name] = changers[c.Name] + " changed it, too"
		default:
			u.toRemove = append(u.toRemove, c.Name)
		}
	}
	if err := u.keepUsed(w, held, now); err != nil {
		return err
	}
	u.newStays, u.scripts = len(u.replaced) > 0, map[string]string{}
	for name, why := range u.stays {
		if why != "" && now[name] != nil {
			u.newStays = true
			for _, kind := range []string{"preinst", "postinst"} {
				text, err := now[name].Info().Script(w.Host, kind)
				if err != nil {
					return err
				}
				u.scripts[name] += text
			}
		}
	}
	u.sortUnits(held)
	return nil
}

// otherChangers maps each package that another managed command changed to that command's key.
func otherChangers(w *port.World, resource string) (map[string]string, error) {
	keys := map[string]string{}
	for _, rec := range w.RecordsOf(Sort) {
		other, set, err := currentSet(w, rec)
		if err != nil {
			return nil, err
		}
		for i := 0; set != nil && rec.Resource != resource && i < len(other.Packages); i++ {
			keys[other.Packages[i].Name] = string(rec.Layers[0].Key)
		}
	}
	return keys, nil
}

// keepUsed moves packages from u.toRemove to u.stays: those that a glyph manages, automatically installed ones that are in
// use, and their dependencies.
func (u *packageUndo) keepUsed(w *port.World, held *Held, now dpkg.Inventory) (err error) {
	if u.users, err = changeset.UsesOfPackages(w, held.paths(), shippersOf(held.paths()), now, u.toRemove, held.Since); err != nil {
		return err
	}
	for name, all := range u.users {
		if now[name].Auto || slices.ContainsFunc(all, func(use uses.Use) bool { return use.Way == uses.Declared }) {
			u.stays[name] = uses.Text(all)
		}
	}
	stays := func(name string) bool { return u.stays[name] != "" }
	u.toRemove = slices.DeleteFunc(u.toRemove, stays)
	// If apt does the removal, also keep the packages that others depend on. Otherwise golem restores all packages to their
	// state before the command, when none of them needed the new packages.
	worked, err := dpkgWorkedSince(w.Host, held)
	if worked || slices.ContainsFunc(slices.Collect(maps.Keys(u.stays)), stays) {
		for name, by := range now.Needed(u.toRemove) {
			u.stays[name] = by + " needs it"
		}
	}
	u.toRemove = slices.DeleteFunc(u.toRemove, stays)
	maps.DeleteFunc(u.users, func(name string, _ []uses.Use) bool { return stays(name) })
	return err
}

// shippersOf maps each path of a change set to the package that ships it, or to "".
func shippersOf(set []changeset.Path) map[string]string {
	shippers := map[string]string{}
	for i := range set {
		shippers[string(set[i].Path)] = set[i].Package
	}
	return shippers
}

// sortUnits divides the packages' new units into u.units and u.keptUnits, depending on whether their package stays.
func (u *packageUndo) sortUnits(held *Held) {
	u.units = map[string]string{}
	for _, p := range held.paths() {
		dir, name := path.Split(string(p.Path))
		if dir == "/etc/init.d/" {
			name += ".service"
		} else if !strings.HasSuffix(dir, "/lib/systemd/system/") {
			continue
		}
		switch _, stays := u.stays[p.Package]; {
		case p.Package == "" || !p.Made():
		case stays:
			u.keptUnits = append(u.keptUnits, name)
		default:
			u.units[name] = p.Package
		}
	}
}

// keepsUnit reports whether a unit belongs to a package that stays installed. u may be nil.
func (u *packageUndo) keepsUnit(unit string) bool {
	return u != nil && (slices.Contains(u.keptUnits, unit) || slices.Contains(u.keptUnits, systemd.TemplateOf(unit)))
}

// allStay returns a packageUndo that keeps all packages. It serves undos in a copy of the host, where apt does not run.
func allStay(held *Held) *packageUndo {
	u := &packageUndo{stays: map[string]string{}, newStays: true}
	for _, c := range held.Packages {
		u.stays[c.Name] = ""
	}
	return u
}

// describe fills k with the packages to remove, and with the directories that the command's packages created.
func (u *packageUndo) describe(k *changeset.Packages, held *Held) {
	k.Purged, k.Dirs = map[string]bool{}, map[string]bool{}
	for _, c := range held.Packages {
		if _, stays := u.stays[c.Name]; !stays {
			k.Purged[c.Name] = true
		}
	}
	for _, p := range held.paths() {
		if p.Made() && p.Package != "" && p.After.Type == host.Dir {
			k.Dirs[string(p.Path)] = true
		}
	}
}

// accountTool matches the programs with which a script creates an account.
var accountTool = pattern.Of(`adduser|useradd|addgroup|groupadd|sysuser`)

// restrict makes an undo skip the files of the packages that stay installed, and most state files of dpkg and its helpers.
// Shared files in which golem reverts only the command's entries, like /etc/passwd and dpkg's status, are still undone.
func (u *packageUndo) restrict(rules *changeset.Rules, set []changeset.Path) {
	own, stays, scripts := changeset.Index(set), map[string]bool{}, map[string]string{}
	for name := range u.stays {
		stays[name], scripts[name] = true, u.scripts[name]
	}
	// golem reads a package's maintainer scripts to learn which accounts and links it created. The scripts may be unavailable,
	// for example if another package has replaced it.
	isUnknown := u.scripts == nil || len(u.replaced) > 0
	keepsAccounts := u.newStays && (isUnknown || slices.ContainsFunc(slices.Collect(maps.Values(scripts)), accountTool().MatchString))
	rules.Packages.Staying, rules.Packages.KeepsNew, rules.Packages.KeepsAccounts = stays, u.newStays, keepsAccounts
	generated := changeset.GeneratedFor(set, shippersOf(set), scripts)
	isNewAccountsDir := func(dir string) bool { return own[dir] != nil && own[dir].Made() && own[dir].After.UID != 0 }
	rules.Leave(func(p *changeset.Path) bool {
		at := string(p.Path)
		switch {
		case changeset.IsTable(at):
			return false
		case p.Package != "":
			return stays[p.Package]
		case generated[at]:
			return true
		case pathclass.PackageState.Has(at):
			return u.newStays || !p.Made()
		case p.After.Type == host.Link && host.Beneath(changeset.LinkTarget(at, p.After), "/etc/alternatives"):
			master := own[changeset.LinkTarget(at, p.After)]
			return master != nil && (u.newStays || !master.Made())
		}
		isAccounts := (p.After.Type == host.Dir && p.After.UID != 0) || slices.ContainsFunc(host.Ancestors(at), isNewAccountsDir)
		isRunLevel := u.newStays && isUnknown && strings.HasPrefix(at, "/etc/rc")
		staysWithAccount := keepsAccounts && isAccounts && !changeset.IsKeys(at)
		return isRunLevel || staysWithAccount
	})
}
