package dnf

import (
	"errors"
	"maps"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
)

// A comeback is the result of an attempt to install removed originals with dependencies from the repositories.
type comeback int

const (
	cameBack   comeback = iota
	mustWait            // a dependency belongs to a glyph, or golem has yet to restore it
	impossible          // no repository has a dependency, or other packages are in its way
)

// bringBack restores the removed packages whose dependencies have gone since. It forgets those that cannot come back.
// The obstacles of both groups leave ws.
func (b *batch) bringBack(ws *wishes, declared map[string]arguments) error {
	lacking := slices.DeleteFunc(slices.Sorted(maps.Keys(ws.obstacles)), func(name string) bool {
		return !ws.obstacles[name].lacksDependency || len(b.after.packages[name]) > 0
	})
	if len(lacking) > 1 { // one may need another
		if result, err := b.tryComeback(ws, lacking, declared); err != nil || result == cameBack {
			return err
		}
	}
	var stuck []string
	for _, name := range lacking {
		result, err := b.tryComeback(ws, []string{name}, declared)
		if err != nil {
			return err
		}
		if result == impossible {
			stuck = append(stuck, name)
		}
	}
	// An original that comes back later may be the missing dependency.
	isAway := func(name string) bool {
		return !slices.Contains(lacking, name) && len(b.originals.entries[name].Found.Packages.without(b.after.packages[name])) > 0
	}
	if slices.ContainsFunc(b.originals.packages(), isAway) {
		return nil
	}
	if len(stuck) > 0 && len(b.tx.dead) > 0 { // an outage must not cost the original
		failure := &libdnf.Failure{Kind: libdnf.Unresolvable, Message: stuck[0] + " cannot come back: " + ws.obstacles[stuck[0]].text, Dead: b.tx.dead}
		return &port.TurnError{At: b.reporterOf(stuck[0]), Err: &port.AttrError{Attr: "name", Summary: "Package cannot be installed", Err: failure}}
	}
	for _, name := range stuck {
		why := ws.obstacles[name].text + ", which dnf cannot install from the repositories beside the other packages"
		b.stays[name], b.originals.entries[name] = "stays removed: "+ws.obstacles[name].text, nil
		b.irreversible[name] = append(b.irreversible[name], name+" stays removed: "+why)
		delete(ws.obstacles, name)
	}
	return nil
}

// tryComeback asks dnf for the dependencies of some originals. If golem accepts the answer, all of them go into b.after.
func (b *batch) tryComeback(ws *wishes, names []string, declared map[string]arguments) (comeback, error) {
	base := b.after.clone()
	for _, name := range names {
		base.set(name, b.originals.entries[name].Found.Packages)
	}
	a, err := solverOf(b.w).ask(b.ctx, b.w, base, libdnf.Request{Verb: libdnf.Resolve})
	if failure, ok := errors.AsType[*libdnf.Failure](err); ok && failure.Kind == libdnf.Unresolvable {
		return impossible, nil
	}
	if err != nil {
		return impossible, err
	}
	others := slices.DeleteFunc(base.changedNames(a.after), func(name string) bool { return base.packages[name].same(a.after.packages[name]) })
	if slices.ContainsFunc(others, func(name string) bool { return b.originals.entries[name] != nil || declared[name].name != "" }) {
		return mustWait, nil
	}
	if harmsOthers(a, base, names) {
		return impossible, nil
	}
	for _, name := range names {
		b.restores[name] = b.earlierState(name, base.packages[name])
		b.change(name, base.packages[name])
		delete(ws.obstacles, name)
	}
	b.takeDependencies(a, others, names[0])
	return cameBack, nil
}

// harmsOthers reports whether an answer removes a package of base, or downgrades one from another source than those of names.
func harmsOthers(a *answer, base database, names []string) bool {
	sources := map[string]bool{}
	for _, p := range a.Add {
		sources[p.Source] = sources[p.Source] || slices.Contains(names, p.Name)
	}
	isRemoved := func(p libdnf.Package) bool { return len(a.after.packages[p.Name]) < len(base.packages[p.Name]) }
	isDowngraded := func(p libdnf.Arrival) bool {
		return p.IsDowngrade && !sources[p.Source] && !base.packages[p.Name].has(p.Package)
	}
	return slices.ContainsFunc(base.without(a.after), isRemoved) || slices.ContainsFunc(a.Add, isDowngraded)
}

// takeDependencies puts an answer's versions of names into b.after. They stay as long as the package neededBy does.
func (b *batch) takeDependencies(a *answer, names []string, neededBy string) {
	for _, arrival := range a.Add {
		if slices.Contains(names, arrival.Name) {
			b.arrivals[arrival.NEVRA()] = arrival
		}
	}
	for _, name := range names {
		b.change(name, a.after.packages[name].withReasonsOf(b.after.packages[name]))
		b.originals.entries[name].HeldBy = neededBy
	}
	b.takeDownloads(a)
	b.takeStreams(a)
	fresh := *a
	fresh.Keys = slices.DeleteFunc(slices.Clone(a.Keys), func(k libdnf.Key) bool { return b.after.keys[k.ID] })
	b.takeKeys(&fresh)
}
