package packages

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// Refresh implements port.Refresher. It waits for a dpkg that is at work, and updates apt's lists if
// they lack a declared package or version.
func (Reconciler) Refresh(ctx context.Context, w *port.World, declared, applied []*scrolls.Glyph) error {
	isOther := func(g *scrolls.Glyph) bool { return g.Kind != KindName }
	packages := withoutAbsent(slices.DeleteFunc(slices.Clone(declared), isOther))
	if !w.Host.Booted || len(packages) == 0 && !slices.ContainsFunc(applied, func(g *scrolls.Glyph) bool { return !isOther(g) }) {
		return nil
	}
	v := view{ctx: ctx, w: w, cache: cacheOf(w)}
	db, err := v.awaitDpkg()
	if errors.As(err, new(*LockedError)) {
		return unavailable(err, slices.Concat(packages, slices.DeleteFunc(slices.Clone(applied), isOther)))
	}
	if err != nil {
		return err
	}
	v.once.Do(func() { v.db = db }) // the plan uses the same answer
	var names []string
	var lacking []*scrolls.Glyph
	wishes := map[string]string{}
	for _, g := range packages {
		resource, wish := db.named(g), port.Str(g.Attrs, "version")
		if hasSource(g) {
			continue
		}
		if is := db.state(resource); is.Installed() && versionFits(wish, is.Version) {
			continue
		}
		if wish == "" && slices.ContainsFunc(db.installed(), func(other string) bool { return db.provides(other, g) }) {
			continue
		}
		names, wishes[resource], lacking = append(names, resource), wish, append(lacking, g)
	}
	isLatest := func(g *scrolls.Glyph) bool { return port.Str(g.Attrs, "version") == latest }
	if slices.ContainsFunc(packages, isLatest) {
		if err := v.update(); err != nil && ctx.Err() == nil {
			return unavailable(err, slices.DeleteFunc(packages, func(g *scrolls.Glyph) bool { return !isLatest(g) }))
		}
	}
	if len(names) == 0 {
		return nil
	}
	offers, err := v.offers(names...)
	if err != nil {
		return err
	}
	for _, name := range names {
		if o := offers[name]; o == nil || !o.virtual && o.pick(wishes[name]) == "" {
			err := v.update()
			if err == nil || ctx.Err() != nil {
				return err
			}
			return unavailable(err, lacking)
		}
	}
	return nil
}

// unavailable says which glyphs cannot have their packages now.
func unavailable(err error, glyphs []*scrolls.Glyph) error {
	e := &port.UnavailableError{Err: err}
	for _, g := range glyphs {
		e.Keys = append(e.Keys, g.Key)
	}
	return e
}

// awaitDpkg reads the packages once no other program is changing them. Packages that were left
// half done are no reason to wait: whoever has to change something reports them.
func (v view) awaitDpkg() (*Database, error) {
	for left := v.w.Timeout; ; {
		db, err := readDpkg(v.ctx, v.w.Host)
		if err != nil || len(db.unfinished()) == 0 {
			return db, err
		}
		locked := locked(v.w.Host)
		if locked == nil {
			return db, nil
		}
		if !v.awaitRelease(locked, &left) {
			return nil, cmp.Or(v.ctx.Err(), error(locked))
		}
	}
}
