package adopt

import (
	"maps"
	"path"
	"slices"

	"golem/internal/pattern"
	"golem/reconcilers/adopt/secrets"
	"golem/reconcilers/kinds/debconf"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// An installation holds the installed packages and their dependency graph.
type installation struct {
	packages map[string]*dpkg.Package
	graph    *dpkg.Graph
	manual   []string
	provided map[string]bool // the names of all installed packages, including virtual ones
}

func (c *drafter) installation() *installation {
	in := &installation{packages: map[string]*dpkg.Package{}, provided: map[string]bool{}}
	for _, name := range c.dpkg.Installed() {
		p := c.dpkg.Packages[name]
		in.packages[name], in.provided[p.Name] = p, true
		for _, r := range p.Provides {
			in.provided[r.Name] = true
		}
		if !p.Auto {
			in.manual = append(in.manual, name)
		}
	}
	in.graph = dpkg.NewGraph(in.packages)
	return in
}

func depends(p *dpkg.Package) [][]dpkg.Relation { return p.Depends }

func dependsOrRecommends(p *dpkg.Package) [][]dpkg.Relation {
	return slices.Concat(p.Depends, p.Recommends)
}

// withAutomatic returns the named packages and, recursively, their automatically installed dependencies. The callback
// selects the dependencies to follow, such as Depends alone, or also Recommends.
func (in *installation) withAutomatic(relations func(*dpkg.Package) [][]dpkg.Relation, names ...string) map[string]bool {
	return in.graph.Reach(names, relations, func(_, to string, _ dpkg.Relation) bool { return in.packages[to].Auto })
}

// lacksRecommended reports whether the named package recommends a package that is not installed. It also checks the
// package's automatically installed dependencies.
func (in *installation) lacksRecommended(name string) bool {
	for one := range in.withAutomatic(depends, name) {
		for _, alternatives := range in.packages[one].Recommends {
			if !slices.ContainsFunc(alternatives, func(r dpkg.Relation) bool { return in.provided[r.Name] }) {
				return true
			}
		}
	}
	return false
}

// broughtBy returns the packages that an apt item would install on a host that has only the base system.
func (c *drafter) broughtBy(in *installation, it *item) map[string]bool {
	relations := dependsOrRecommends
	if argumentsOf(it.attrs).skipsRecommends {
		relations = depends
	}
	isInBase := func(r dpkg.Relation) bool {
		p := in.packages[r.Name]
		return p != nil && !p.Auto && c.leafOfPackage(r.Name).rank == systemRank
	}
	unmet := func(p *dpkg.Package) [][]dpkg.Relation {
		return slices.DeleteFunc(slices.Clone(relations(p)), func(alternatives []dpkg.Relation) bool { return slices.ContainsFunc(alternatives, isInBase) })
	}
	return in.graph.Reach([]string{it.name()}, unmet, func(_, _ string, _ dpkg.Relation) bool { return true })
}

// declaredPackages returns the glyphs that install a package, in the order in which the scroll would apply them.
func (c *drafter) declaredPackages() []*item {
	all := slices.DeleteFunc(slices.Clone(c.items), func(it *item) bool { return !it.is("apt") || port.Absent(it.attrs) })
	slices.SortStableFunc(all, func(a, b *item) int { return compareLeaves(a.leaf, b.leaf) })
	return all
}

// reproduceInstallation adjusts the scroll so that a fresh host gets the same packages and debconf answers as this host.
func (c *drafter) reproduceInstallation() error {
	in := c.installation()
	c.skipRecommended(in)
	c.liftMailServer(in)
	c.restartForExtensions(in)
	return c.addAnswers(in)
}

// skipRecommended sets recommends = false on a package if this host lacks some of its recommended packages. It does not if
// that setting would also keep a fresh host from getting a package that this host has.
func (c *drafter) skipRecommended(in *installation) {
	sure := in.withAutomatic(depends, in.manual...)
	var lacking []*item
	for _, it := range c.declaredPackages() {
		if in.lacksRecommended(it.name()) {
			lacking = append(lacking, it)
		} else {
			maps.Copy(sure, in.withAutomatic(dependsOrRecommends, it.name()))
		}
	}
	for _, it := range lacking {
		brought := slices.Collect(maps.Keys(in.withAutomatic(dependsOrRecommends, it.name())))
		if !slices.ContainsFunc(brought, func(name string) bool { return !sure[name] }) {
			it.attrs["recommends"] = false
		}
	}
}

// liftMailServer declares the host's mail server before the first package that needs a mail server. Otherwise apt would
// install exim, which conflicts with other mail servers.
func (c *drafter) liftMailServer(in *installation) {
	server := c.find("apt", c.owner("/usr/sbin/sendmail"))
	if server == nil || port.Absent(server.attrs) {
		return
	}
	first := c.firstBringers(in)[server.name()]
	if first.leaf != server.leaf {
		server = c.declare("apt", maps.Clone(server.attrs), first.name()+" would bring another mail server")
		server.leaf = first.leaf
	}
	c.items = slices.Insert(slices.DeleteFunc(c.items, func(it *item) bool { return it == server }), 0, server)
}

var (
	phpServer    = pattern.Of(`^(apache2|php[\d.]+-fpm)\.service$`)
	phpExtension = pattern.Of(`^php\d[\d.]*-`)
)

// restartForExtensions makes the scroll restart Apache and PHP-FPM when a section after theirs installs a PHP extension.
// PHP loads extensions only at startup.
func (c *drafter) restartForExtensions(in *installation) {
	bringers := map[*leaf][]*item{}
	for name, it := range c.firstBringers(in) {
		if phpExtension().MatchString(name) {
			bringers[it.leaf] = append(bringers[it.leaf], it)
		}
	}
	for _, server := range slices.Clone(c.items) {
		if !server.is("service") || !phpServer().MatchString(server.name()) {
			continue
		}
		for l, packages := range bringers {
			if compareLeaves(server.leaf, l) < 0 {
				it := c.declare("service", maps.Clone(server.attrs), "it has to load the extensions of PHP that this leaf brings")
				it.leaf, it.watch = l, &watch{packages: packages}
			}
		}
	}
}

// firstBringers maps each package to the first item that would install it on a fresh host.
func (c *drafter) firstBringers(in *installation) map[string]*item {
	first := map[string]*item{}
	for _, it := range slices.Backward(c.declaredPackages()) {
		for name := range c.broughtBy(in, it) {
			first[name] = it
		}
	}
	return first
}

// addAnswers declares the host's debconf answers. Each is put into the first section of the scroll that installs its package.
func (c *drafter) addAnswers(in *installation) error {
	questions, err := debconf.Answered(c.w)
	if err != nil {
		return err
	}
	first := c.firstBringers(in)
	for _, q := range questions {
		bringer := first[c.resourceOf(q.Package)]
		if bringer == nil || c.leafOfPackage(q.Package).ships == "" || c.managed.has("debconf", q.Name) {
			continue
		}
		if q.IsPassword || secrets.IsSetting(path.Base(q.Name), q.Value) {
			c.remark("the answer to %s: it is a secret; declare a debconf with a sensitive variable", q.Name)
			continue
		}
		c.addFor(bringer.leaf, Proposal{"debconf", q.Name, "answered when " + q.Package + " was installed"})
		if path.Base(q.Name) == path.Base(mailName) && port.ReadOrEmpty(c.w.Host, mailName) == q.Value+"\n" { // the package writes that file
			c.items = slices.DeleteFunc(c.items, func(it *item) bool { return it.path() == mailName })
		}
	}
	return nil
}
