package apt

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
)

// Refresh is a part of the port.ResourceType. It waits for a running dpkg, and updates apt's lists if they lack a declared
// package or version.
func (Reconciler) Refresh(ctx context.Context, w *port.World, declared, applied []*scrolls.Glyph) error {
	isOther := func(g *scrolls.Glyph) bool { return g.Kind != KindName }
	packages := withoutAbsent(slices.DeleteFunc(slices.Clone(declared), isOther))
	usesApt := len(packages) > 0 || slices.ContainsFunc(applied, func(g *scrolls.Glyph) bool { return !isOther(g) })
	if !w.Host.Booted || !usesApt || rpm.Manages(w.Host) { // Locate refuses such a host
		return nil
	}
	v := view{ctx: ctx, w: w, cache: cacheOf(w)}
	db, err := v.awaitDpkg()
	if errors.As(err, new(*aptget.LockedError)) {
		return unavailable(err, slices.Concat(packages, slices.DeleteFunc(slices.Clone(applied), isOther)))
	}
	if err != nil {
		return err
	}
	v.once.Do(func() { v.db = db }) // the plan reuses this database
	stale, err := v.staleFor(packages)
	if err != nil {
		return err
	}
	lacking, err := v.lackingReleases(packages, applied)
	stale = append(stale, lacking...)
	if err != nil || len(stale) == 0 {
		return err
	}
	l := aptget.ListsOf(w.Host)
	l.Failed = nil
	if err = v.apt().Update(); err == nil || ctx.Err() != nil {
		return err
	}
	stale = slices.DeleteFunc(stale, hasSource) // earlier steps may install the dependencies of a .deb file
	if len(stale) > 0 && !slices.ContainsFunc(slices.Concat(declared, applied), configuresApt) {
		return unavailable(err, stale)
	}
	l.Failed = err // the run may fix the source, or add another that has the packages
	return nil
}

func isLatest(g *scrolls.Glyph) bool { return argumentsOf(g.Attrs).version == latest }

// staleFor lists the glyphs that need newer lists: those that follow the newest version, and those whose package, version or
// dependencies the lists lack.
func (v view) staleFor(packages []*scrolls.Glyph) ([]*scrolls.Glyph, error) {
	var stale []*scrolls.Glyph
	var names []string
	missing := slices.DeleteFunc(slices.Clone(packages), func(g *scrolls.Glyph) bool {
		is, wish := v.db.State(namedBy(v.db, g)), argumentsOf(g.Attrs).version
		switch {
		case isLatest(g):
			if !v.w.RollsBack || !is.Installed() {
				stale = append(stale, g)
			}
			return true
		case is.Installed() && dpkg.Fits(wish, is.Version):
			return true
		}
		return wish == "" && !hasSource(g) && slices.ContainsFunc(v.db.Installed(), func(other string) bool { return provides(v.db, other, g) })
	})
	for _, g := range missing {
		if !hasSource(g) {
			names = append(names, namedBy(v.db, g))
		}
	}
	if _, err := v.apt().Offers(names...); err != nil { // one call for all
		return nil, err
	}
	for _, g := range missing {
		listed, err := v.isListed(g)
		if err != nil {
			return nil, err
		}
		if !listed {
			stale = append(stale, g)
		}
	}
	return stale, nil
}

// isListed reports whether the lists have a glyph's package, or the dependencies of its package file.
func (v view) isListed(g *scrolls.Glyph) (bool, error) {
	if !hasSource(g) {
		return v.listed(namedBy(v.db, g), argumentsOf(g.Attrs).version)
	}
	s, err := v.source(g)
	if err != nil {
		return true, nil //nolint:nilerr // Locate reports it at the glyph
	}
	for _, choices := range s.depends {
		met := slices.ContainsFunc(v.db.Installed(), func(other string) bool { return slices.ContainsFunc(choices, v.db.Packages[other].Satisfies) })
		for i := 0; i < len(choices) && !met && err == nil; i++ {
			met, err = v.listed(choices[i].Name, "")
		}
		if !met {
			return false, err
		}
	}
	return true, nil
}

// listed reports whether the lists have a version of a package, or a package that provides its name.
func (v view) listed(name, wish string) (bool, error) {
	o, err := v.apt().Offer(name)
	if err != nil || o == nil || !o.Virtual {
		return pick(o, wish) != "", err
	}
	providers, err := v.candidates(name)
	return len(providers) > 0, err
}

// unavailable wraps err in a port.UnavailableError for the given glyphs.
func unavailable(err error, glyphs []*scrolls.Glyph) error {
	e := &port.UnavailableError{Err: err}
	for _, g := range glyphs {
		e.Keys = append(e.Keys, g.Key)
	}
	return e
}

// awaitDpkg reads dpkg's database, waiting while another program is in the middle of a transaction. If packages are half
// installed but the lock is free, it returns at once; only the changes that need apt fail later.
func (v view) awaitDpkg() (*dpkg.Database, error) {
	for left := v.w.Timeout; ; {
		db, err := aptget.ReadDpkg(v.ctx, v.w.Host)
		if err != nil || len(db.Unfinished()) == 0 {
			return db, err
		}
		locked := aptget.Locked(v.w.Host)
		if locked == nil {
			return db, nil
		}
		if !v.apt().AwaitRelease(locked, &left) {
			return nil, cmp.Or(v.ctx.Err(), error(locked))
		}
	}
}
