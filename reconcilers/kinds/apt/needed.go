package apt

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// keepNeeded cancels the removal of packages that others still need, and collects the dependents that must be removed
// with the rest. It never adds a package that golem did not install.
func (b *batch) keepNeeded() error {
	for {
		// gone holds the packages to remove. cause maps each to the package whose requested removal takes it along.
		gone, cause := map[string]bool{}, map[string]string{}
		for _, t := range b.turns {
			if t.removes() && t.now.Installed() {
				for _, resource := range slices.Concat(t.followers, t.holders, []string{t.Resource}) {
					gone[resource], cause[resource] = true, t.Resource
				}
			}
		}
		b.dependents, b.returning, b.arriving = nil, nil, nil
		if len(gone) == 0 {
			return b.findReturningHolders()
		}
		if err := b.findReturning(gone); err != nil {
			return err
		}
		blocked, err := b.addDependents(gone, cause)
		if err != nil {
			return err
		}
		for _, resource := range slices.Sorted(maps.Keys(blocked)) {
			if t := turnOn(b.turns, resource); len(t.Set) > 0 {
				return b.at(t, &port.AttrError{Attr: "ensure", Summary: "Another package depends on this package", Err: fmt.Errorf(
					"the package %s needs %s; to remove both, declare %[1]s absent before it", blocked[resource], resource)})
			}
		}
		if len(blocked) > 0 {
			for _, resource := range slices.Sorted(maps.Keys(blocked)) {
				if err := b.keep(turnOn(b.turns, resource), blocked[resource]); err != nil {
					return err
				}
			}
			continue
		}
		for _, resource := range slices.Sorted(maps.Keys(gone)) {
			if cause[resource] != resource {
				b.dependents = append(b.dependents, resource)
			}
		}
		return nil
	}
}

// addDependents extends the set of packages to remove. It adds each package that the removals would break, if golem
// installed it only as a dependency. Any other broken package makes a removal impossible: the result maps each package
// that cannot be removed to a package that still needs it.
func (b *batch) addDependents(gone map[string]bool, cause map[string]string) (map[string]string, error) {
	blocked := map[string]string{}
	for more := true; more; {
		more = false
		broken, err := b.broken(gone, b.arriving)
		if err != nil {
			return nil, err
		}
		for _, who := range slices.Sorted(maps.Keys(broken)) {
			root := cause[broken[who]]
			removable, err := b.removable(who, gone)
			if err != nil {
				return nil, err
			}
			if removable {
				gone[who], cause[who], more = true, root, true
			} else if blocked[root] == "" {
				blocked[root] = who
			}
		}
	}
	return blocked, nil
}

// removable reports whether golem installed a package as a dependency, and only the packages being removed need it.
func (b *batch) removable(who string, gone map[string]bool) (bool, error) {
	if !isIdle(b.w, who, b.state(who)) {
		return false, nil
	}
	unneeded, err := b.unneededWithout(gone)
	return unneeded[who], err
}

// unneededWithout returns the dependencies that golem installed and that nothing needs once the given set of packages is
// removed. Any further arguments name packages to treat as such dependencies too.
func (v view) unneededWithout(gone map[string]bool, more ...string) (map[string]bool, error) {
	there, err := v.packages(nil)
	if err != nil {
		return nil, err
	}
	var idle []string
	for resource := range there {
		if gone[resource] {
			delete(there, resource)
		} else if slices.Contains(more, resource) || isIdle(v.w, resource, v.state(resource)) {
			idle = append(idle, resource)
		}
	}
	return v.unneeded(there, idle), nil
}

// findReturning collects the packages that apt once removed because they conflict with one of the given packages. Now
// that those are being removed, the same apt transaction reinstalls the collected ones.
func (b *batch) findReturning(gone map[string]bool) error {
	if b.alone {
		return nil
	}
	if b.turns[0].cleanup { // the end-of-run cleanup has already planned the reinstallations
		b.arriving = versionsOf(slices.DeleteFunc(slices.Clone(b.turns), func(t *turn) bool { return !t.installs() }))
		return nil
	}
	for resource, p := range byProducts(b.w) {
		now := b.state(resource)
		if !p.Found.Installed() || now.Installed() || isDeclared(b.w, resource) {
			continue
		}
		isGone := func(other blocker) bool { return gone[other.resource] }
		blocks := func(other blocker) bool {
			return other.isAbsent() || (!isGone(other) && p.removedFor(other.resource, b.state(other.resource)))
		}
		if !slices.ContainsFunc(p.For, isGone) || slices.ContainsFunc(p.For, blocks) {
			continue
		}
		t := b.restoring(resource, p.byProduct, now)
		if available, err := t.available(t.want.Version); err != nil {
			return err
		} else if available {
			b.returning = append(b.returning, t)
		}
	}
	b.arriving = versionsOf(b.returning)
	return nil
}

// restoring plans to return a package that apt changed as a side effect to its state from before golem.
func (v view) restoring(resource string, p byProduct, now dpkg.State) *turn {
	return &turn{
		view: v, Request: port.Request{Sort: port.PackageSort, Resource: resource}, now: now, want: p.Found,
		record: &record{trace: p.trace, found: &p.Found},
	}
}

// versionsOf returns the target version of each planned change, by package.
func versionsOf(turns []*turn) map[string]string {
	versions := map[string]string{}
	for _, t := range turns {
		versions[t.Resource] = t.want.Version
	}
	return versions
}

// keep cancels the removal of t's package, because the named package depends on it. If golem caused that dependency, it
// marks t's package as automatically installed and removes it later. Otherwise golem stops managing it.
func (b *batch) keep(t *turn, who string) error {
	t.want, t.irreversible, t.effect = t.now, nil, port.EffectForget
	if t.now.Hold && t.record.Left.Hold && !t.record.found.Hold {
		t.want.Hold = false
	}
	if t.cleanup {
		entry := journaledOf(b.w, t.Resource)
		t.becomes = &entry.byProduct
		return nil
	}
	caused, err := b.causedNeed(t.Resource, who)
	if err != nil {
		return err
	}
	if !caused {
		t.reason = who + " needs it now; left as it is"
		return nil
	}
	t.want.Auto = true
	t.effect, t.reason = "mark", string(b.keyOf(who))+" needs it: marked as automatically installed again"
	t.becomes = &byProduct{trace: t.record.trace, Found: *t.record.found, Pinned: t.unpinned()}
	return nil
}

// causedNeed reports whether the second package depends on the first only because of golem's own changes. It checks the
// journal before querying apt.
func (b *batch) causedNeed(resource, who string) (bool, error) {
	if b.isGolems(who) || b.replacesAnother(resource) {
		return true, nil
	}
	return b.substitutesRemoved(resource, who)
}

// substitutesRemoved reports whether the second package needs the first in place of a package that golem removed.
// Example: it depends on "a | b", golem removed a, and the first package is b.
func (b *batch) substitutesRemoved(resource, who string) (bool, error) {
	away := b.away()
	for _, t := range b.turns {
		if len(t.Set) > 0 && t.removes() {
			away[t.Resource] = true
		}
	}
	if len(away) == 0 {
		return false, nil
	}
	there, err := b.packages(b.arriving)
	if err != nil {
		return false, err
	}
	for _, any := range there[who].Depends {
		if !slices.ContainsFunc(any, there[resource].Satisfies) {
			continue
		}
		for _, r := range any {
			providers, err := b.apt().Providers(r.Name)
			if err != nil {
				return false, err
			}
			if away[r.Name] || slices.ContainsFunc(providers, func(p dpkg.Relation) bool { return away[p.Name] }) {
				return true, nil
			}
		}
	}
	return false, nil
}

// away returns the packages that golem removed for a conflict, or because they are declared absent.
func (v view) away() map[string]bool {
	away := map[string]bool{}
	for resource, p := range byProducts(v.w) {
		if p.Found.Installed() && !v.state(resource).Installed() {
			away[resource] = true
		}
	}
	for _, r := range v.w.RecordsOf(port.PackageSort) {
		if slices.ContainsFunc(r.Layers, func(l state.Layer) bool { return isAbsent(l.Glyph) && l.Changed }) {
			away[r.Resource] = true
		}
	}
	return away
}

// replacesAnother reports whether installing the given package forced out a conflicting package, which golem has yet to
// restore. Packages that now depend on the given package may have used the removed one before.
func (b *batch) replacesAnother(resource string) bool {
	for _, p := range byProducts(b.w) {
		if slices.Contains(p.blockers(), resource) {
			return true
		}
	}
	return false
}

// isGolems reports whether golem is responsible for a package's state: the package stays declared, or golem installed
// it, or golem changed its version and has not restored it yet.
func (b *batch) isGolems(resource string) bool {
	if isDeclared(b.w, resource) || b.installer(resource) != "" {
		return true
	}
	j := journaledOf(b.w, resource)
	found := &j.Found
	if !j.isByProduct {
		found = cmp.Or(j.record, &record{}).found
	}
	return found != nil && (!found.Installed() || found.Version != b.state(resource).Version)
}

// broken simulates removing a set of packages while installing the given versions. It maps each package that would
// break to one of its missing dependencies.
func (v view) broken(gone map[string]bool, arriving map[string]string) (map[string]string, error) {
	there, err := v.packages(arriving)
	if err != nil {
		return nil, err
	}
	return dpkg.NewGraph(there).Broken(gone), nil
}

// unneeded returns the listed candidates that no other installed package reaches through Depends, Recommends or Suggests.
// A relation from A to a candidate does not count if A was once installed without that candidate (see trace.Without).
func (v view) unneeded(there map[string]*dpkg.Package, idle []string) map[string]bool {
	restored := map[string]*dpkg.Package{}
	for resource := range v.restored {
		if p := there[resource]; p != nil {
			restored[resource] = p
		}
	}
	without := map[string][]string{}
	for _, resource := range idle {
		p := journaledOf(v.w, resource)
		if p.Without == nil && v.onHost(resource) == nil { // the installation is only planned, so Capture has not set Without yet
			p.Without = v.without(there[resource], restored)
		}
		without[resource] = append([]string{}, p.Without...)
	}
	roots := slices.DeleteFunc(slices.Collect(maps.Keys(there)), func(resource string) bool { return without[resource] != nil })
	needed := dpkg.NewGraph(there).Reach(roots, (*dpkg.Package).Mentions, func(from, to string, r dpkg.Relation) bool {
		return there[to].Satisfies(r) && !slices.Contains(without[to], from)
	})
	gone := map[string]bool{}
	for _, resource := range idle {
		if !needed[resource] {
			gone[resource] = true
		}
	}
	return gone
}
