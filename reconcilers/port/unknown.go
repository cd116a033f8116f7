package port

import (
	"fmt"
	"slices"

	"golem/internal/phrases"
	"golem/scrolls"
)

// An Unknown is a value that depends on an earlier change of the same run: a commit that requires a deploy key,
// or a version that depends on an apt pin. A kind passes it to World.Defer in Prepare (docs/design/plans.md).
type Unknown struct {
	// Subject names the value in the plan, like "commit".
	Subject string
	// Err is the reason why the value is unavailable now. Planning fails with it, unless an earlier change of the run may
	// provide the value. It is nil if the value is available now, but an earlier change may alter it.
	Err error
	// From reports whether an earlier planned change may provide the value. If From is nil, any change may.
	From func(earlier *Turn) bool
	// Requires makes the glyph fail if an earlier change that should provide the value has failed. The value would be
	// wrong then.
	Requires bool
}

// A Deferral marks a change whose result is known only during the run. Apply plans such a change again, and accepts
// that the resource differs from the plan.
type Deferral struct {
	Subject string
	// After lists the earlier changes that the result depends on. It is empty if any program of the run may affect it.
	After []*Turn
	// Requires makes this change fail if one of the changes in After has failed.
	Requires bool
}

// Defer marks t as deferred if an earlier planned change may provide the unknown value, and returns u.Err otherwise.
// During an apply it never defers, because the earlier changes have already run.
func (w *World) Defer(t *Turn, u Unknown) error {
	var after []*Turn
	for _, earlier := range w.Earlier {
		if u.From == nil || u.From(earlier) {
			after = append(after, earlier)
		}
	}
	if len(after) == 0 {
		return u.Err
	}
	t.Deferred = &Deferral{Subject: u.Subject, After: after, Requires: u.Requires}
	return nil
}

// Text returns the words of the plan: "version known during the run, after file:/etc/apt/preferences".
func (d *Deferral) Text() string {
	const most = 2
	text, keys := d.Subject+" known during the run", d.Keys()
	if len(keys) > most+1 {
		keys = append(slices.Clone(keys[len(keys)-most:]), fmt.Sprintf("%d more", len(keys)-most))
	}
	if len(keys) > 0 {
		text += ", after " + phrases.AndList(keys)
	}
	return text
}

// Keys returns the glyph keys of the earlier changes that the result depends on.
func (d *Deferral) Keys() []string {
	var keys []string
	for _, t := range d.After {
		for _, c := range t.Changes {
			keys = append(keys, string(c.Key))
		}
	}
	return keys
}

// PlannedDeferral returns the Deferral that the approved plan had for this change, if any. While planning, it returns nil.
func (r *Request) PlannedDeferral() *Deferral {
	if r.Planned == nil {
		return nil
	}
	return r.Planned.Deferred
}

// Above returns the glyphs that precede g in the scroll. It works before any change is planned, when w.Earlier is
// still empty.
func (w *World) Above(g *scrolls.Glyph) []*scrolls.Glyph {
	return w.Glyphs[:max(slices.IndexFunc(w.Glyphs, func(o *scrolls.Glyph) bool { return o.Key == g.Key }), 0)]
}
