package apt

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/uses"
)

// A dependency that is in use stays installed, as with apt remove. A declared package is removed anyway, and the plan
// warns of its users.

// usesOf finds the units, jobs and processes that use the first set of packages. It ignores those that belong to a package
// which is itself removed: a package in either set, or one removed earlier in the run.
func (v view) usesOf(asked, along map[string]bool) (map[string][]uses.Use, error) {
	if len(asked) == 0 {
		return nil, nil
	}
	going := map[string]bool{}
	for resource := range v.db.Packages {
		if asked[resource] || along[resource] || !v.state(resource).Installed() {
			going[resource] = true
		}
	}
	return scripts.UsesOf(v.ctx, v.w, v.db, slices.Collect(maps.Keys(asked)), going)
}

// spareUsed takes the packages that are in use, and their dependencies, out of the set of unneeded packages. It returns a
// description of each use. During an apply, a package also counts as used if it did in the plan.
func (v view) spareUsed(unneeded, along map[string]bool) (map[string]string, error) {
	found, err := v.usesOf(unneeded, along)
	if err != nil {
		return nil, err
	}
	why := map[string]string{}
	for resource := range unneeded {
		reason := uses.Text(found[resource])
		if v.w.Applying {
			reason = cmp.Or(reason, plannedInUse(v.w)[resource])
		}
		if reason != "" {
			why[resource] = reason
		}
	}
	isUnneeded := func(_, other string, _ dpkg.Relation) bool { return unneeded[other] }
	for resource := range v.graph().Reach(slices.Collect(maps.Keys(why)), scripts.Wants, isUnneeded) {
		delete(unneeded, resource)
	}
	return why, nil
}

// plannedInUse returns the dependencies that the last plan kept because they are in use, with the reasons.
func plannedInUse(w *port.World) map[string]string {
	return host.Remember(&w.Host.Cache, "packages in use", func() map[string]string { return map[string]string{} })
}

// warnOfUsers adds a warning for each package that the transaction removes although it is in use.
func (b *batch) warnOfUsers() error {
	gone := map[string]bool{}
	for _, e := range b.tx.Effects {
		if e.From.Installed() && !e.To.Installed() {
			gone[e.Resource] = true
		}
	}
	if b.w.Applying || b.turns[0].cleanup || len(gone) == 0 {
		return nil
	}
	along, err := b.unneededWithout(gone)
	if err != nil {
		return err
	}
	found, err := b.usesOf(gone, along)
	for _, resource := range slices.Sorted(maps.Keys(found)) {
		t := cmp.Or(turnOn(b.turns, resource), b.leader())
		uses.Warn(b.out[slices.Index(b.turns, t)], "The package "+resource, found[resource])
	}
	return err
}

// OnlyFrom lists the packages that stay installed, and that get their updates only from the given suites of the archive at url.
func OnlyFrom(ctx context.Context, w *port.World, url string, suites []string) ([]string, error) {
	v, err := look(ctx, w)
	if err != nil {
		return nil, err
	}
	var undeclared []string // packages removed from the scroll, whose removal may not be planned yet
	for _, r := range w.RecordsOf(port.PackageSort) {
		found := cmp.Or(journaledOf(w, r.Resource).record, &record{}).found
		if found != nil && !found.Installed() && !isDeclared(w, r.Resource) {
			undeclared = append(undeclared, r.Resource)
		}
	}
	unneeded, err := v.unneededWithout(nil, undeclared...)
	if err != nil {
		return nil, err
	}
	staying := slices.DeleteFunc(v.db.Installed(), func(name string) bool { return unneeded[name] || !v.state(name).Installed() })
	offers, err := v.apt().Offers(staying...)
	return slices.DeleteFunc(staying, func(name string) bool { return !offers[name].IsOnlyFrom(url, suites, v.state(name).Version) }), err
}
