package file

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A package upgrade may move a managed file, and leave a symlink at the old path. golem then moves the file's journal
// record, with its undo data, to the new path. The plan detects the move, and the apply relies on the plan.

// movedTo returns the new path of a recorded file that was moved and replaced by a symlink, or "".
//
// Edits follow any symlink. A file that golem would overwrite or chmod must have the content that golem left, and both
// paths must be in /etc: elsewhere, the symlink more likely points to somebody's own copy.
func movedTo(w *port.World, rec *state.Record) string {
	if rec == nil || !isLink(w, rec.Resource) {
		return ""
	}
	s, err := readSurface(rec.Resource, rec)
	if err != nil || s.lastApplied.Type != host.File {
		return "" // Turn reports the error
	}
	at, err := w.Resolve(rec.Resource, true)
	if err != nil || w.CheckPlace(at) != nil {
		return ""
	}
	there, err := w.Host.Glance(w.Dirs, at.Real)
	if err != nil || there.Type != host.File {
		return ""
	}
	if s.base == nil && s.part == nil {
		return at.Real
	}
	inEtc := host.Beneath(rec.Resource, "/etc") && host.Beneath(at.Real, "/etc")
	isGolems := s.beforeGolem.Type == host.File && there.SameContent(s.lastApplied)
	if !inEtc || !isGolems || w.HasPathRecord(at.Real) {
		return ""
	}
	return at.Real
}

func isLink(w *port.World, path string) bool {
	n, err := w.Look(path)
	return err == nil && n.Type == host.Link
}

// movedSpots returns the new location of each removed glyph whose file has moved.
func movedSpots(w *port.World, gone []port.Gone) map[*scrolls.Glyph]port.Spot {
	spots, known := map[*scrolls.Glyph]port.Spot{}, map[*state.Record]string{}
	for _, g := range gone {
		if g.Glyph.OnUndeclare == "leave" || g.Record == nil {
			continue
		}
		if found, err := port.FoundAt(g.Resource, g.Record); err == nil && found.Type != host.File && !edits(g.Glyph) {
			continue // skip paths that golem created: there may be thousands
		}
		if _, ok := known[g.Record]; !ok {
			known[g.Record] = movedTo(w, g.Record)
		}
		if to := known[g.Record]; to != "" {
			spots[g.Glyph] = port.Spot{Resource: to}
		}
	}
	return spots
}

// followsItsFile reports whether a file glyph follows the symlink at path even without follow = true, because its file
// has moved to the link's target.
func followsItsFile(w *port.World, g *scrolls.Glyph, path string) bool {
	was := w.ResourceOf(g.Key)
	if was == "" || !isLink(w, path) || isNothing(g) {
		return false
	}
	rec := w.Record(port.PathSort, was)
	if was == path {
		return movedTo(w, rec) != ""
	}
	at, err := w.Resolve(path, true)
	layer := (&port.Request{Record: rec}).Layer(g.Key)
	leadsToRecord := err == nil && at.Real == was
	return leadsToRecord && layer != nil && !argumentsOf(layer.Glyph.Attrs).follow
}

// movedFrom returns the record of the requested file's previous path, or nil if the file has not moved.
func movedFrom(w *port.World, r *port.Request) *state.Record {
	if r.Planned != nil {
		if own, ok := r.Planned.Work.(*work); ok {
			return own.movedFrom
		}
		return nil
	}
	from := func(key scrolls.Key) *state.Record {
		was := w.ResourceOf(key)
		if was == "" || was == r.Resource {
			return nil
		}
		if rec := w.Record(port.PathSort, was); movedTo(w, rec) == r.Resource {
			return rec
		}
		return nil
	}
	for _, g := range r.Set {
		if rec := from(g.Key); rec != nil {
			return rec
		}
	}
	for key := range r.Drop {
		if rec := from(key); rec != nil {
			return rec
		}
	}
	return nil
}

// withMovedLayers handles a file that was moved to the requested path. It returns the new path's journal record, extended
// by the glyphs applied at the old path, and the old path's record. All glyphs that move in this run are added at once.
// Otherwise the text of the missing ones would look like a manual change.
func withMovedLayers(w *port.World, r *port.Request) (record, from *state.Record) {
	if from = movedFrom(w, r); from == nil {
		return r.Record, nil
	}
	record = &state.Record{Sort: r.Sort, Resource: r.Resource, Found: from.Found, After: from.After}
	if r.Record != nil {
		record.Found, record.After, record.Layers = r.Record.Found, r.Record.After, slices.Clone(r.Record.Layers)
	} else if after, err := decodeAfter(from.After); err == nil { // cannot fail: movedTo has already decoded the same JSON
		after.Shipped = nil // the package information was about the old path
		record.After = encodeAfter(after)
	}
	for _, layer := range from.Layers {
		isSet := slices.ContainsFunc(r.Set, func(g *scrolls.Glyph) bool { return g.Key == layer.Key })
		inTurn := isSet || r.Drop[layer.Key] != nil
		comesLater := r.Record == nil && layer.Lineage == r.Lineage && movesTo(w, layer, r.Resource)
		if (inTurn || comesLater) && r.Layer(layer.Key) == nil {
			record.Layers = append(record.Layers, layer)
		}
	}
	return record, from
}

// movesTo reports whether this run applies or undoes a glyph at path, the new location of its file.
func movesTo(w *port.World, layer state.Layer, path string) bool {
	if w.InForce(layer.Key) == nil {
		return layer.Glyph.OnUndeclare != "leave"
	}
	return slices.Contains(w.Claims(path), layer.Key)
}

// vacates reports whether r only removes glyphs from the old path of a file that has moved.
func vacates(w *port.World, r *port.Request) bool {
	if len(r.Set) > 0 || len(r.Moves) == 0 || r.Record == nil {
		return false
	}
	if r.Planned != nil {
		own, ok := r.Planned.Work.(*work)
		return ok && own.vacates
	}
	to := movedTo(w, w.Record(port.PathSort, r.Resource))
	for key := range r.Drop {
		moves := to != "" && r.Moves[key]
		if layer := r.Layer(key); !moves || (layer != nil && !movesTo(w, *layer, to)) {
			return false
		}
	}
	return true
}

// vacate plans to drop glyphs from the journal at a moved file's old path. It leaves the symlink there alone.
func vacate(w *port.World, r port.Request) (*port.Turn, error) {
	link, err := w.Host.Observe(w.Dirs, r.Resource, 0)
	if err != nil {
		return nil, err
	}
	t := &port.Turn{Request: r, Seen: link, Leaves: link, Work: &work{vacates: true}}
	t.Previous = nil
	t.Begin()
	t.Replacement = &replace.Replacement{Path: r.Resource, From: link, To: link, Temp: replace.TempName()}
	after := *r.Record
	after.Layers = slices.DeleteFunc(slices.Clone(after.Layers), func(l state.Layer) bool { return r.Drop[l.Key] != nil })
	if len(after.Layers) > 0 {
		t.Step.After = &after
	}
	return t, nil
}
