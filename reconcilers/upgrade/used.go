package upgrade

import (
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/uses"
)

// A rollback keeps a package that the upgrade pulled in if it is now in use, as golem does for the dependencies of an apt glyph.

// newPackages lists the packages that the upgrade newly installed and the rollback removes.
func (r *restorer) newPackages() (names []string) {
	for _, p := range r.Packages {
		if p.From == "" && r.back[p.Name] {
			names = append(names, p.Name)
		}
	}
	return names
}

// shippers maps each path in set to a package that ships it. A path that only an old version shipped gets a placeholder.
func (r *restorer) shippers(set []changeset.Path) map[string]string {
	all := map[string]string{}
	for _, p := range set {
		if at := string(p.Path); r.shipment.Has(at) {
			all[at] = r.shipment.Shippers[at][0]
		} else if r.shipped[at] {
			all[at] = p.Package
		}
	}
	return all
}

// keepUsed excludes from the rollback the new packages that are in use and their dependencies, if they are compatible
// with the old versions.
func (r *restorer) keepUsed() error {
	going := slices.DeleteFunc(r.newPackages(), takesEffectAtBoot)
	if len(going) == 0 {
		return nil
	}
	if err := r.sortPaths(); err != nil {
		return err
	}
	changes, err := r.loggedChanges()
	if err != nil {
		return err
	}
	set := changeset.ComposeAll(r.w.Host, r.w.Blobs, changes)
	users, err := changeset.UsesOfPackages(r.w, set, r.shippers(set), r.db.Packages, going, r.log.Began)
	r.used = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		// Ignore running processes: the upgrade may have restarted them onto the new files, and the rollback restarts
		// them again.
		lasting := slices.DeleteFunc(users[name], func(u uses.Use) bool { return u.Way == uses.Running })
		if len(lasting) == 0 {
			continue
		}
		needs := dpkg.NewGraph(r.db.Packages).Reach([]string{name}, func(p *dpkg.Package) [][]dpkg.Relation { return p.Depends },
			func(_, other string, _ dpkg.Relation) bool { return slices.Contains(going, other) })
		r.leaveIfSound(slices.Collect(maps.Keys(needs))...)
		r.used[name] = uses.Text(lasting)
	}
	return err
}

// addPackages adds the removed packages to the undo rules, and protects the generated files of the new packages that are kept.
func (r *restorer) addPackages(rules *changeset.Rules, set []changeset.Path) (err error) {
	k := changeset.Packages{Purged: map[string]bool{}, Dirs: map[string]bool{}, Staying: map[string]bool{}}
	for _, name := range r.newPackages() {
		k.Purged[name] = true
	}
	shippers, scripts := r.shippers(set), map[string]string{}
	for _, p := range set {
		if at := string(p.Path); p.Made() && p.After.Type == host.Dir && k.Purged[shippers[at]] {
			k.Dirs[at] = true
		}
	}
	for _, p := range r.Packages {
		if p.From == "" && r.stay[p.Name] && r.db.State(p.Name).Installed() {
			k.Staying[p.Name] = true
			if scripts[p.Name], err = r.db.Packages[p.Name].Info().Script(r.w.Host, "postinst"); err != nil {
				return err
			}
		}
	}
	rules.Packages = k
	if len(scripts) > 0 {
		generated := changeset.GeneratedFor(set, shippers, scripts)
		rules.Leave(func(p *changeset.Path) bool { return p.Made() && generated[string(p.Path)] })
	}
	return nil
}

// usedMessages returns a plan message for each new package that is in use.
func (r *restorer) usedMessages() (all []string) {
	for _, name := range slices.Sorted(maps.Keys(r.used)) {
		format := "The package %s stays with those that it needs: %s"
		if r.back[name] {
			format = "The package %s cannot stay beside the old versions, and goes although it is in use: %s"
		}
		all = append(all, fmt.Sprintf(format, name, r.used[name]))
	}
	return all
}
