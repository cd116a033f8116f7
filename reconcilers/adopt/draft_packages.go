package adopt

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// addPackages puts each package into its program's section of the scroll. It also adds to each section the packages that
// its glyphs need on a fresh host.
func (c *drafter) addPackages() error {
	used := map[*leaf]bool{}
	for _, it := range c.items {
		used[it.leaf] = true
	}
	for _, it := range c.items {
		if !it.is("apt") {
			continue
		}
		it.leaf = c.leafOfPackage(it.name())
		hasNoSettings := !used[it.leaf] && it.leaf.rank != machineRank
		if port.Absent(it.attrs) || it.leaf.rank == systemRank || hasNoSettings {
			it.leaf = c.leaf(packagesLeaf)
		}
	}
	known, err := c.knownAccounts()
	if err != nil {
		return err
	}
	for _, it := range slices.Clone(c.items) {
		if it.is("apt") {
			continue
		}
		if it.leaf.ships != "" {
			c.require(it.leaf, it.leaf.ships, "")
		}
		if it.is("git") {
			c.require(it.leaf, "git", "for the checkout")
		}
		if shell := argumentsOf(it.attrs).shell; shell != "" {
			c.require(it.leaf, c.owner(merged(shell)), "for the shell of "+it.name())
		}
		for _, account := range accountsOf(it) {
			if !c.isDeclaredOrBase(account, known) {
				c.require(it.leaf, c.packageOfAccount(account), "it makes the account "+account)
			}
		}
	}
	c.remarkOnUnarchived()
	return nil
}

// accountsOf returns the users and groups that an item needs.
func accountsOf(it *item) []string {
	if it.is("database") { // the owner is a database role, not a Unix account
		return nil
	}
	args := argumentsOf(it.attrs)
	all := append(args.groups, args.owner, args.group)
	if it.is("user") {
		all = append(all, it.name())
	}
	return slices.DeleteFunc(all, func(name string) bool { return name == "" })
}

// isDeclaredOrBase reports whether the named user or group needs no package: the generated scroll creates it, golem
// already manages it, or every Debian host has it.
func (c *drafter) isDeclaredOrBase(name string, known *knownAccounts) bool {
	isManaged := c.managed.has("user", name) || c.managed.has("group", name)
	return known.base[name] || isManaged || slices.ContainsFunc(c.items, func(it *item) bool {
		return it.is("user", "group") && it.name() == name && strings.HasPrefix(it.why, madeByHand)
	})
}

// packageOfAccount returns the package that creates a user or group, or "". It prefers a package named like the account,
// because many maintainer scripts mention accounts of other packages.
func (c *drafter) packageOfAccount(name string) string {
	for _, pkg := range c.dpkg.Installed() {
		if strings.HasPrefix(c.programOf(pkg), name) {
			return pkg
		}
	}
	return c.packageNaming(name)
}

// require makes sure that a package is installed by the time that the given section of the scroll runs. Several sections
// may declare the same package.
func (c *drafter) require(l *leaf, pkg, why string) {
	if pkg == "" || pkg == golemPackage || c.leafOfPackage(pkg).rank == systemRank {
		return
	}
	name := c.bringer(c.resourceOf(pkg))
	if name == "" || c.managed.has("apt", name) {
		return
	}
	for _, it := range c.items {
		switch {
		case !it.is("apt") || it.name() != name:
		case compareLeaves(it.leaf, l) <= 0:
			return
		case it.leaf.rank == packagesRank:
			it.leaf, it.why = l, cmp.Or(why, it.why)
			return
		}
	}
	c.declare("apt", scrolls.Attrs{"name": name}, why).leaf = l
}

// bringer returns a manually installed package that pulls in the given package, like nginx for nginx-common, or "".
// Declaring an automatically installed package directly would make apt mark it as manual.
func (c *drafter) bringer(resource string) string {
	var declared []string
	for _, it := range c.items {
		if it.is("apt") && !port.Absent(it.attrs) {
			declared = append(declared, it.name())
		}
	}
	in := c.installation()
	brings := func(name string) bool {
		return in.graph.Reach([]string{name}, dependsOrRecommends, func(_, _ string, _ dpkg.Relation) bool { return true })[resource]
	}
	isKin := func(name string) bool { return c.programOf(name) == c.programOf(resource) && brings(name) }
	for _, try := range []struct {
		names []string
		fits  func(string) bool
	}{{declared, isKin}, {in.manual, isKin}, {declared, brings}} {
		if at := slices.IndexFunc(try.names, try.fits); at >= 0 {
			return try.names[at]
		}
	}
	return ""
}

// remarkOnUnarchived adds a warning comment to each package that no apt repository offers, because a fresh host could not
// install it. It does nothing if apt has no package lists.
func (c *drafter) remarkOnUnarchived() {
	var names []string
	for _, it := range c.items {
		if it.is("apt") && !port.Absent(it.attrs) {
			names = append(names, it.name())
		}
	}
	if len(names) == 0 {
		return
	}
	out, err := c.w.Host.Do(c.ctx, host.Command{Argv: append([]string{"apt-cache", "madison"}, names...), Timeout: time.Minute})
	if err != nil {
		c.remark("%v: packages that no archive has are not named", err)
	}
	archived := map[string]bool{}
	for line := range strings.Lines(string(out.Stdout)) {
		name, _, _ := strings.Cut(line, "|")
		archived[strings.TrimSpace(name)] = true
	}
	for _, it := range c.items {
		isInstall := it.is("apt") && !port.Absent(it.attrs)
		if isInstall && len(archived) > 0 && !archived[it.name()] {
			it.why = strings.TrimPrefix(it.why+"; no archive of this host has it, so another host needs its file as source", "; ")
		}
	}
}
