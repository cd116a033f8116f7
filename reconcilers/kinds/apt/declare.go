package apt

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
	"golem/state"
)

// declare computes the package's desired state from the glyphs that declare it.
func (t *turn) declare() error {
	if t.NoObserve && t.unchanged() {
		t.holdsVersion = t.record.HoldsVersion
		return nil
	}
	if err := t.checkLineages(); err != nil {
		return err
	}
	if slices.ContainsFunc(t.Set, isAbsent) {
		return t.declareAbsent()
	}
	wish, hold, isHoldWritten := "", t.foundHold(), slices.ContainsFunc(t.Set, setsHold)
	for _, g := range t.Set {
		args := argumentsOf(g.Attrs)
		t.allowRemoval = t.allowRemoval || args.allowRemoval
		t.allowDowngrade = t.allowDowngrade || args.allowDowngrade
		if args.hold != nil {
			hold, t.liftHold = *args.hold, !*args.hold
		}
		wish = cmp.Or(args.version, wish)
		if args.hasSource {
			if err := t.takeSource(g); err != nil {
				return err
			}
		}
	}
	for _, l := range t.remaining() {
		if slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool { return g.Key == l.Key }) {
			continue
		}
		args := argumentsOf(l.Glyph.Attrs)
		if l.Lineage != t.Lineage || t.providesNames() { // skip a pinned version that lacks a declared virtual name: this run removes that pin later (see checkPinned)
			wish = cmp.Or(wish, args.version)
		}
		if args.hold != nil && !slices.ContainsFunc(t.Set, setsHold) {
			hold, isHoldWritten = *args.hold, true
		}
	}
	if !hold && !isHoldWritten && t.mustHoldVersion(wish) {
		hold, t.holdsVersion = true, true
	}
	version, err := t.chooseVersion(wish)
	if err != nil {
		return err
	}
	t.want = dpkg.InstalledState(version)
	t.want.Hold = hold
	t.followReinstall()
	t.describe()
	return nil
}

func setsHold(g *scrolls.Glyph) bool { return argumentsOf(g.Attrs).hasHold }

// unchanged reports whether the package's glyphs are the same as in the last apply.
func (t *turn) unchanged() bool {
	return len(t.Drop) == 0 && !slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool {
		return !Kind.Same(t.Layer(g.Key), g)
	})
}

// checkLineages returns an error if another scroll already declares the package by its real name, rather than a virtual one.
func (t *turn) checkLineages() error {
	byOwnName := func(g *scrolls.Glyph) bool { return namedBy(t.db, g) == t.Resource }
	if !slices.ContainsFunc(t.Set, byOwnName) {
		return nil
	}
	for _, l := range t.record.layers {
		if !t.Owns(l) && byOwnName(l.Glyph) {
			return &port.AttrError{Attr: "name", Summary: "Package belongs to another scroll", Err: host.ErrText(fmt.Sprintf(
				"%s of the scroll %q is the same package. To share it, write the same name here", l.Key, l.Lineage))}
		}
	}
	return nil
}

// foundHold reports whether the package should be on hold (apt-mark hold) when no glyph specifies that. If golem
// changed the hold or removed the package, the earlier setting returns. Otherwise the current setting stays.
func (t *turn) foundHold() bool {
	set := slices.ContainsFunc(t.record.layers, func(l state.Layer) bool { return setsHold(l.Glyph) && t.Owns(l) })
	changedByGolem := set || t.record.HoldsVersion || t.removedByGolem()
	if changedByGolem && t.record.found != nil && t.now.Hold == t.record.Left.Hold {
		return t.record.found.Hold
	}
	return t.now.Hold
}

// chooseVersion returns the version to install. It prefers the installed version if that matches the requested one.
func (t *turn) chooseVersion(wish string) (string, error) {
	if t.undownloaded != nil {
		return "", nil
	}
	if t.from != nil {
		return t.sourceVersion()
	}
	if version, err := t.revisionVersion(wish); version != "" || err != nil {
		return version, err
	}
	if wish == latest || (wish == "" && t.entersRelease()) {
		return t.newestVersion()
	}
	if version, err := t.returningVersion(wish); version != "" || err != nil {
		return version, err
	}
	if wish == "" && t.unpinned() {
		if t.record.found.Installed() {
			return t.unpinnedVersion()
		}
	} else if t.now.Installed() && dpkg.Fits(wish, t.now.Version) && t.providesNames() {
		return t.now.Version, nil
	}
	if t.deferred != nil && !t.w.Applying {
		return "", nil
	}
	o, err := t.apt().OfferFrom(t.release(), t.Resource)
	if err != nil {
		return "", t.offerError(err)
	}
	version := pick(o, wish)
	if version == "" && wish != "" {
		version = newest(wish, maps.Keys(t.record.Debs))
	}
	if version == "" {
		return "", t.lack(t.noVersion(wish, o))
	}
	return version, t.checkChange(version)
}

// newestVersion returns apt's candidate version, or the installed version if that is newer.
func (t *turn) newestVersion() (string, error) {
	if t.deferred != nil && !t.w.Applying {
		return "", nil
	}
	if t.deferred != nil && t.listsFailure() != nil {
		return "", t.listsFailure()
	}
	o, err := t.apt().OfferFrom(t.release(), t.Resource)
	if err != nil {
		return "", t.offerError(err)
	}
	version := pick(o, "")
	switch {
	case t.now.Installed() && (version == "" || dpkg.CompareVersions(version, t.now.Version) <= 0):
		return t.now.Version, nil
	case version == "":
		return "", t.lack(t.noVersion("", o))
	case t.now.Installed() && slices.Contains(o.Phased, version):
		if takes, err := t.apt().UpgradeTakes(t.Resource); err != nil || !takes {
			return t.now.Version, err
		}
	}
	return version, t.checkChange(version)
}

// lack returns the error for an unavailable version. If an earlier change in this run may provide the version, for
// example by adding an apt source, it stores the error in t.lacks and returns nil.
func (t *turn) lack(err error) error {
	if t.w.Applying {
		return cmp.Or(t.listsFailure(), err)
	}
	// If the version was available when the glyph was applied, the scroll is not at fault.
	isOvertaken := t.now.Installed() && (t.unchanged() || t.w.RollsBack)
	if isOvertaken || !aptget.ListsOf(t.w.Host).Updated { // an apply would update the lists
		err = unavailable(err, t.Set)
	}
	if !t.mayLearn(t.Set[0]) {
		return err
	}
	t.lacks = err
	return nil
}

// providesNames reports whether the installed version provides the virtual packages that the glyphs declare, like
// mail-transport-agent. It is true for a version that this run installs, because checkProvided rejects any that does
// not.
func (t *turn) providesNames() bool {
	return t.db.State(t.Resource).Version != t.now.Version || !slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool {
		return namedBy(t.db, g) != t.Resource && !provides(t.db, t.Resource, g)
	})
}

// noVersion returns the error for a package without a matching version. It lists the available versions, if any.
func (t *turn) noVersion(wish string, o *aptget.Offer) error {
	isUnlisted := o == nil || o.Virtual
	switch {
	case t.deferred != nil && (o == nil || len(o.Versions) == 0):
		return t.noPackage()
	case isUnlisted && t.w.ResourceOf(t.key()) == "" && !t.now.Installed():
		return &port.AttrError{Attr: "name", Summary: "Unknown package", Err: host.ErrText(strings.TrimSuffix(t.whyUnknown(t.Resource), "."))}
	case o == nil || len(o.Versions) == 0:
		return &port.AttrError{Attr: "name", Summary: "Package is not available", Err: host.ErrText(fmt.Sprintf(
			"no archive on this host has %s any more. If the lists are old, run apt-get update", t.Resource))}
	case wish == "":
		return &port.AttrError{Attr: "name", Summary: "Package is not available", Err: host.ErrText(fmt.Sprintf(
			"apt would install no version of %s: its preferences (see apt-cache policy %s) forbid %s", t.Resource, t.Resource, strings.Join(o.Versions, ", ")))}
	}
	advice := "If the lists are old, run apt-get update"
	if t.now.Installed() {
		advice = "Version " + t.now.Version + " is installed: write that or, if the lists are old, run apt-get update"
	}
	return &port.AttrError{Attr: "version", Summary: "Version is not available", Err: fmt.Errorf(
		"no archive on this host has %s %s; there is %s. %s", t.Resource, wish, strings.Join(o.Versions, ", "), advice)}
}

// checkChange refuses to change a held package or to downgrade, unless a glyph allows it. It ignores a hold that golem set.
func (t *turn) checkChange(version string) error {
	ownHold := t.record.found != nil && !t.record.found.Hold && t.record.Left.Hold
	if t.now.Hold && !t.liftHold && !ownHold {
		return &port.AttrError{Attr: "version", Summary: "Package is on hold", Err: host.ErrText(fmt.Sprintf(
			"package %s is on hold at %s, and this needs %s. Write hold = false to lift the hold", t.Resource, cmp.Or(t.now.Version, "none"), version))}
	}
	if t.now.Installed() && dpkg.CompareVersions(version, t.now.Version) < 0 && !t.allowDowngrade {
		return &port.AttrError{Attr: "version", Summary: "Package would be downgraded", Err: host.ErrText(fmt.Sprintf(
			"package %s is at %s, and this wants %s. Write allow_downgrade = true if that is meant", t.Resource, t.now.Version, version))}
	}
	return nil
}

// describe sets the effect and reason that the plan shows for a declared package.
func (t *turn) describe() {
	now, want := t.now, t.want
	var what []string
	switch {
	case want.Version == "" && t.installs():
		t.effect = map[bool]port.Effect{true: "upgrade", false: "install"}[now.Installed()]
		what = append(what, cmp.Or(t.deferred, &port.Deferral{Subject: "version"}).Text())
	case !now.Installed():
		t.effect = "install"
		what = append(what, "version "+want.Version)
	case dpkg.CompareVersions(want.Version, now.Version) > 0:
		t.effect = "upgrade"
		what = append(what, "version "+now.Version+" → "+want.Version)
	case now.Version != want.Version:
		t.effect = "downgrade"
		what = append(what, "version "+now.Version+" → "+want.Version+", a downgrade")
	}
	if t.from != nil && t.installs() {
		what[0] += ", from " + t.from.shown
	}
	if t.release() != "" && t.installs() {
		what = append(what, "preferring "+t.release())
	}
	if t.deferred != nil && want.Version != "" && t.isOpen() {
		what = append(what, t.deferred.Text())
	}
	if now.Installed() && now.Auto {
		t.effect = cmp.Or(t.effect, "mark")
		what = append(what, markText(false))
	}
	if now.Hold != want.Hold {
		t.effect = cmp.Or(t.effect, "hold")
		what = append(what, map[bool]string{true: "put on hold", false: "its hold is lifted"}[want.Hold])
	}
	if t.holdsVersion && !now.Hold {
		what[len(what)-1] += ", so that " + updater + " keeps this version"
	}
	t.effect = cmp.Or(t.effect, port.EffectRecord)
	t.reason = strings.Join(what, ", ")
}
