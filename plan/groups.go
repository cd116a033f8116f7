package plan

import (
	"path"
	"slices"

	"golem/reconcilers/port"
)

// Consecutive leaves that only write files for one unit share a reload or restart (docs/design/triggers.md). The first of them would
// fire the trigger by itself. A leaf between them that changes nothing belongs to the group, too.

// A leafGroup holds the leaves that share the action Plan.Due[at].
type leafGroup struct {
	at     int
	unit   string
	leaves []string
	// changed and used hold resources by port.ResourceName. A path uses the directories above it.
	changed, used map[string]bool
}

// beginGroup lets later leaves join a leaf, if its only trigger acts on a running unit. Plan.Due[at:] are the leaf's triggers.
func (pl *planner) beginGroup(leaf *Leaf, requested []Trigger, at int) {
	pl.group = nil
	movesData := pl.Back != nil && pl.Back.Move != nil
	if len(pl.plan.Due) != at+1 || movesData {
		return
	}
	d := &pl.plan.Due[at]
	g := &leafGroup{at: at, unit: d.unit(), changed: map[string]bool{}, used: map[string]bool{}}
	turns := pl.turnsOf(leaf)
	actsOnUnit := g.unit != "" && d.Effect != nil && !d.Removed
	if actsOnUnit && g.mayWrite(leaf, turns, requested) {
		g.add(leaf, turns)
		pl.group = g
	}
}

// joinGroup adds a leaf to the group before it if it can, and lets the group's action serve the triggers that it requests.
func (pl *planner) joinGroup(leaf *Leaf, requested []Trigger) bool {
	g := pl.group
	if g == nil {
		return false
	}
	turns, own := pl.turnsOf(leaf), pl.plan.Waiting(pl.queue, leaf.Path, false)
	if !g.actsOnUnit(own) || g.overlaps(turns) {
		return false
	}
	if !slices.ContainsFunc(turns, changesHost) {
		g.add(leaf, turns)
		return true
	}
	at := slices.IndexFunc(requested, func(t Trigger) bool { return !t.Left })
	if at < 0 || !g.mayWrite(leaf, turns, requested) || pl.needsAny(leaf, g.leaves) {
		return false
	}
	g.add(leaf, turns)
	d := &pl.plan.Due[g.at]
	d.SharedBy = slices.Clone(g.leaves)
	if pl.foretell(d, requested[at]) {
		pl.serve(d, requested[at])
	}
	return true
}

func changesHost(t *port.Turn) bool { return t.Step != nil && (t.Acts || t.Deferred != nil) }

// turnsOf returns the turns of all parts of a leaf, given its last part.
func (pl *planner) turnsOf(leaf *Leaf) (turns []*port.Turn) {
	for _, part := range pl.plan.Leaves {
		if part.Path == leaf.Path {
			turns = append(turns, part.Turns...)
		}
	}
	return turns
}

// needsAny reports whether a leaf needs one of the others, directly or not.
func (pl *planner) needsAny(leaf *Leaf, others []string) bool {
	isNeeded := map[string]bool{leaf.Path: true}
	for _, l := range slices.Backward(pl.plan.Leaves) { // a leaf follows the leaves that it needs
		for _, need := range l.Needs {
			isNeeded[need] = isNeeded[need] || isNeeded[l.Path]
		}
	}
	return slices.ContainsFunc(others, func(other string) bool { return isNeeded[other] })
}

func (g *leafGroup) actsOnUnit(triggers []Trigger) bool {
	return !slices.ContainsFunc(triggers, func(t Trigger) bool { return t.Removed || t.unit() != g.unit })
}

// mayWrite reports whether a leaf can be undone, only writes files, and requests no trigger of another unit.
func (g *leafGroup) mayWrite(leaf *Leaf, turns []*port.Turn, requested []Trigger) bool {
	doesMore := func(t *port.Turn) bool { return changesHost(t) && t.Sort != port.PathSort }
	return leaf.Policy.OnExhaust != "keep" && !slices.ContainsFunc(turns, doesMore) && g.actsOnUnit(requested)
}

// overlaps reports whether turns change a resource of the group, or use a path that the group changes.
func (g *leafGroup) overlaps(turns []*port.Turn) bool {
	return slices.ContainsFunc(turns, func(t *port.Turn) bool {
		own, above := resourcesOf(t)
		isChanged := func(name string) bool { return g.changed[name] }
		isUsed := func(name string) bool { return g.used[name] }
		changesUsed := t.Step != nil && slices.ContainsFunc(own, isUsed)
		return changesUsed || slices.ContainsFunc(own, isChanged) || slices.ContainsFunc(above, isChanged)
	})
}

func (g *leafGroup) add(leaf *Leaf, turns []*port.Turn) {
	g.leaves = append(g.leaves, leaf.Path)
	for _, t := range turns {
		own, above := resourcesOf(t)
		for _, name := range own {
			g.changed[name] = g.changed[name] || changesHost(t)
		}
		for _, name := range append(own, above...) {
			g.used[name] = true
		}
	}
}

// resourcesOf returns the resources of a turn, and the directories above its paths.
func resourcesOf(t *port.Turn) (own, above []string) {
	if t.Sort != port.PathSort {
		return []string{port.ResourceName(t.Sort, t.Resource)}, nil
	}
	own = append([]string{t.Resource}, t.Touches...)
	for _, p := range own {
		for dir := path.Dir(p); dir != "/" && dir != "."; dir = path.Dir(dir) {
			above = append(above, dir)
		}
	}
	return own, above
}
