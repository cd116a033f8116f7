package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// runCleanup removes the by-products that nothing needs any more, like parent directories and package dependencies. It
// looks them up again, because a failed or skipped leaf may still need some.
func (x *executor) runCleanup(ctx context.Context) error {
	if ctx.Err() != nil || x.record.Lineage == port.UpgradeLineage {
		return nil
	}
	x.keepPostponed()
	x.paths.collectManaged()
	turns := slices.DeleteFunc(slices.Clone(x.plan.Wave), func(t *port.Turn) bool {
		return t.ByProduct() || x.paths.isNeeded(port.ResourceName(t.Sort, t.Resource))
	})
	swept, err := plan.Sweep(ctx, x.world)
	if ctx.Err() != nil {
		return nil // interrupted: commit this run, and leave the cleanup to the next run
	}
	if err != nil {
		return err
	}
	for _, t := range swept {
		if t.Step == nil { // the by-product cannot be removed yet
			x.report.Remains = append(x.report.Remains, *plan.RemainingOf(t))
			continue
		}
		t.Lineage, t.Step.Lineage = x.record.Lineage, x.record.Lineage
		turns = append(turns, t)
	}
	x.report.dropEffectsExceptOf(turns)
	if len(turns) == 0 {
		return nil
	}
	plan.SortWave(turns)
	return x.runLeaf(ctx, x.postponeRemovals(&plan.Leaf{Path: plan.WaveLeaf, Policy: x.plan.PolicyAt(""), Turns: turns}), true)
}

// neededPaths tracks the paths that must survive the run, so that the cleanup keeps their parent directories.
type neededPaths struct {
	plan      *plan.Plan
	world     *port.World
	remaining []string // paths that the plan would have removed, but that are still there
	managed   []string // the managed paths, sorted; nil until every leaf has ended
}

// isNeeded reports whether anything must exist at or below path after the run. It consults the plan while leaves are
// running, and n.managed afterwards, because a failed leaf may never have created its planned paths.
func (n *neededPaths) isNeeded(path string) bool {
	if (n.managed == nil && n.plan.Needed(path)) || plan.Covers(n.managed, path) {
		return true
	}
	return slices.ContainsFunc(n.remaining, func(name string) bool { return name == path || strings.HasPrefix(name, path+"/") })
}

// collectManaged fills n.managed with the managed resources that outlast the cleanup, and the paths that they need.
func (n *neededPaths) collectManaged() {
	n.managed = make([]string, 0, len(n.world.Records))
	isRemoved := map[string]bool{}
	for _, t := range n.plan.Wave {
		isRemoved[host.RecordKey(t.Sort, t.Resource)] = true
	}
	for name, r := range n.world.Records {
		if isRemoved[name] {
			continue
		}
		if slices.ContainsFunc(r.Layers, func(l state.Layer) bool { return port.NeedsPlace(l.Glyph) }) {
			n.managed = append(n.managed, port.ResourceName(r.Sort, r.Resource))
		}
		for _, layer := range r.Layers {
			n.managed = append(n.managed, port.KeptPaths(n.world, r.Resource, layer.Glyph)...)
		}
	}
	slices.Sort(n.managed)
}

// keep records that the resources of these turns still exist, because the turns were skipped or undone.
func (n *neededPaths) keep(turns []*port.Turn) {
	for _, t := range turns {
		record := n.world.Records[host.RecordKey(t.Sort, t.Resource)]
		if record == nil {
			continue
		}
		n.remaining = append(n.remaining, port.ResourceName(t.Sort, t.Resource))
		for _, layer := range record.Layers {
			n.remaining = append(n.remaining, port.KeptPaths(n.world, record.Resource, layer.Glyph)...)
		}
	}
}

// keepPostponed cancels the removals that failed leaves had postponed to the cleanup. skipLeaf cancels most of
// them, but never sees a part of a split leaf that consists only of postponed removals.
func (x *executor) keepPostponed() {
	for _, part := range x.plan.Leaves {
		if r := x.report.leafByPath[part.Path]; r != nil && (r.Outcome == RolledBack || r.Outcome == Kept) {
			x.paths.keep(slices.DeleteFunc(slices.Clone(part.Turns), func(t *port.Turn) bool { return !t.Postpone }))
		}
	}
}

// postponeRemovals returns the leaf without the removals that must wait: a command glyph's undo failed or was skipped,
// and may still need those resources. A later run removes them, once that undo has succeeded.
func (x *executor) postponeRemovals(leaf *plan.Leaf) *plan.Leaf {
	command := x.lastCommandNotUndone()
	if command == "" {
		return leaf
	}
	own := *leaf
	own.Turns = nil
	var postponed []*port.Turn
	var keys []scrolls.Key
	for _, t := range leaf.Turns {
		if !t.Removes() || !t.Acts || !x.plan.StoodBefore(t, command) {
			own.Turns = append(own.Turns, t)
			continue
		}
		postponed = append(postponed, t)
		keys = slices.AppendSeq(keys, maps.Keys(t.Drop))
	}
	if len(postponed) == 0 {
		return leaf
	}
	for _, t := range own.Turns {
		t.BatchPlan = nil // computed for the larger batch, so no longer valid
	}
	x.paths.keep(postponed)
	x.report.leaf(leaf.Path).postponedRemovals += len(keys)
	x.events.leafFailed(x.report, leaf.Path, postponedRemovalError(keys, command))
	return &own
}

// lastCommandNotUndone returns the last command glyph, in scroll order, whose undo failed or was skipped, or "".
func (x *executor) lastCommandNotUndone() (last scrolls.Key) {
	consider := func(key scrolls.Key, g *scrolls.Glyph, sort, resource string) {
		record := x.world.Records[host.RecordKey(sort, resource)]
		inForce := record != nil && slices.ContainsFunc(record.Layers, func(l state.Layer) bool { return l.Key == key })
		if inForce && port.UndoNeeds(g) && x.plan.Behind(key, last) {
			last = key
		}
	}
	if x.commandUndoLeaves == nil {
		x.commandUndoLeaves = slices.DeleteFunc(append([]*plan.Leaf{}, x.plan.Leaves...), func(l *plan.Leaf) bool { return !slices.ContainsFunc(l.Turns, undoNeedsEarlierGlyphs) })
	}
	for _, leaf := range x.commandUndoLeaves {
		if r := x.report.leaf(leaf.Path); !r.hasEnded || r.Outcome == Settled {
			continue
		}
		for _, t := range leaf.Turns {
			if (t.Removes() || t.Retires) && t.Acts {
				for key, g := range t.Drop {
					consider(key, g, t.Sort, t.Resource)
				}
			}
		}
	}
	if len(x.excluded) > 0 {
		for _, a := range x.plan.Undeclared() {
			if x.excluded[a.Leaf] != nil {
				consider(a.Key, a.Glyph, a.Sort, a.Resource)
			}
		}
	}
	return last
}

// undoNeedsEarlierGlyphs reports whether a turn removes a glyph whose undo may depend on the glyphs declared before it.
func undoNeedsEarlierGlyphs(t *port.Turn) bool {
	for _, g := range t.Drop {
		if port.UndoNeeds(g) {
			return true
		}
	}
	return false
}

// postponedRemovalError explains why some glyphs cannot be removed yet.
func postponedRemovalError(keys []scrolls.Key, command scrolls.Key) error {
	names := string(slices.Min(keys))
	if more := len(keys) - 1; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Errorf("%s cannot be removed yet: %s must be undone first, and may need it", names, command)
}
