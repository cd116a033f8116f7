package apply

import (
	"context"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// runLastWave removes the directories that golem made and that nothing needs any more, deepest first. What a
// leaf that failed or was not reached may need stays, so by-products are looked up again.
func (x *executor) runLastWave(ctx context.Context) error {
	if ctx.Err() != nil || x.record.Lineage == port.UpgradeLineage {
		return nil
	}
	x.keepPostponed()
	x.paths.listInForce()
	turns := slices.DeleteFunc(slices.Clone(x.plan.Wave), func(t *port.Turn) bool {
		return t.ByProduct() || x.paths.needed(port.ResourceName(t.Sort, t.Resource))
	})
	swept, err := reconcilers.Sweep(ctx, x.w)
	if ctx.Err() != nil {
		return nil // the next run does the rest of the wave; this one is committed
	}
	if err != nil {
		return err
	}
	for _, t := range swept {
		if t.Step == nil { // it stays for a later run
			x.report.Remains = append(x.report.Remains, *plan.RemainingOf(t))
			continue
		}
		t.Lineage, t.Step.Lineage = x.record.Lineage, x.record.Lineage
		turns = append(turns, t)
	}
	if len(turns) == 0 {
		return nil
	}
	reconcilers.SortWave(turns)
	return x.runLeaf(ctx, x.holdBack(&plan.Leaf{Path: plan.WaveLeaf, Policy: x.plan.PolicyAt(""), Turns: turns}), true)
}

// neededPaths tracks the paths that must survive the run, so that the cleanup keeps their parent directories.
type neededPaths struct {
	plan      *plan.Plan
	w         *port.World
	remaining []string // paths that the plan would have removed, but that are still there
	inForce   []string // the managed paths, sorted; nil until every leaf has ended
}

// needed says whether something is at or beneath a path when the run is over: what the plan declares, and
// what a failed leaf left. Once every leaf has ended, what is in force counts and not the plan: a failed leaf
// does not need what it did not come to.
func (n *neededPaths) needed(path string) bool {
	if n.inForce == nil && n.plan.Needed(path) || plan.Covers(n.inForce, path) {
		return true
	}
	return slices.ContainsFunc(n.remaining, func(name string) bool { return name == path || strings.HasPrefix(name, path+"/") })
}

// listInForce lists what is in force, and the paths that it keeps, without what the last wave removes.
func (n *neededPaths) listInForce() {
	n.inForce = make([]string, 0, len(n.w.Records))
	goes := map[string]bool{}
	for _, t := range n.plan.Wave {
		goes[host.RecordKey(t.Sort, t.Resource)] = true
	}
	for name, r := range n.w.Records {
		if goes[name] {
			continue
		}
		if slices.ContainsFunc(r.Layers, func(l state.Layer) bool { return reconcilers.NeedsPlace(l.Glyph) }) {
			n.inForce = append(n.inForce, port.ResourceName(r.Sort, r.Resource))
		}
		for _, layer := range r.Layers {
			n.inForce = append(n.inForce, reconcilers.Keeps(n.w, r.Resource, layer.Glyph)...)
		}
	}
	slices.Sort(n.inForce)
}

// keepPaths remembers that what these turns would have removed is still there.
func (n *neededPaths) keepPaths(turns []*port.Turn) {
	for _, t := range turns {
		record := n.w.Records[host.RecordKey(t.Sort, t.Resource)]
		if record == nil {
			continue
		}
		n.remaining = append(n.remaining, port.ResourceName(t.Sort, t.Resource))
		for _, layer := range record.Layers {
			n.remaining = append(n.remaining, reconcilers.Keeps(n.w, record.Resource, layer.Glyph)...)
		}
	}
}

// keepPostponed keeps what a leaf that failed had left to the last wave. A part of a leaf that has nothing else is never run.
func (x *executor) keepPostponed() {
	for _, part := range x.plan.Leaves {
		if r := x.report.at[part.Path]; r != nil && (r.Outcome == RolledBack || r.Outcome == Kept) {
			x.paths.keepPaths(slices.DeleteFunc(slices.Clone(part.Turns), func(t *port.Turn) bool { return !t.Postpone }))
		}
	}
}
