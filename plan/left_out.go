package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// LeftOut describes the declared or managed glyphs that are excluded from a run.
type LeftOut struct {
	Targets  []string  `json:"targets"`
	Excludes []string  `json:"excludes"`
	Glyphs   []LeftKey `json:"glyphs"`
	Due      []string  `json:"due"`    // triggers and checks that stay pending
	Leaves   []string  `json:"leaves"` // leaves that are excluded entirely
}

// A LeftKey is one glyph that is excluded from a run.
type LeftKey struct {
	Leaf    string      `json:"leaf"`
	Key     scrolls.Key `json:"key"`
	InForce bool        `json:"in_force"` // the glyph is managed, and stays as it is
}

// applyChoice resolves --target and --exclude, leaves out the glyphs that wait for the boot, and fills in Plan.LeftOut.
func (pl *planner) applyChoice() (err error) {
	if pl.selection, err = pl.Choice.Pick(pl.Scroll, pl.Lineage, pl.snap.Applied); err != nil {
		return err
	}
	pl.leaveOutWaiting()
	picks, choice := pl.selection, cmp.Or(pl.Choice, &Choice{})
	if picks == nil {
		return nil
	}
	pl.appliedByLeaf = map[string][]*state.Applied{}
	held := pl.appliedByID()
	for _, a := range held {
		pl.appliedByLeaf[a.Leaf] = append(pl.appliedByLeaf[a.Leaf], a)
	}
	left := &LeftOut{
		Targets: append([]string{}, choice.Targets...), Excludes: append([]string{}, choice.Excludes...),
		Glyphs: []LeftKey{}, Due: []string{}, Leaves: []string{},
	}
	listed := map[string]bool{} // leaves that the run touches, or that are in left.Leaves
	for _, n := range listCandidates(pl.Scroll, pl.Lineage, pl.snap.Applied) {
		if picks[n.id] {
			listed[n.leaf] = true
			continue
		}
		_, inForce := held[n.id]
		left.Glyphs = append(left.Glyphs, LeftKey{n.leaf, n.key, inForce})
	}
	for _, k := range left.Glyphs {
		if !listed[k.Leaf] {
			listed[k.Leaf] = true
			left.Leaves = append(left.Leaves, k.Leaf)
		}
	}
	pl.plan.LeftOut = left
	return nil
}

// isLeafSelected reports whether the run includes the whole scroll, or any declared or applied glyph of the leaf.
func (pl *planner) isLeafSelected(leaf *scrolls.Leaf) bool {
	return pl.selection == nil || slices.ContainsFunc(leaf.Glyphs, func(g *scrolls.Glyph) bool { return pl.selection.hasIn(g.Key, g.Leaf) }) ||
		slices.ContainsFunc(pl.appliedByLeaf[leaf.Path], func(a *state.Applied) bool { return pl.selection[a.Key] })
}

// isCompleteAfterRun reports whether the leaf will fully match the scroll: it is selected, and its excluded glyphs are
// already applied as declared.
func (pl *planner) isCompleteAfterRun(leaf *scrolls.Leaf) bool {
	if pl.selection == nil || !pl.isLeafSelected(leaf) {
		return pl.selection == nil
	}
	declared := map[scrolls.Key]bool{}
	for _, g := range leaf.Glyphs {
		id := pl.plan.declarationID(g.Key, g.Leaf)
		declared[id] = true
		isApplied := func(a *state.Applied) bool { return a.Key == id && port.CID(a.Glyph) == port.CID(g) }
		if !pl.selection[id] && !slices.ContainsFunc(pl.appliedByLeaf[leaf.Path], isApplied) {
			return false
		}
	}
	return !slices.ContainsFunc(pl.appliedByLeaf[leaf.Path], func(a *state.Applied) bool { return !declared[a.Key] && !pl.selection[a.Key] })
}

// Whole reports whether a leaf will fully match the scroll if the run succeeds.
func (p *Plan) Whole(leaf string) bool { return p.LeftOut == nil || p.completeLeaves[leaf] }

// rejectReplacingExcluded records an error for each selected glyph that would take over an excluded glyph's resource.
func (pl *planner) rejectReplacingExcluded() {
	if pl.selection == nil {
		return
	}
	held := map[string]scrolls.Key{} // the glyph that keeps occupying each resource, by host.RecordKey
	for _, a := range pl.applied {
		k := pl.plan.sharedKeys[a.Key]
		stays := !pl.selection.Has(a.Key) || (k != nil && !k.isRemoved())
		if stays && port.Occupies(a.Glyph) {
			held[host.RecordKey(a.Sort, a.Resource)] = a.Key
		}
	}
	for _, g := range pl.selectedGlyphs {
		was, taken := held[host.RecordKey(port.FormOf(g).Sort, pl.locations[g].Resource)]
		if taken && was != g.Key && port.Occupies(g) {
			pl.addDiagnostic(g, scrolls.Problem{
				Summary: "Glyph replaces an excluded glyph",
				Detail:  fmt.Sprintf("%s replaces %s, which golem manages and this run leaves out. Include both, or neither.", g.Key, was),
			}, nil)
		}
	}
}

// mentionExcludedLayer wraps the error of a removal with the key of an excluded glyph on the same resource, if any.
func (pl *planner) mentionExcludedLayer(r port.Request, err error) error {
	record := pl.snap.Records[host.RecordKey(r.Sort, r.Resource)]
	if record == nil {
		return err
	}
	for _, layer := range record.Layers {
		if layer.Lineage == pl.Lineage && !pl.selection.Has(layer.Key) {
			return fmt.Errorf("remove what %s needs, which this run leaves out: %w", layer.Key, err)
		}
	}
	return err
}

// listStillPending fills in LeftOut.Due: the triggers and checks that stay pending because the run excludes them.
func (pl *planner) listStillPending() {
	left := pl.plan.LeftOut
	if left == nil {
		return
	}
	for _, t := range pl.plan.Triggers {
		if t.Left && pl.queue.Waits(t.dueID()) {
			left.Due = append(left.Due, t.Name())
		}
	}
	for _, c := range pl.plan.AllChecks {
		if c.Left && pl.mustRunCheck(c) {
			left.Due = append(left.Due, c.Name())
		}
	}
	for _, d := range pl.plan.LeftDue { // add the pending triggers and checks that are no longer declared
		declared := pl.plan.resolvePendingTrigger(d) != nil ||
			slices.ContainsFunc(pl.plan.AllChecks, func(c Check) bool { return c.Leaf == d.Leaf && c.Name() == d.Name })
		if !declared && !slices.Contains(left.Due, d.Name) {
			left.Due = append(left.Due, d.Name)
		}
	}
}

// Sentences describes the excluded glyphs for the user. It returns nil if there are none.
func (l *LeftOut) Sentences() []string {
	if l == nil || len(l.Glyphs) == 0 {
		return nil
	}
	names, whole := slices.Clone(l.Leaves), make(map[string]bool, len(l.Leaves))
	for _, leaf := range l.Leaves {
		whole[leaf] = true
	}
	for _, k := range l.Glyphs {
		if !whole[k.Leaf] {
			names = append(names, string(k.Key))
		}
	}
	stay := "glyphs stay as they are"
	if len(l.Glyphs) == 1 {
		stay = "glyph stays as it is"
	}
	all := []string{fmt.Sprintf("Left out: %d %s: %s.", len(l.Glyphs), stay, strings.Join(truncateList(names), ", "))}
	if len(l.Due) > 0 {
		all = append(all, fmt.Sprintf("Still pending, for a run that includes it: %s.", strings.Join(truncateList(l.Due), ", ")))
	}
	return all
}

// truncateList shortens a long list to its first items and "and N more".
func truncateList(texts []string) []string {
	const most = 8
	if more := len(texts) - most; more > 1 {
		return append(slices.Clone(texts[:most]), fmt.Sprintf("and %d more", more))
	}
	return texts
}

// StaysInForce returns the number of excluded glyphs that are managed.
func (l *LeftOut) StaysInForce() int {
	n := 0
	if l != nil {
		for _, k := range l.Glyphs {
			if k.InForce {
				n++
			}
		}
	}
	return n
}
