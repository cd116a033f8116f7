package apt

import (
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// updater is the package that installs updates by itself. The module auto-updates declares it.
const updater = "unattended-upgrades"

// mustHoldVersion reports whether golem holds the package because automatic updates would replace the exact version that it wishes.
// A hold begins only in a run that applies a new glyph of either package, so an upgrade of golem alone holds nothing.
func (t *turn) mustHoldVersion(wish string) bool {
	if t.Planned != nil {
		planned, ok := t.Planned.Work.(*turn)
		return ok && planned.holdsVersion
	}
	isExact := wish != "" && wish != latest && !strings.HasSuffix(wish, "*")
	g := t.w.Declares(port.PackageSort, updater)
	if !isExact || g == nil || isAbsent(g) {
		return false
	}
	if t.w.RollsBack {
		return t.heldVersionInRevision()
	}
	isInRun := slices.ContainsFunc(t.w.Glyphs, func(other *scrolls.Glyph) bool { return other.Key == g.Key })
	updatesBegin := isInRun && t.w.ResourceOf(g.Key) == ""
	return t.record.HoldsVersion || updatesBegin || !t.unchanged()
}

// heldVersionInRevision reports whether golem held the package in the revision to which a rollback returns.
func (t *turn) heldVersionInRevision() bool {
	steps := t.w.StepsSince(port.PackageSort, t.Resource)
	if len(steps) == 0 || steps[0].Before == nil {
		return t.record.HoldsVersion
	}
	was, err := decodeRecord(steps[0].Before)
	return err == nil && was.HoldsVersion
}

// followsUpdates reports whether the hold changes because automatic updates begin or end, and not because of drift.
func (t *turn) followsUpdates() bool {
	return t.holdsVersion != t.record.HoldsVersion && t.now.Hold != t.want.Hold && !t.installs()
}
