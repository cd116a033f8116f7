package plan

import (
	"math"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A resource is one object on the host, like a path or a package, with each leaf's task on it.
type resource struct {
	sort, name string
	record     *state.Record
	tasks      []*leafTask // at most one per leaf, in leaf order
}

// A leafTask holds the glyphs that one leaf applies to or removes from one resource.
type leafTask struct {
	leafIndex int
	// These fields are copied to port.Request.
	Set   []*scrolls.Glyph
	Drop  map[scrolls.Key]*scrolls.Glyph
	Moves map[scrolls.Key]bool
	Via   map[scrolls.Key][]string
	// abandon holds the removed glyphs with on_undeclare = "leave". They are dropped from the journal without a change
	// to the host, after the leaf's other turns.
	abandon map[scrolls.Key]*scrolls.Glyph
	// undoFirst is the old version of a changed glyph that is undone early (see scheduleEarlyUndos), or nil.
	undoFirst *scrolls.Glyph
	shares    []*Share // the leaf's part in each shared key that it declares or stops declaring
	position  int      // source position of Set[0]; if Set is empty, the old position of the first removed glyph
	turns     []*port.Turn
}

// resourceFor returns the resource with the given sort and name, creating it if necessary.
func (pl *planner) resourceFor(sort, name string) *resource {
	key := host.RecordKey(sort, name)
	r := pl.resources[key]
	if r == nil {
		r = &resource{sort: sort, name: name, record: pl.snap.Records[key]}
		pl.resources[key] = r
		pl.resourceOrder = append(pl.resourceOrder, r)
	}
	return r
}

// taskFor returns a leaf's task on the resource, creating it if necessary.
func (r *resource) taskFor(leaf int) *leafTask {
	i, there := slices.BinarySearchFunc(r.tasks, leaf, func(task *leafTask, leaf int) int { return task.leafIndex - leaf })
	if !there {
		r.tasks = slices.Insert(r.tasks, i, &leafTask{leafIndex: leaf, position: math.MaxInt})
	}
	return r.tasks[i]
}

// putLazy sets a map entry, allocating the map if it is nil. Most maps of a leafTask stay empty.
func putLazy[K comparable, V any](in *map[K]V, key K, value V) {
	if *in == nil {
		*in = map[K]V{}
	}
	(*in)[key] = value
}

func moveEntries[V any](to *map[scrolls.Key]V, from map[scrolls.Key]V) {
	for key, value := range from {
		putLazy(to, key, value)
	}
	clear(from)
}

// groupByResource groups the declared and removed glyphs by resource and leaf. It also lets reconcilers look up,
// through the World, which glyphs are managed after the run.
func (pl *planner) groupByResource() {
	n := len(pl.selectedGlyphs)
	pl.plan.managedGlyphs, pl.plan.keysByResource, pl.plan.neededPaths = make(map[scrolls.Key]*scrolls.Glyph, n), make(map[string][]scrolls.Key, n), make([]string, 0, n)
	pl.resources = make(map[string]*resource, max(n, len(pl.applied)))
	movedTo := map[scrolls.Key]*scrolls.Glyph{}
	for i, g := range pl.selectedGlyphs {
		share := pl.shareOf(g.Key, g.Leaf)
		if g.MovedFrom != "" && (share == nil || movedTo[g.MovedFrom] == nil) {
			movedTo[g.MovedFrom] = g
		}
		sort, spot := port.FormOf(g).Sort, pl.locations[g]
		w := pl.resourceFor(sort, spot.Resource).taskFor(pl.leafIndex[g.Leaf])
		if len(w.Set) == 0 {
			w.position = i
		}
		w.Set = append(w.Set, g)
		if len(spot.Via) > 0 {
			putLazy(&w.Via, g.Key, spot.Via)
		}
		if share == nil {
			pl.markManaged(sort, spot.Resource, g)
		} else if w.shares = append(w.shares, share); share == share.parent.firstDeclaration() {
			pl.markManaged(sort, spot.Resource, share.parent.finalGlyph)
		}
	}
	for i, was := range slices.Backward(pl.snap.Applied) { // newest first
		if was.Lineage != pl.Lineage || !pl.selection.Has(was.Key) {
			pl.markManaged(was.Sort, was.Resource, was.Glyph) // this run does not touch the glyph
		} else if k := pl.plan.sharedKeys[was.Key]; k != nil {
			pl.scheduleSharedRemovals(k, movedTo[was.Key])
		} else if g := pl.newVersions[i]; g == nil || pl.locations[g].Resource != was.Resource {
			pl.scheduleRemoval(pl.followMovedResource(was), g, movedTo[was.Key])
		}
	}
	for _, r := range pl.resourceOrder {
		r.removeEditsWithBase()
	}
	pl.scheduleEarlyUndos()
	slices.Sort(pl.plan.neededPaths)
	w := pl.World
	w.Needed, w.Declares, w.InForce, w.Claims, w.Located = pl.plan.Needed, pl.plan.Declares, pl.plan.InForce, pl.plan.Claims, true
	pl.plan.isDeclaredBefore, w.Leads = w.Before, pl.plan.Leads
}

// markManaged records that g manages the resource after the run, and which paths must exist for g.
func (pl *planner) markManaged(sort, resource string, g *scrolls.Glyph) {
	name := port.ResourceName(sort, resource)
	pl.plan.managedGlyphs[g.Key] = g
	for _, at := range append(port.WrittenFiles(g), name) {
		pl.plan.keysByResource[at] = append(pl.plan.keysByResource[at], g.Key)
	}
	if port.NeedsPlace(g) {
		pl.plan.neededPaths = append(pl.plan.neededPaths, name)
	}
	pl.plan.neededPaths = append(pl.plan.neededPaths, port.KeptPaths(pl.World, resource, g)...)
}

// followMovedResource handles a glyph that is no longer declared, and whose resource has moved since it was applied. It
// schedules dropping the glyph from the old resource's record, and returns a copy that names the new resource, so that
// the undo happens there. Any other glyph is returned unchanged.
func (pl *planner) followMovedResource(was state.Applied) state.Applied {
	spot, moved := pl.locations[was.Glyph]
	if !moved || pl.findDeclared(was.Key) != nil {
		return was
	}
	pl.resourceFor(was.Sort, spot.Resource) // added first, so that the undo runs before the old record is deleted
	old := pl.resourceFor(was.Sort, was.Resource).taskFor(pl.leafIndex[was.Leaf])
	if len(old.Set) == 0 {
		old.position = min(old.position, pl.oldPosition(was.Key))
	}
	putLazy(&old.Drop, was.Key, was.Glyph)
	putLazy(&old.Moves, was.Key, true)
	was.Resource = spot.Resource
	return was
}

// scheduleRemoval assigns the removal of an applied glyph to a leaf. If the glyph's key moves to another resource, pass
// its new declaration as now. If another glyph names the key in moved_from, pass that glyph as next. Both may be nil.
func (pl *planner) scheduleRemoval(was state.Applied, now, next *scrolls.Glyph) {
	r := pl.resourceFor(was.Sort, was.Resource)
	leaf := r.leafForRemoval(was, pl.leafIndex[was.Leaf])
	isRenamed := next != nil && pl.locations[next].Resource == was.Resource
	if now != nil {
		leaf = min(leaf, pl.leafIndex[now.Leaf]) // remove the glyph from its old resource first
	} else if isRenamed {
		leaf = pl.leafIndex[next.Leaf] // replace the old key with the new one in a single turn
	}
	if isBase(was.Glyph) && was.Glyph.OnUndeclare != "leave" {
		leaf = min(leaf, pl.firstObstructedLeaf(r, port.FormOf(was.Glyph).Base.Type))
	}
	task := r.taskFor(leaf)
	if len(task.Set) == 0 {
		task.position = min(task.position, pl.oldPosition(was.Key))
	}
	isUndeclared := now == nil && !isRenamed
	if isUndeclared && (was.Glyph.OnUndeclare == "leave" || successorOf(pl.World, was.Glyph) != nil) {
		putLazy(&task.abandon, was.Key, was.Glyph)
		return
	}
	putLazy(&task.Drop, was.Key, was.Glyph)
	if now != nil || (next != nil && !isRenamed) {
		putLazy(&task.Moves, was.Key, true)
	}
	if now == nil && next == nil {
		pl.firstRemovedPosition = min(pl.firstRemovedPosition, pl.oldPosition(was.Key))
	}
}

// leafForRemoval returns the index of the leaf that declares a replacement for the applied glyph, or else the index of
// the glyph's own leaf. On a resource that can hold several glyphs, it counts as a replacement only if both glyphs are
// bases (a whole file, directory or link).
func (r *resource) leafForRemoval(was state.Applied, own int) int {
	shared := port.TypeOf(was.Sort).IsShared
	if shared && !isBase(was.Glyph) {
		return own
	}
	for _, task := range r.tasks {
		if slices.ContainsFunc(task.Set, func(g *scrolls.Glyph) bool { return !shared || isBase(g) }) {
			return task.leafIndex
		}
	}
	return own
}

// removeEditsWithBase moves the removal of a file's edits (like lines) from later leaves into the task that adds or
// removes the whole file. Once that task has run, the edits may no longer match the file's content.
func (r *resource) removeEditsWithBase() {
	if len(r.tasks) == 1 && len(r.tasks[0].abandon) == 0 {
		return
	}
	if slices.ContainsFunc(r.tasks, func(task *leafTask) bool { return slices.ContainsFunc(task.Set, isBase) }) {
		for _, task := range r.tasks {
			if !hasBase(task.abandon) {
				moveEntries(&task.Drop, task.abandon) // remove edits despite "leave": they would count as drift
			}
		}
	}
	var into *leafTask
	for _, task := range r.tasks {
		if into == nil {
			if task.changesBase(r.record) {
				into = task
			}
			continue
		}
		moveEntries(&into.Drop, task.Drop)
		for key := range task.Moves {
			putLazy(&into.Moves, key, true)
		}
		moveEntries(&into.abandon, task.abandon)
		if len(into.Set) == 0 {
			into.position = min(into.position, task.position)
		}
	}
	if into != nil {
		r.tasks = slices.DeleteFunc(r.tasks, func(task *leafTask) bool {
			return task.leafIndex > into.leafIndex && len(task.Set)+len(task.shares) == 0
		})
	}
	if into != nil && (!hasBase(into.abandon) || slices.ContainsFunc(into.Set, isBase)) {
		// The file is removed or replaced, so remove even the edits with on_undeclare = "leave".
		moveEntries(&into.Drop, into.abandon)
	}
}

func isBase(g *scrolls.Glyph) bool { return port.FormOf(g).IsBase() }

// isMetadataOnly reports whether g sets only a file's mode or owner. A record lists such glyphs before content edits.
func isMetadataOnly(sort string, g *scrolls.Glyph) bool {
	return sort == port.PathSort && !isBase(g) && port.FormOf(g).Edit == nil
}

func hasBase(glyphs map[scrolls.Key]*scrolls.Glyph) bool {
	for _, g := range glyphs {
		if isBase(g) {
			return true
		}
	}
	return false
}

// changesBase reports whether the task adds or removes the base layer: the whole file, directory or link.
func (task *leafTask) changesBase(record *state.Record) bool {
	return hasBase(task.Drop) || hasBase(task.abandon) || slices.ContainsFunc(task.Set, func(g *scrolls.Glyph) bool {
		if record == nil {
			return isBase(g)
		}
		if port.KindOf(g.Kind).Edit != nil { // fast path: an edit is never a base, and a file may have thousands
			return false
		}
		at := slices.IndexFunc(record.Layers, func(l state.Layer) bool { return l.Key == g.Key })
		return isBase(g) != (at >= 0 && isBase(record.Layers[at].Glyph))
	})
}

// layerOrder returns the order of a resource's layers (its glyphs, from all lineages) after the run. It returns nil if
// there is a single task, and no other layers to order its glyphs against.
//
// Lineages keep the order in which they were first applied. This lineage's layers follow source order, even if they are
// excluded from the run. A layer that is no longer declared stays after its old predecessor.
func (pl *planner) layerOrder(r *resource) []scrolls.Key {
	if len(r.tasks) == 1 && (r.record == nil || (len(r.record.Layers) == 1 && r.tasks[0].setsOnly(r.record.Layers[0].Key))) {
		return nil
	}
	var own []scrolls.Key
	for _, task := range r.tasks {
		for _, g := range task.Set {
			if s := pl.shareOf(g.Key, g.Leaf); s == nil || s == s.parent.firstDeclaration() {
				own = append(own, g.Key)
			}
		}
	}
	if r.record == nil {
		slices.SortFunc(own, pl.compareSourceOrder)
		return own
	}
	for _, layer := range r.record.Layers {
		if _, declared := pl.sourcePositions[layer.Key]; declared && layer.Lineage == pl.Lineage && !pl.isDeclarationSelected(layer.Key) {
			own = append(own, layer.Key)
		}
	}
	slices.SortFunc(own, pl.compareSourceOrder)
	var before, after []scrolls.Key // layers of other lineages
	var was []scrolls.Key
	seenOwn := false
	for _, layer := range r.record.Layers {
		switch {
		case layer.Lineage == pl.Lineage:
			was, seenOwn = append(was, layer.Key), seenOwn || !isMetadataOnly(r.sort, layer.Glyph)
		case !seenOwn:
			before = append(before, layer.Key)
		default:
			after = append(after, layer.Key)
		}
	}
	return slices.Concat(before, state.MergeOrder(own, was), after)
}

// isDeclarationSelected reports whether the run includes at least one declaration of a declared key.
func (pl *planner) isDeclarationSelected(key scrolls.Key) bool {
	if k := pl.plan.sharedKeys[key]; k != nil {
		return k.firstDeclaration() != nil
	}
	return pl.selection.Has(key)
}

// setsOnly reports whether task.Set is empty or contains only key.
func (task *leafTask) setsOnly(key scrolls.Key) bool {
	return len(task.Set) == 0 || (len(task.Set) == 1 && task.Set[0].Key == key)
}

func (pl *planner) compareSourceOrder(a, b scrolls.Key) int {
	return pl.sourcePositions[a] - pl.sourcePositions[b]
}
