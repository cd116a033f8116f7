package upgrade

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
	"golem/state"
)

// A chooser selects the packages and versions to upgrade.
type chooser struct {
	Wish
	host   *host.Host
	apt    aptget.Client
	db     *dpkg.Database
	offers map[string]*aptget.Offer // of the installed packages
	// unconfigured holds the version of each package that is unpacked but not configured. db treats them as installed.
	unconfigured map[string]string
	// declared maps each package that any scroll on the host manages to its applied glyph.
	declared map[string]state.Layer
	asked    []string // the packages of the command line; nil for all

	call     aptget.Upgrade
	packages []Package
	// unblocked lists the upgrades that apt would make if versions that were rolled back earlier were allowed.
	// refusals explains why those versions are left out.
	unblocked []Package
	refusals  []error
	// uncopyable explains which packages are left out because golem cannot take their checkpoints.
	uncopyable []error
	// stanzas holds the control fields of each new version, by package.
	stanzas map[string]string
	// limits maps each excluded "name=version" to the reason.
	limits map[string]string
	// successors maps each declared package that the upgrade removes to its replacement.
	successors map[string]string
}

// The reasons in chooser.limits for versions that --security excludes, and for versions that only failed sources have.
const (
	notSecurity = "it is no security update"
	deadSource  = "its source does not answer"
)

func choose(ctx context.Context, w *port.World, wish Wish) (*chooser, error) {
	c := &chooser{
		Wish: wish, host: w.Host, apt: plainApt(ctx, w), declared: declaredPackages(w), limits: map[string]string{},
		call: aptget.Upgrade{Full: wish.Full},
	}
	var err error
	if c.db, c.unconfigured, err = readPackages(ctx, w.Host); err != nil {
		return nil, err
	}
	if c.offers, err = c.apt.Offers(c.db.Installed()...); err != nil {
		return nil, err
	}
	for _, phase := range []func() error{
		c.limitToScrolls, c.limitToVersions, c.limitToSecurity, c.limitToLiveSources, c.limitToNames, c.simulate, c.keepDeclared, c.leaveOutBlocked,
	} {
		if err := phase(); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// declaredPackages returns the packages that the scrolls of the host manage, by resource.
func declaredPackages(w *port.World) map[string]state.Layer {
	all := map[string]state.Layer{}
	for _, r := range w.RecordsOf(port.PackageSort) {
		if len(r.Layers) > 0 {
			all[r.Resource] = r.Layers[0]
		}
	}
	return all
}

// newer lists the versions of a package that the archives have above the installed one.
func (c *chooser) newer(name string) []string {
	if c.offers[name] == nil {
		return nil
	}
	isOld := func(version string) bool { return dpkg.CompareVersions(version, c.db.State(name).Version) <= 0 }
	return slices.DeleteFunc(slices.Clone(c.offers[name].Versions), isOld)
}

func (c *chooser) block(name, version, why string) {
	if pinned := name + "=" + version; c.limits[pinned] == "" {
		c.limits[pinned], c.call.Blocked = why, append(c.call.Blocked, pinned)
	}
}

// limitToScrolls blocks the versions that a scroll does not allow, and the packages that it declares absent.
func (c *chooser) limitToScrolls() error {
	for _, name := range slices.Sorted(maps.Keys(c.declared)) {
		layer := c.declared[name]
		if port.Absent(layer.Glyph.Attrs) && !c.db.State(name).Installed() {
			c.block(name, "*", "")
		}
		for _, version := range c.newer(name) {
			if why := whyNot(layer.Glyph, version); why != "" {
				c.block(name, version, fmt.Sprintf("the scroll %s %s", layer.Lineage, why))
			}
		}
	}
	return nil
}

// aptArguments holds the arguments of an apt glyph that restrict an upgrade. The Go package that normally parses them
// imports this one, so its parser cannot be reused.
type aptArguments struct {
	version           string
	hasSource, absent bool
}

func aptArgumentsOf(a scrolls.Attrs) aptArguments {
	return aptArguments{version: port.Str(a, "version"), hasSource: a["source"] != nil, absent: port.Absent(a)}
}

// whyNot returns the reason that a glyph forbids a version, or "" if it allows it.
func whyNot(g *scrolls.Glyph, version string) string {
	args := aptArgumentsOf(g.Attrs)
	switch {
	case args.hasSource:
		return "installs it from a file"
	case dpkg.Fits(args.version, version):
		return ""
	}
	return fmt.Sprintf("declares version %q", args.version)
}

// limitToSecurity blocks the newer versions that no security archive has, if --security is set.
func (c *chooser) limitToSecurity() error {
	if !c.Security {
		return nil
	}
	sources, err := c.apt.SecuritySources()
	if err != nil {
		return err
	}
	if len(sources) == 0 {
		return phrases.WithHint("apt has no list of a security archive, so --security would find nothing",
			"add your release's security archive to apt's sources, or upgrade without --security")
	}
	for _, name := range c.db.Installed() {
		for _, version := range c.newer(name) {
			if !slices.ContainsFunc(c.offers[name].Sources[version], func(source string) bool { return slices.Contains(sources, source) }) {
				c.block(name, version, notSecurity)
			}
		}
	}
	return nil
}

// installedOf returns the installed packages that match the given words, like "nginx", "php*" or "apt:nginx". The second
// result is a word that matched no package, or "".
func (c *chooser) installedOf(words []string) (all []string, unknown string) {
	for _, word := range words {
		name, arch, _ := strings.Cut(strings.TrimPrefix(word, txn.KindName+":"), ":")
		found := slices.DeleteFunc(c.db.Installed(), func(installed string) bool {
			ok, _ := path.Match(c.db.Resource(name, arch), installed) // a bad pattern matches nothing
			return !ok
		})
		all = append(all, found...)
		if len(found) == 0 {
			unknown = word
		}
	}
	return all, unknown
}

// limitToNames applies the package names and --exclude from the command line. It drops named packages that are held or
// fully blocked, because apt would fail on them. Excluded packages need not be installed, since the hosts of a fleet
// differ.
func (c *chooser) limitToNames() error {
	excluded, _ := c.installedOf(c.Excluded)
	for _, name := range excluded {
		for _, version := range c.newer(name) {
			c.block(name, version, "--exclude names it")
		}
	}
	if len(c.Packages) == 0 {
		return nil
	}
	var unknown string
	if c.asked, unknown = c.installedOf(c.Packages); unknown != "" {
		return phrases.WithHint(host.Quoted(unknown)+" is not installed", "golem upgrade takes the names of installed packages; a scroll installs others")
	}
	c.call.Only = slices.DeleteFunc(slices.Clone(c.asked), func(name string) bool {
		isAllowed := func(version string) bool { return c.limits[name+"="+version] == "" }
		return c.db.State(name).Hold || !slices.ContainsFunc(c.newer(name), isAllowed)
	})
	return nil
}

// simulate simulates the upgrade, and sets c.packages and c.stanzas.
func (c *chooser) simulate() error {
	if c.call.Only != nil && len(c.call.Only) == 0 {
		return nil
	}
	actions, err := c.apt.SimulateUpgrade(c.db, c.call)
	if err != nil {
		return err
	}
	c.packages, c.stanzas = packagesOf(c.db, actions), map[string]string{}
	var pinned []string
	for _, p := range c.packages {
		if p.To != "" {
			pinned = append(pinned, p.pinned())
		} else if !c.Full {
			return phrases.WithHint("apt would have to remove "+p.Name, "--full allows removals")
		}
	}
	c.apt.Expect(pinned)
	for _, p := range c.packages {
		if p.To == "" {
			continue
		}
		if c.stanzas[p.Name], err = c.apt.Show(c.db, p.pinned()); err != nil {
			return err
		}
	}
	return nil
}

// packagesOf returns the net change of each package in a simulation, sorted. apt may remove a package temporarily and
// reinstall it.
func packagesOf(db *dpkg.Database, actions []aptget.Action) (all []Package) {
	versions := map[string]string{}
	for _, a := range actions {
		versions[a.Resource] = a.Version
	}
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		if p := (Package{name, db.State(name).InstalledVersion(), versions[name]}); p.From != p.To {
			all = append(all, p)
		}
	}
	return all
}

// keptBack lists the packages that do not get their newest version, and counts those that --security leaves out.
func (c *chooser) keptBack() (all []port.KeptBack, others int) {
	all = []port.KeptBack{}
	for _, name := range c.db.Installed() {
		isUnasked := c.asked != nil && !slices.Contains(c.asked, name)
		newer := c.newer(name)
		if isUnasked || len(newer) == 0 || slices.ContainsFunc(c.packages, func(p Package) bool { return p.Name == name }) {
			continue
		}
		available := c.offers[name].Candidate
		if !slices.Contains(newer, available) {
			available = slices.MaxFunc(newer, dpkg.CompareVersions)
		}
		switch why := c.whyKept(name, available); why {
		case "":
		case notSecurity:
			others++
		default:
			all = append(all, port.KeptBack{Name: name, Version: c.db.State(name).Version, Available: available, Reason: why})
		}
	}
	return all, others
}

// whyKept returns the reason that a package is not upgraded to version. It returns "" if apt would never choose that
// version, like a backport.
func (c *chooser) whyKept(name, version string) string {
	const usual = 500 // apt's default priority
	offer, is := c.offers[name], c.db.State(name)
	isPinned := offer.Priority[version] < 0 || offer.Priority[is.Version] > usual
	switch {
	case slices.Contains(offer.Phased, version):
		return "it is a phased update, which this host gets later"
	case offer.Candidate != version && isPinned:
		return "apt's preferences pin it"
	case offer.Candidate != version:
		return ""
	case is.Hold:
		return "it is on hold"
	case c.limits[name+"="+version] != "":
		return c.limits[name+"="+version]
	case slices.Contains(namesOf(c.unblocked), name):
		return "it needs a version that is blocked"
	case !c.Full:
		return "it needs a removal, which --full allows, or a package that is kept back"
	case c.asked == nil: // since 3.1, apt's dist-upgrade removes no package that was installed by hand
		return "it needs a package that is kept back or unavailable, or a removal that apt makes only if you name " + name
	}
	return "it needs a package that is kept back or unavailable"
}
