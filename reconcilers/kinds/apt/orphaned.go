package apt

import (
	"maps"
	"regexp"
	"slices"

	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// planOrphans decides which dependencies go with the packages that are declared absent, and that golem did not install.
func (b *batch) planOrphans() error {
	gone := map[string]bool{}
	for _, t := range b.turns {
		if t.removes() && slices.ContainsFunc(t.Set, isAbsent) {
			gone[t.Resource] = true
		}
	}
	for _, t := range b.turns {
		if !t.removesFound {
			continue
		}
		if err := t.planOrphans(gone); err != nil {
			return err
		}
	}
	return nil
}

// planOrphans sets t.holders, t.orphansNote and t.stayingPrograms. It adds the holders to gone, the batch's removed packages.
func (t *turn) planOrphans(gone map[string]bool) error {
	t.holders, t.orphansNote, t.stayingPrograms = nil, "", nil
	holders, err := t.programHolders()
	if err != nil {
		return err
	}
	reached := t.graph().Reach([]string{t.Resource}, scripts.Wants, func(_, other string, _ dpkg.Relation) bool {
		return t.isUnmanaged(other) && (t.state(other).Auto || slices.Contains(holders, other))
	})
	maps.DeleteFunc(reached, func(name string, _ bool) bool { return gone[name] })
	if len(reached) == 0 {
		return nil
	}
	unneeded, err := t.unneededWithout(gone, slices.Sorted(maps.Keys(reached))...)
	if err != nil {
		return err
	}
	maps.DeleteFunc(unneeded, func(name string, _ bool) bool { return !reached[name] })
	holders = slices.DeleteFunc(holders, func(name string) bool { return !unneeded[name] })
	if t.holders, err = t.removableHolders(holders, unneeded, gone); err != nil {
		return err
	}
	for _, name := range t.holders {
		gone[name] = true
		delete(unneeded, name)
	}
	if len(unneeded) > 0 {
		t.orphansNote = "; leaves " + port.SomeNames(slices.Sorted(maps.Keys(unneeded))) + " installed, which nothing else needs"
	}
	t.stayingPrograms = t.adviseRemoval(slices.DeleteFunc(holders, func(name string) bool { return gone[name] }))
	return nil
}

// removableHolders returns the holders that apt autoremove would remove and that are not in use, with the unneeded packages that
// depend on them.
func (t *turn) removableHolders(holders []string, unneeded, gone map[string]bool) ([]string, error) {
	if len(holders) == 0 {
		return nil, nil
	}
	never, err := t.apt().NeverRemoved()
	if err != nil {
		return nil, err
	}
	mustStay := func(resource string) bool {
		name, _ := t.db.Split(resource)
		is, p := t.state(resource), t.db.Packages[resource]
		isProtected := p == nil || p.Essential || slices.ContainsFunc(never, func(r *regexp.Regexp) bool { return r.MatchString(name) })
		isChosen := !is.Auto || is.Hold
		return isProtected || isChosen || !unneeded[resource]
	}
	going := map[string]bool{}
	for _, holder := range holders {
		together := slices.DeleteFunc(t.withDependents([]string{holder}), func(name string) bool { return gone[name] })
		if slices.ContainsFunc(together, mustStay) {
			continue
		}
		for _, name := range together {
			going[name] = true
		}
	}
	if _, err := t.spareUsed(going, gone); err != nil {
		return nil, err
	}
	// A holder that stays may need another one.
	stillUnneeded, err := t.unneededWithout(gone, slices.Collect(maps.Keys(going))...)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(going)), func(name string) bool { return !stillUnneeded[name] }), nil
}

// ownerOfPrograms returns the package that is declared absent and whose programs are in the package holder, as telnet's are in
// inetutils-telnet. It returns "" unless the batch removes holder for that reason.
func (b *batch) ownerOfPrograms(holder string) string {
	for _, t := range b.turns {
		if slices.Contains(t.holders, holder) {
			return t.Resource
		}
	}
	return ""
}

// findReturningHolders reinstalls the original version of each holder whose package the batch installs again.
func (b *batch) findReturningHolders() error {
	if b.alone || b.turns[0].cleanup {
		return nil
	}
	for resource, entry := range byProducts(b.w) {
		owner, now := turnOn(b.turns, entry.ProgramsOf), b.state(resource)
		isAway := !now.Installed() && !isDeclared(b.w, resource)
		if owner == nil || !owner.installs() || !isAway {
			continue
		}
		t := b.restoring(resource, entry.byProduct, now)
		if available, err := t.available(t.want.Version); err != nil {
			return err
		} else if available {
			b.returning = append(b.returning, t)
		}
	}
	return nil
}

// isUnmanaged reports whether a package is installed, and neither has a glyph nor came with one.
func (t *turn) isUnmanaged(resource string) bool {
	hasGlyph := isDeclared(t.w, resource) || t.w.Declares(port.PackageSort, resource) != nil
	entry := journaledOf(t.w, resource)
	isTracked := entry.isByProduct && entry.ProgramsOf == ""
	return t.state(resource).Installed() && !hasGlyph && !isTracked
}
