package apt

import (
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
	"golem/state"
)

func isAbsent(g *scrolls.Glyph) bool { return port.Absent(g.Attrs) }

// declareAbsent plans the removal of a package with ensure = "absent". If golem installed the package, that
// installation is undone. Without purge = true, data stays, and so does the configuration of any other package.
func (t *turn) declareAbsent() error {
	refuse := func(summary, format string, args ...any) error {
		return &port.AttrError{Attr: "ensure", Summary: summary, Err: fmt.Errorf(format, args...)}
	}
	if at := slices.IndexFunc(t.Set, func(g *scrolls.Glyph) bool { return !isAbsent(g) }); at >= 0 {
		return refuse("Package is declared twice", "%s is %s: remove one of the two", t.Set[at].Key, t.Resource)
	}
	for _, l := range t.remaining() {
		if !slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool { return g.Key == l.Key }) {
			return refuse("Package is declared twice", "%s of the scroll %q is %s: remove one of the two", l.Key, l.Lineage, t.Resource)
		}
	}
	p, purges := t.db.Packages[t.Resource], installMode(t.Set) == purge.Always
	hasConfiguration := t.now.Status == dpkg.ConfigFiles
	switch {
	case t.now.Unfinished() && !t.recovering:
		return t.unfinishedError()
	case !t.now.Installed() && (!purges || !hasConfiguration):
		t.effect, t.reason = port.EffectRecord, "not installed"
		if !purges && scripts.HasSavedPurge(t.w, t.Resource) {
			t.reason += "; its purged configuration comes back with the package"
		}
		return nil
	case p != nil && p.Essential && !hasConfiguration, t.Resource == "apt", t.Resource == "dpkg":
		return refuse("Package cannot be removed", "the system cannot do without %s", t.Resource)
	case t.now.Hold:
		return refuse("Package is on hold", "package %s is on hold at %s; lift that with: apt-mark unhold %[1]s", t.Resource, t.now.Version)
	}
	isOwnLeftover := hasConfiguration && journaledOf(t.w, t.Resource).history.Removed
	if t.installedByGolem() || isOwnLeftover {
		return t.remove(dpkg.AbsentState())
	}
	t.want, t.effect, t.reason = dpkg.AbsentState(), "remove", "version "+t.now.Version
	switch {
	case p == nil || !leavesTrace(t.w, p):
	case purges:
		if err := t.purgeFound(); err != nil || !t.now.Installed() {
			return err
		}
	default:
		t.want, t.reason = dpkg.RemovedState(t.now.Version), t.reason+"; its configuration and data stay"
	}
	t.removesFound = true
	return nil
}

// installedByGolem reports whether golem installed the package, for a glyph or as a dependency. It returns false if
// configuration from an earlier installation was already on the host.
func (t *turn) installedByGolem() bool {
	if t.record.found == nil || t.record.found.Status != dpkg.NotInstalled {
		return false
	}
	installedForGlyph := t.record.Left.Installed() && t.record.changed()
	return installedForGlyph || (t.record.inherited && isDependency(t.w, t.Resource, t.now))
}

// findAbsentProviders reports a conflict if a package is declared absent, but provides a virtual name that another glyph
// declares.
func (l *locator) findAbsentProviders(glyphs []*scrolls.Glyph) {
	for _, g := range glyphs {
		for _, other := range l.declared[l.spots[g].Resource] {
			if isAbsent(g) && namedBy(l.db, other) != l.spots[g].Resource {
				l.addConflict(g, other, "ensure", "Package is declared twice", fmt.Sprintf("%s means this package on this host. Remove one of the two.", other.Key))
			}
		}
	}
}

// staysAway reports whether the package is not installed and is to remain so. It is then planned separately from
// installations, which may need it as a dependency.
func (t *turn) staysAway() bool { return !t.now.Installed() && !t.want.Installed() }

// avoidAbsent repeats the simulation until apt installs no package that is declared absent. It fails if such a package
// is a required dependency.
func (b *batch) avoidAbsent(actions []aptget.Action) ([]aptget.Action, error) {
	for {
		at := slices.IndexFunc(actions, func(a aptget.Action) bool {
			g := b.w.Declares(port.PackageSort, a.Resource)
			isDeclaredAbsent := g != nil && isAbsent(g)
			return a.Version != "" && isDeclaredAbsent && !b.state(a.Resource).Installed()
		})
		if at < 0 {
			return actions, nil
		}
		name := actions[at].Resource
		if slices.Contains(b.avoided, name) {
			return nil, b.needsAbsent(name)
		}
		b.avoided = append(b.avoided, name)
		var err error
		if actions, err = b.ask(b.turns); errors.As(err, new(*aptget.Error)) {
			return nil, b.needsAbsent(name)
		} else if err != nil {
			return nil, err
		}
	}
}

// needsAbsent returns the error for an installation that depends on the named package, which is declared absent.
func (b *batch) needsAbsent(name string) error {
	needy := b.cause(func(_ []aptget.Action, err error) bool { return errors.As(err, new(*aptget.Error)) })
	return b.at(needy, fmt.Errorf("this would install %s, which is declared absent: remove one of the two", name))
}

// bringBack plans to reinstall a package that golem removed because it was declared absent.
func (t *turn) bringBack(found dpkg.State) error {
	has, err := t.canGet(found.Version)
	if err != nil {
		return err
	}
	if !has {
		t.want = found
		if takes, err := t.takeNewer(unavailableOriginal); takes || err != nil {
			return err
		}
		t.want = t.now
		lost := fmt.Sprintf("version %s, the original, is no longer available; it stays removed", found.Version)
		t.reason, t.irreversible = lost, append(t.irreversible, lost)
		return nil
	}
	t.want, t.effect, t.reason = found, port.EffectRestore, "it was there before golem; version "+found.Version+" comes back"
	return nil
}

// canGet reports whether a version of the package is available from apt's cache, golem's journal or an apt repository.
func (t *turn) canGet(version string) (bool, error) {
	if t.cachedDeb(t.Resource, version) != "" {
		return true, nil
	}
	return t.available(version)
}

// returningVersion returns the version that a package had before golem removed it for ensure = "absent", so that it
// can be reinstalled. It returns "" if that version is unavailable or does not match the requested version.
func (t *turn) returningVersion(wish string) (string, error) {
	found := t.record.found
	isRemovedOriginal := !t.now.Installed() && t.removedByGolem() && t.record.wasInstalled()
	if !isRemovedOriginal || !dpkg.Fits(wish, found.Version) {
		return "", nil
	}
	if has, err := t.canGet(found.Version); err != nil || !has {
		return "", err
	}
	return found.Version, nil
}

// returns reports whether t reinstalls the version from before golem, because the package's glyph was removed or no
// longer has ensure = "absent".
func (t *turn) returns() bool {
	wantsRemovedOriginal := t.removedByGolem() && t.record.wasInstalled() && t.record.found.Version == t.want.Version
	return t.installs() && (len(t.Set) == 0 || wantsRemovedOriginal)
}

// removedByGolem reports whether golem removed the package for a glyph with ensure = "absent".
func (t *turn) removedByGolem() bool {
	return !t.record.Left.Installed() && t.record.changed() &&
		slices.ContainsFunc(t.record.layers, func(l state.Layer) bool { return isAbsent(l.Glyph) })
}

// cameBackAsDependency reports whether golem removed a preexisting package, and later reinstalled it as a dependency of
// another. It then counts as preexisting again, and golem must not remove it.
func (t *turn) cameBackAsDependency() bool {
	wasThere := t.record.wasInstalled()
	isBack := journaledOf(t.w, t.Resource).wasPulledIn() && t.now.Installed()
	return wasThere && isBack && t.removedByGolem()
}

// withoutAbsent filters out the glyphs with ensure = "absent", which need no package lists.
func withoutAbsent(glyphs []*scrolls.Glyph) []*scrolls.Glyph {
	return slices.DeleteFunc(slices.Clone(glyphs), isAbsent)
}
