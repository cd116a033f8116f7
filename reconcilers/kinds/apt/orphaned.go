package apt

import (
	"maps"
	"slices"

	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// nameOrphans adds to t's reason the dependencies that only the removed package needs, and that stay because golem did not
// install them. It sets t.stayingPrograms if one of them has the package's programs.
func (t *turn) nameOrphans() error {
	holders, err := t.programHolders()
	if err != nil {
		return err
	}
	reached := t.graph().Reach([]string{t.Resource}, scripts.Wants, func(_, other string, _ dpkg.Relation) bool {
		return t.isUnmanaged(other) && (t.state(other).Auto || slices.Contains(holders, other))
	})
	delete(reached, t.Resource)
	if len(reached) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(reached))
	unneeded, err := t.unneededWithout(map[string]bool{t.Resource: true}, names...)
	if err != nil {
		return err
	}
	isNeeded := func(name string) bool { return !unneeded[name] }
	if names = slices.DeleteFunc(names, isNeeded); len(names) > 0 {
		t.reason += "; leaves " + port.SomeNames(names) + " installed, which nothing else needs"
	}
	t.stayingPrograms = t.adviseRemoval(slices.DeleteFunc(holders, isNeeded))
	return nil
}

// isUnmanaged reports whether a package is installed, and neither has a glyph nor came with one.
func (t *turn) isUnmanaged(resource string) bool {
	hasGlyph := isDeclared(t.w, resource) || t.w.Declares(port.PackageSort, resource) != nil
	return t.state(resource).Installed() && !hasGlyph && !journaledOf(t.w, resource).isByProduct
}
