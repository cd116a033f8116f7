package dnf

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
)

// versions are the installed packages of one name, sorted by NEVRA. A kernel has several, and so has a library for two
// architectures. The methods return new slices.
type versions []libdnf.Package

func (v versions) find(p libdnf.Package) *libdnf.Package {
	if at := slices.IndexFunc(v, func(q libdnf.Package) bool { return q.NEVRA() == p.NEVRA() }); at >= 0 {
		return &v[at]
	}
	return nil
}

func (v versions) has(p libdnf.Package) bool { return v.find(p) != nil }

func (v versions) where(keep func(libdnf.Package) bool) (kept versions) {
	for _, p := range v {
		if keep(p) {
			kept = append(kept, p)
		}
	}
	return kept
}

func (v versions) without(other versions) versions {
	return v.where(func(p libdnf.Package) bool { return !other.has(p) })
}

func (v versions) with(more ...libdnf.Package) versions {
	all := append(v.without(more), more...)
	slices.SortFunc(all, func(a, b libdnf.Package) int { return strings.Compare(a.NEVRA(), b.NEVRA()) })
	return all
}

func (v versions) edited(edit func(*libdnf.Package)) versions {
	all := slices.Clone(v)
	for i := range all {
		edit(&all[i])
	}
	return all
}

// same compares the versions, and not the reasons.
func (v versions) same(other versions) bool {
	return len(v) == len(other) && len(v.without(other)) == 0
}

func (v versions) sameWithReasons(other versions) bool {
	return v.same(other) && !slices.ContainsFunc(v, func(p libdnf.Package) bool { return other.find(p).Reason != p.Reason })
}

// withReasonsOf gives each package the reason that other has for its architecture, or else for any. dnf has one reason for all versions.
func (v versions) withReasonsOf(other versions) versions {
	return v.edited(func(p *libdnf.Package) {
		if len(other) > 0 {
			p.Reason = other[max(0, slices.IndexFunc(other, func(q libdnf.Package) bool { return q.Arch == p.Arch }))].Reason
		}
	})
}

// bare returns the packages as rpm's database will list them, without their sources.
func (v versions) bare() versions {
	return v.edited(func(p *libdnf.Package) { p.Repository, p.Blob, p.WasHidden = "", "", false })
}

// named returns the packages that a glyph's name means: all, unless it ends with an architecture.
func (v versions) named(name string) versions {
	if len(v) == 0 || !strings.HasPrefix(name, v[0].Name+".") {
		return v
	}
	return v.where(func(p libdnf.Package) bool { return p.Name+"."+p.Arch == name })
}

// fitting returns the packages that have a glyph's version.
func (v versions) fitting(version string) versions {
	if version == "" {
		return v
	}
	fits := regexp.MustCompile("^(?:" + versionPattern(version) + ")$")
	return v.where(func(p libdnf.Package) bool { return fits.MatchString(withEpoch(p.Version)) })
}

func (v versions) nevras() (all []string) {
	for _, p := range v {
		all = append(all, p.NEVRA())
	}
	return all
}

// text lists the versions for a message, like "1.0-1.el9 and 2.0-1.el9".
func (v versions) text() string {
	var all []string
	for _, p := range v {
		all = append(all, p.Version)
	}
	return phrases.AndList(slices.Compact(all))
}

// isAutomatic reports whether dnf may remove a package once nothing needs it.
func isAutomatic(p libdnf.Package) bool {
	return slices.Contains([]string{rpm.Dependency, rpm.WeakDependency, rpm.Clean}, p.Reason)
}

// A database is the state of all packages, as it is or as a plan predicts it. Only a clone may be changed.
type database struct {
	packages map[string]versions
	keys     map[string]bool // by libdnf.Key.ID
	// streams has the modules that the plan has enabled so far.
	streams map[string]bool
}

func (d database) clone() database {
	return database{maps.Clone(d.packages), maps.Clone(d.keys), maps.Clone(d.streams)}
}

func (d database) set(name string, to versions) {
	if d.packages[name] = to; len(to) == 0 {
		delete(d.packages, name)
	}
}

// nameOf returns the installed package that NAME or NAME.ARCH means, or "".
func (d database) nameOf(name string) string {
	bare, _, _ := strings.CutLast(name, ".")
	for _, one := range []string{name, bare} {
		if len(d.packages[one].named(name)) > 0 {
			return one
		}
	}
	return ""
}

// without returns the packages that another database lacks, sorted.
func (d database) without(other database) (all versions) {
	for _, name := range slices.Sorted(maps.Keys(d.packages)) {
		all = append(all, d.packages[name].without(other.packages[name])...)
	}
	return all
}

// changedNames returns the names whose versions or reasons differ in another database, sorted.
func (d database) changedNames(other database) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(d.packages)), maps.Keys(other.packages))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return d.packages[name].sameWithReasons(other.packages[name]) })
}

// A view has the host's packages until World.Forget. Only the sequential part of a plan changes it.
type view struct {
	installed, predicted database
	// unresolved has the names of glyphs whose transaction is known only during the run, or has failed.
	unresolved []string
	// askedBy has the glyph under which the plan lists each new package.
	askedBy   map[string]scrolls.Key
	providers func() (map[string][]string, error)
	err       error
}

const viewName = "rpm's database"

// look returns the World's view, which it reads without dnf.
func look(ctx context.Context, w *port.World) (*view, error) {
	v := port.Remember(w, viewName, func() *view {
		v := &view{askedBy: map[string]scrolls.Key{}}
		v.installed, v.err = readDatabase(ctx, w)
		v.predicted = v.installed
		v.providers = sync.OnceValues(func() (map[string][]string, error) { return rpm.Providers(ctx, w.Host) })
		return v
	})
	return v, v.err
}

func readDatabase(ctx context.Context, w *port.World) (database, error) {
	d := database{map[string]versions{}, map[string]bool{}, map[string]bool{}}
	all, err := rpm.Installed(ctx, w.Host)
	if err != nil {
		return d, err
	}
	reasons, err := rpm.Reasons(ctx, w)
	for _, p := range all {
		if p.Name == rpm.KeyName {
			d.keys[p.Version] = true
			continue
		}
		reason := cmp.Or(reasons[p.Name+"."+p.Arch], rpm.Unknown)
		d.packages[p.Name] = d.packages[p.Name].with(libdnf.Package{Name: p.Name, Version: p.EVR(), Arch: p.Arch, Reason: reason})
	}
	return d, err
}

// packageOf returns the name of the package in d that a glyph means, or "". Of several providers, it takes the preferred one.
func (v *view) packageOf(d database, args arguments, preferred string) (string, error) {
	if name := d.nameOf(args.name); name != "" || args.isAbsent || args.pin() != "" {
		return name, nil
	}
	all, err := v.providers()
	names := slices.DeleteFunc(slices.Sorted(slices.Values(all[args.name])), func(name string) bool { return len(d.packages[name]) == 0 })
	if len(names) == 0 {
		return "", err
	}
	return names[max(0, slices.Index(names, preferred))], err
}
