package upgrade

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// checkVersions excludes from the rollback the packages that were removed or changed since the upgrade, and boot loaders
// that cannot be rolled back.
func (r *restorer) checkVersions() error {
	for _, p := range r.Packages {
		is := r.db.State(p.Name)
		switch version := is.InstalledVersion(); {
		case r.whyLoaderStays(r.w.Host, p.Name) != "", isBootLoader(p.Name) && version == p.From:
			r.leave(p.Name)
		case version == "" && p.To != "", version == p.From && p.To == "", version == p.From && slices.Contains(r.Undone, p.Name):
			r.leave(p.Name)
		case p.To == "" && is.Status == dpkg.NotInstalled && r.status.after.Package(p.Name).Status == dpkg.ConfigFiles:
			r.leave(p.Name) // somebody has purged it since, so its configuration is gone
		case version == p.To:
		case p.To == "":
			return phrases.WithHint(fmt.Sprintf("%s was installed again since, as %s", p.Name, version), "remove it first")
		default:
			if err := r.leaveMovedOn(p); err != nil {
				return err
			}
		}
	}
	return r.checkMovedOn()
}

// otherVersion returns the error for a package whose version has changed again since golem installed it.
func otherVersion(p Package, version string) error {
	how := "upgraded again"
	if dpkg.CompareVersions(version, p.To) < 0 {
		how = "downgraded"
	}
	return phrases.WithHint(fmt.Sprintf("%s was %s since, from %s to %s", p.Name, how, p.To, version),
		fmt.Sprintf("golem rolls back only what it left; apt-get install %s restores that, if an archive has it", p.pinned()))
}

// checkFiles refuses a rollback if another package now owns a file of an old version, without declaring Replaces.
func (r *restorer) checkFiles() error {
	for _, name := range slices.Sorted(maps.Keys(r.back)) {
		taken, old := r.takenFrom(name), r.status.before.Package(name)
		for _, at := range slices.Sorted(maps.Keys(taken)) {
			if !slices.ContainsFunc(r.db.Packages[taken[at]].Replaces, old.Satisfies) {
				return phrases.WithHint(fmt.Sprintf("%s has %s now, and so has the old %s", taken[at], host.Quoted(at), name), "remove "+taken[at]+" first")
			}
		}
	}
	return nil
}

// checkOvertaken returns an error if undoing an interrupted run would break package changes that somebody made afterwards.
func (r *restorer) checkOvertaken() error {
	for _, p := range r.Packages {
		is := r.db.State(p.Name)
		hasThirdVersion := is.HasFiles() && is.Version != p.From && is.Version != p.To
		if r.back[p.Name] && hasThirdVersion {
			return otherVersion(p, is.Version)
		}
	}
	if !r.cameSince() {
		return nil
	}
	return cmp.Or(r.checkRelations(), r.checkFiles())
}

// checkRelations refuses a rollback that would cause an unmet dependency or a conflict.
func (r *restorer) checkRelations() error {
	today := r.db.Faults()
	for _, f := range asInstalled(r.status.merged(r.back, r.stay).Database(r.Native), r.Unconfigured).Faults() {
		switch {
		case slices.Contains(today, f):
		case f.Clashes:
			return phrases.WithHint(fmt.Sprintf("%s would conflict with %s", f.Package, f.Other), "remove the one that came after the upgrade first")
		case r.back[f.Package]:
			return phrases.WithHint(fmt.Sprintf("the old %s needs %s, which was removed or replaced since", f.Package, f.Other), "install that first")
		case r.stay[f.Package] && r.whyLoaderStays(r.w.Host, f.Package) != "":
			return phrases.WithHint(fmt.Sprintf("%s needs %s, and stays: %s", f.Package, f.Other, r.whyLoaderStays(r.w.Host, f.Package)),
				"install its old version with apt first, if an archive has it")
		default:
			return phrases.WithHint(fmt.Sprintf("%s needs %s, which the upgrade brought", f.Package, f.Other), "remove "+f.Package+" first")
		}
	}
	return nil
}

// checkScrolls refuses a rollback that contradicts a scroll.
func (r *restorer) checkScrolls() error {
	return r.checkDeclared(declaredPackages(r.w), func(name string) bool { return r.back[name] })
}

// describeRefusal warns in an upgrade's plan if its rollback is already certain to be refused.
func (k *work) describeRefusal(c *chooser) {
	rollsBack := func(name string) bool { return k.record.whyLoaderStays(c.host, name) == "" }
	if why := cmp.Or(k.record.foreseeLoaderFault(c), k.record.checkDeclared(c.declared, rollsBack)); why != nil {
		first := &k.turn.Changes[0]
		first.Irreversible = append(first.Irreversible, "the whole upgrade, which golem rollback --upgrade will refuse: "+why.Error())
	}
}

// checkDeclared returns an error if the old state of a package to roll back contradicts the scroll that declares it.
func (r *Record) checkDeclared(declared map[string]state.Layer, rollsBack func(name string) bool) error {
	for _, p := range r.Packages {
		layer, isDeclared := declared[p.Name]
		if !isDeclared || !rollsBack(p.Name) {
			continue
		}
		args := aptArgumentsOf(layer.Glyph.Attrs)
		isAbsent, wish := args.absent, args.version
		switch {
		case isAbsent && p.From != "" && p.To == "":
			return phrases.WithHint(fmt.Sprintf("%s would come back, and the scroll %s declares it absent", p.Name, layer.Lineage), "change that scroll first")
		case !isAbsent && p.From == "":
			return phrases.WithHint(fmt.Sprintf("%s would go, and the scroll %s declares it", p.Name, layer.Lineage), "take it out of that scroll first")
		case !isAbsent && dpkg.Fits(wish, p.To) && !dpkg.Fits(wish, p.From):
			return phrases.WithHint(fmt.Sprintf("%s would return to %s, and the scroll %s declares version %q", p.Name, p.From, layer.Lineage, wish),
				"change that scroll first")
		}
	}
	return nil
}

// runningKernelPackage returns the package of the running kernel if the rollback would remove or replace it, and otherwise "".
func (r *restorer) runningKernelPackage() string {
	release := runningKernel(r.w.Host)
	at := slices.IndexFunc(r.log.Changes, func(c watch.Change) bool {
		isOldOne := c.Before.Type != host.Absent && !r.hasBooted // the host has not booted the new kernel yet
		isWritten := c.After.Type != host.Absent && !c.Before.SameContent(c.After)
		return kernelRelease(c.Path) == release && isWritten && !isOldOne
	})
	if at < 0 || release == "" {
		return ""
	}
	for _, name := range r.shipment.Shippers[r.log.Changes[at].Path] {
		if r.back[name] {
			return name
		}
	}
	return ""
}

// leaveIfSound lets the named packages keep their new version, unless that would break a dependency. In that case they
// are rolled back with the rest. That is not an error, because the undo of a failed upgrade must go ahead.
func (r *restorer) leaveIfSound(names ...string) {
	names = slices.DeleteFunc(names, func(name string) bool { return !r.back[name] || !r.db.State(name).Installed() })
	for _, name := range names {
		r.leave(name)
	}
	if len(names) > 0 && r.checkRelations() != nil {
		for _, name := range names {
			delete(r.stay, name)
			r.back[name] = true
		}
	}
}

// cameSince reports whether dpkg has installed, upgraded or removed other packages since the run being undone.
func (r *restorer) cameSince() bool {
	for _, entries := range []dpkg.Entries{r.status.before, r.status.now} {
		for name := range entries {
			was, is := r.status.before.Package(name), r.db.State(name)
			isOthers := !r.back[name] && !r.stay[name]
			if isOthers && (was.HasFiles() != is.HasFiles() || was.Version != is.Version) {
				return true
			}
		}
	}
	return len(r.movedOn) > 0
}
