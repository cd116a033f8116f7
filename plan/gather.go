package plan

import (
	"math"
	"slices"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A resource is one thing on the host, with what each leaf wants of it.
type resource struct {
	sort, name string
	record     *state.Record
	wants      []*want // one for each leaf that wants something of it, in their order
}

// A want is what one leaf wants of one resource.
type want struct {
	leaf int
	// These are those of its port.Request.
	Set   []*scrolls.Glyph
	Drop  map[scrolls.Key]*scrolls.Glyph
	Moves map[scrolls.Key]bool
	Via   map[scrolls.Key][]string
	// leave has the glyphs that only the journal drops, after all else.
	leave map[scrolls.Key]*scrolls.Glyph
	// retires is the glyph whose undo runs with the removes, before another version takes its place; nil for none.
	retires *scrolls.Glyph
	shares  []*Share // the leaf's turns on shared keys, which it declares or lets go
	place   int      // of the first set glyph in the scroll; if none is set, of the first dropped one as last applied
	turns   []*port.Turn
}

// resource returns a resource of the plan, and takes it in if it is new.
func (m *maker) resource(sort, name string) *resource {
	key := host.RecordKey(sort, name)
	r := m.resources[key]
	if r == nil {
		r = &resource{sort: sort, name: name, record: m.snap.Records[key]}
		m.resources[key] = r
		m.order = append(m.order, r)
	}
	return r
}

// want returns what a leaf wants of the resource, to be filled in.
func (r *resource) want(leaf int) *want {
	i, there := slices.BinarySearchFunc(r.wants, leaf, func(w *want, leaf int) int { return w.leaf - leaf })
	if !there {
		r.wants = slices.Insert(r.wants, i, &want{leaf: leaf, place: math.MaxInt})
	}
	return r.wants[i]
}

// put adds to a map, and makes it first if there is none: most of a want's stay empty.
func put[V any](in *map[scrolls.Key]V, key scrolls.Key, value V) {
	if *in == nil {
		*in = map[scrolls.Key]V{}
	}
	(*in)[key] = value
}

// move adds what one map has to another one, and empties the first.
func move[V any](to *map[scrolls.Key]V, from map[scrolls.Key]V) {
	for key, value := range from {
		put(to, key, value)
	}
	clear(from)
}

// gather sorts declared and dropped glyphs by their resource and the leaf in whose turn they are, and
// tells the world what will be in force when the run is over.
func (m *maker) gather() {
	n := len(m.glyphs)
	m.plan.inForce, m.plan.claims, m.plan.needed = make(map[scrolls.Key]*scrolls.Glyph, n), make(map[string][]scrolls.Key, n), make([]string, 0, n)
	m.resources = make(map[string]*resource, max(n, len(m.own)))
	movedTo := map[scrolls.Key]*scrolls.Glyph{}
	for i, g := range m.glyphs {
		share := m.shareOf(g.Key, g.Leaf)
		if g.MovedFrom != "" && (share == nil || movedTo[g.MovedFrom] == nil) {
			movedTo[g.MovedFrom] = g
		}
		sort, spot := reconcilers.FormOf(g).Sort, m.spots[g]
		w := m.resource(sort, spot.Resource).want(m.leafAt[g.Leaf])
		if len(w.Set) == 0 {
			w.place = i
		}
		w.Set = append(w.Set, g)
		if len(spot.Via) > 0 {
			put(&w.Via, g.Key, spot.Via)
		}
		if share == nil {
			m.occupy(sort, spot.Resource, g)
		} else if w.shares = append(w.shares, share); share == share.of.first() {
			m.occupy(sort, spot.Resource, share.of.whole)
		}
	}
	for i, was := range slices.Backward(m.snap.Applied) { // newest first
		if was.Lineage != m.Lineage || !m.picks.Has(was.Key) {
			m.occupy(was.Sort, was.Resource, was.Glyph) // this run leaves it alone
		} else if k := m.plan.shared[was.Key]; k != nil {
			m.gatherShared(k, movedTo[was.Key])
		} else if g := m.successors[i]; g == nil || m.spots[g].Resource != was.Resource {
			m.drop(m.followMove(was), g, movedTo[was.Key])
		}
	}
	for _, r := range m.order {
		r.dropWithBase()
	}
	m.retire()
	slices.Sort(m.plan.needed)
	w := m.World
	w.Needed, w.Declares, w.InForce, w.Claims, w.Located = m.plan.Needed, m.plan.Declares, m.plan.InForce, m.plan.Claims, true
	m.plan.before, w.Leads = w.Before, m.plan.Leads
}

// occupy notes that a glyph will be in force on a resource, and what has to be there for it.
func (m *maker) occupy(sort, resource string, g *scrolls.Glyph) {
	name := port.ResourceName(sort, resource)
	m.plan.inForce[g.Key] = g
	for _, at := range append(reconcilers.Writes(g), name) {
		m.plan.claims[at] = append(m.plan.claims[at], g.Key)
	}
	if reconcilers.NeedsPlace(g) {
		m.plan.needed = append(m.plan.needed, name)
	}
	m.plan.needed = append(m.plan.needed, reconcilers.Keeps(m.World, resource, g)...)
}

// followMove returns a glyph that goes, with the resource that Locate found it on. If that is another one than the
// journal has, the old one only drops it.
func (m *maker) followMove(was state.Applied) state.Applied {
	spot, moved := m.spots[was.Glyph]
	if !moved || m.declared(was.Key) != nil {
		return was
	}
	m.resource(was.Sort, spot.Resource) // first, so that the undo is done before the old record goes
	old := m.resource(was.Sort, was.Resource).want(m.leafAt[was.Leaf])
	if len(old.Set) == 0 {
		old.place = min(old.place, m.placeWas(was.Key))
	}
	put(&old.Drop, was.Key, was.Glyph)
	put(&old.Moves, was.Key, true)
	was.Resource = spot.Resource
	return was
}

// drop takes in a glyph that goes from a resource. Its key may still be declared, on another resource:
// that is now. Or moved_from may have given its place to another glyph: that is next. Both may be nil.
func (m *maker) drop(was state.Applied, now, next *scrolls.Glyph) {
	r := m.resource(was.Sort, was.Resource)
	leaf := r.dropLeaf(was, m.leafAt[was.Leaf])
	isRenamed := next != nil && m.spots[next].Resource == was.Resource
	if now != nil {
		leaf = min(leaf, m.leafAt[now.Leaf]) // taken off here before it is put on there
	} else if isRenamed {
		leaf = m.leafAt[next.Leaf] // the new key stands where the old one did
	}
	if isBase(was.Glyph) && was.Glyph.OnUndeclare != "leave" {
		leaf = min(leaf, m.needsGone(r, reconcilers.FormOf(was.Glyph).Base.Type))
	}
	w := r.want(leaf)
	if len(w.Set) == 0 {
		w.place = min(w.place, m.placeWas(was.Key))
	}
	if now == nil && !isRenamed && was.Glyph.OnUndeclare == "leave" {
		put(&w.leave, was.Key, was.Glyph)
		return
	}
	put(&w.Drop, was.Key, was.Glyph)
	if now != nil || next != nil && m.spots[next].Resource != was.Resource {
		put(&w.Moves, was.Key, true)
	}
	if now == nil && next == nil {
		m.firstGone = min(m.firstGone, m.placeWas(was.Key))
	}
}

// dropLeaf returns the leaf in whose turn an undeclared glyph goes. That is its own, unless another glyph
// takes its place: a base that of a base, and on a resource that holds one glyph any that of any.
func (r *resource) dropLeaf(was state.Applied, own int) int {
	shared := reconcilers.Shared(was.Sort)
	if shared && !isBase(was.Glyph) {
		return own
	}
	for _, w := range r.wants {
		if slices.ContainsFunc(w.Set, func(g *scrolls.Glyph) bool { return !shared || isBase(g) }) {
			return w.leaf
		}
	}
	return own
}

// dropWithBase lets edits that go in a later turn go with the base that they lie on, if that goes or
// comes: they may not fit on what is there after it.
func (r *resource) dropWithBase() {
	if len(r.wants) == 1 && len(r.wants[0].leave) == 0 {
		return
	}
	if slices.ContainsFunc(r.wants, func(w *want) bool { return slices.ContainsFunc(w.Set, isBase) }) {
		for _, w := range r.wants {
			if !hasBase(w.leave) {
				move(&w.Drop, w.leave) // an edit that is left in a declared file would be its drift
			}
		}
	}
	var into *want
	for _, w := range r.wants {
		if into == nil {
			if w.changesBase(r.record) {
				into = w
			}
			continue
		}
		move(&into.Drop, w.Drop)
		for key := range w.Moves {
			put(&into.Moves, key, true)
		}
		move(&into.leave, w.leave)
		if len(into.Set) == 0 {
			into.place = min(into.place, w.place)
		}
	}
	if into != nil {
		r.wants = slices.DeleteFunc(r.wants, func(w *want) bool { return w.leaf > into.leaf && len(w.Set)+len(w.shares) == 0 })
	}
	if into != nil && (!hasBase(into.leave) || slices.ContainsFunc(into.Set, isBase)) {
		// What was to be left in a file that goes, or whose place another takes, goes with it.
		move(&into.Drop, into.leave)
	}
}

func isBase(g *scrolls.Glyph) bool { return reconcilers.FormOf(g).IsBase() }

// isPart says whether a glyph sets only the mode or owner of a file. A record has it before all edits, whenever it came.
func isPart(sort string, g *scrolls.Glyph) bool {
	return sort == port.PathSort && !isBase(g) && reconcilers.FormOf(g).Edit == nil
}

func hasBase(glyphs map[scrolls.Key]*scrolls.Glyph) bool {
	for _, g := range glyphs {
		if isBase(g) {
			return true
		}
	}
	return false
}

// changesBase says whether a base goes in this turn, or one comes that was not there.
func (w *want) changesBase(record *state.Record) bool {
	return hasBase(w.Drop) || hasBase(w.leave) || slices.ContainsFunc(w.Set, func(g *scrolls.Glyph) bool {
		if record == nil {
			return isBase(g)
		}
		if reconcilers.KindOf(g.Kind).Edit != nil { // which is a base in no form; a file may have thousands
			return false
		}
		at := slices.IndexFunc(record.Layers, func(l state.Layer) bool { return l.Key == g.Key })
		return isBase(g) != (at >= 0 && isBase(record.Layers[at].Glyph))
	})
}

// layerOrder returns the order of a resource's layers when the run is over; nil if the order of the set
// is all there is. Lineages stand in the order in which they came. The layers of this one stand in the
// scroll's order, also those that the run leaves out. What a later turn drops, or the scroll does not
// declare, stays behind what it was behind.
func (m *maker) layerOrder(r *resource) []scrolls.Key {
	if len(r.wants) == 1 && (r.record == nil || len(r.record.Layers) == 1 && r.wants[0].setsOnly(r.record.Layers[0].Key)) {
		return nil
	}
	var own []scrolls.Key
	for _, w := range r.wants {
		for _, g := range w.Set {
			if s := m.shareOf(g.Key, g.Leaf); s == nil || s == s.of.first() {
				own = append(own, g.Key)
			}
		}
	}
	if r.record == nil {
		slices.SortFunc(own, m.bySource)
		return own
	}
	for _, layer := range r.record.Layers {
		if _, declared := m.sources[layer.Key]; declared && layer.Lineage == m.Lineage && !m.setsKey(layer.Key) {
			own = append(own, layer.Key)
		}
	}
	slices.SortFunc(own, m.bySource)
	var before, after []scrolls.Key // of other lineages
	var was []scrolls.Key
	came := false
	for _, layer := range r.record.Layers {
		switch {
		case layer.Lineage == m.Lineage:
			was, came = append(was, layer.Key), came || !isPart(r.sort, layer.Glyph)
		case !came:
			before = append(before, layer.Key)
		default:
			after = append(after, layer.Key)
		}
	}
	return slices.Concat(before, state.MergeOrder(own, was), after)
}

// setsKey says whether the run is about a declaration of a key that the scroll declares.
func (m *maker) setsKey(key scrolls.Key) bool {
	if k := m.plan.shared[key]; k != nil {
		return k.first() != nil
	}
	return m.picks.Has(key)
}

// setsOnly says whether the leaf declares no other key on the resource.
func (w *want) setsOnly(key scrolls.Key) bool {
	return len(w.Set) == 0 || len(w.Set) == 1 && w.Set[0].Key == key
}

func (m *maker) bySource(a, b scrolls.Key) int { return m.sources[a] - m.sources[b] }
