package single

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/host/links"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Locate implements port.Reconciler.
func (r Reconciler[S]) Locate(
	ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, gone []port.Gone,
) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	spots, all := map[*scrolls.Glyph]port.Spot{}, map[string]bool{}
	first, problems := map[string]*scrolls.Glyph{}, []port.Mistake(nil)
	for _, g := range glyphs {
		spot, refusal := r.locate(w, g)
		if refusal != nil {
			problems = append(problems, port.Mistake{Glyph: g, Problem: scrolls.Problem{
				Attr: r.kind.LabelAttr, Summary: "Path cannot be used", Detail: port.Sentence(refusal),
			}})
		}
		at := spot.Resource
		spots[g] = spot
		all[at] = true
		if other := first[at]; other != nil {
			problems = append(problems, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
				Attr: r.kind.LabelAttr, Summary: "Two glyphs for one " + r.kind.Name,
				Detail: fmt.Sprintf("%s and %s declare the same thing on this host. Keep one of the two.", other.Key, g.Key),
			}})
			continue
		}
		first[at] = g
	}
	if why := r.hooks.WhyNoTree; why != "" && !w.Host.Booted {
		if len(glyphs) == 0 && len(gone) > 0 {
			return nil, nil, port.RemovalOnTree(gone[0].Key)
		}
		return spots, append(problems, port.MistakesOfAll(glyphs, "", "Needs a live host", why)...), nil
	}
	for _, a := range gone {
		all[a.Resource] = true
	}
	mistakes, err := r.own.Preload(ctx, w, glyphs, slices.Sorted(maps.Keys(all)))
	return spots, append(problems, mistakes...), err
}

// locate returns g's resource. With Hooks.NamesPaths, that is its real path, unless the journal has it under the written one.
// The error is for a link that golem does not follow.
func (r Reconciler[S]) locate(w *port.World, g *scrolls.Glyph) (port.Spot, *links.RefusedError) {
	name := r.resource(w, g)
	if !r.hooks.NamesPaths || w.Record(r.kind.Sort, name) != nil {
		return port.Spot{Resource: name}, nil
	}
	at, err := w.Resolve(name, false)
	if err != nil { // the kind reports the other errors
		refusal, _ := errors.AsType[*links.RefusedError](err)
		return port.Spot{Resource: name}, refusal
	}
	return port.Spot{Resource: at.Real, Via: at.Via}, nil
}

// resource returns the name of g's resource. A renamed glyph (Kind.Renames) keeps the resource of its old key.
// If another glyph then reuses the old name, that glyph gets a new resource, whose name ends in an apostrophe.
func (r Reconciler[S]) resource(w *port.World, g *scrolls.Glyph) string {
	own := r.own.Name(g)
	if state.NamedByPath(r.kind.Sort) {
		return w.MovedPath(own)
	}
	if !r.kind.Renames {
		return own
	}
	for _, key := range []scrolls.Key{g.Key, g.MovedFrom} {
		if at := w.ResourceOf(key); key != "" && at != "" {
			return at
		}
	}
	if rec := w.Record(r.kind.Sort, own); rec != nil && len(rec.Layers) > 0 && rec.Layers[0].Key != g.Key {
		return own + "'"
	}
	return own
}

// Turn implements port.Reconciler.
func (r Reconciler[S]) Turn(ctx context.Context, w *port.World, req port.Request) (*port.Turn, error) {
	v, err := r.view(ctx, w, req)
	if err != nil {
		return nil, err
	}
	seen := v.Now
	if r.hooks.Resting != nil {
		seen = r.hooks.Resting(seen)
	}
	t := &port.Turn{Request: req, Seen: r.sight(seen)}
	if r.hooks.Reads != nil && w.Applying {
		t.Reads = r.hooks.Reads(w, v.Now)
	}
	if len(req.Set) > 0 && t.Unobserved(r.kind, t.OnlyLayer(), v.Glyph) {
		return t, nil
	}
	var target Target[S]
	switch {
	case len(req.Set) > 0:
		target, err = r.own.Want(ctx, w, v)
	case !v.known:
		target = Target[S]{Forget: true, Reason: "golem does not know its original state; left as it is"}
	default:
		target, err = r.own.Undeclare(ctx, w, v)
	}
	if err != nil {
		return nil, err
	}
	if target.Postpone {
		t.Postpone = true
		return t, nil
	}
	r.judge(t, v, target)
	return t, nil
}

// view reads a resource's record and observes its current state.
func (r Reconciler[S]) view(ctx context.Context, w *port.World, req port.Request) (View[S], error) {
	v := View[S]{Request: req, known: true}
	for _, g := range req.Drop {
		v.Glyph = g
	}
	if len(req.Set) > 0 {
		v.Glyph = req.Set[0]
	}
	if err := v.readRecord(); err != nil {
		return v, fmt.Errorf("read the record of %s %s: %w", r.kind.Sort, req.Resource, err)
	}
	var err error
	if s, ok := req.Foreseen.(S); ok {
		v.Now = s
	} else if s, ok := r.Foreseen(w, req.Resource); ok {
		v.Now = s
	} else if r.hooks.LookFor != nil {
		v.Now, err = r.hooks.LookFor(ctx, w, v)
	} else {
		v.Now, err = r.own.Look(ctx, w, req.Resource)
	}
	if v.First() {
		v.Found = v.Now
	} else if r.hooks.Carry != nil {
		v.Now = r.hooks.Carry(v.Now, v.Left)
	}
	return v, err
}

// readRecord fills in Old, Found and Left from the journal's record.
func (v *View[S]) readRecord() error {
	rec := v.Record
	if rec == nil {
		return nil
	}
	if old := v.OnlyLayer(); old != nil {
		v.Old = old.Glyph
	}
	if v.known = !port.IsUnknown(rec.Found); v.known {
		if err := json.Unmarshal(rec.Found, &v.Found); err != nil {
			return err
		}
	}
	if len(rec.After) == 0 {
		return nil
	}
	return json.Unmarshal(rec.After, &v.Left)
}
