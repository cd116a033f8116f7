package plan

import (
	"cmp"
	"slices"
	"strings"

	"golem/plan/firstboot"
	"golem/plan/layout"
	"golem/scrolls"
)

// A glyph that waits for the boot is left out of the run, like an excluded one. Triggers and checks that wait become pending in
// the journal, and stay so. The first plan on the booted host then finds all of that as ordinary work (docs/design/images.md).

// leaveOutWaiting removes the glyphs that wait from the selection.
func (pl *planner) leaveOutWaiting() {
	pl.chosen, pl.waiting = pl.selection, firstboot.Of(pl.World.Host, pl.Scroll)
	if pl.waiting == nil {
		return
	}
	all := listCandidates(pl.Scroll, pl.Lineage, pl.snap.Applied)
	if slices.ContainsFunc(all, func(n candidate) bool { return pl.waiting.Holds(n.glyph) }) {
		pl.selection = newSelector(cmp.Or(pl.Choice, &Choice{}), all, pl.waiting).pick(pl.Scroll, all)
	}
}

// excludedByUser returns LeftOut without the work that waits for the boot, which has a list of its own.
func (p *Plan) excludedByUser() *LeftOut {
	if len(p.WaitsForBoot) == 0 || p.LeftOut == nil {
		return p.LeftOut
	}
	if len(p.LeftOut.Targets)+len(p.LeftOut.Excludes) == 0 {
		return nil
	}
	left := *p.LeftOut
	left.Glyphs = slices.DeleteFunc(slices.Clone(left.Glyphs), func(k LeftKey) bool {
		return slices.ContainsFunc(p.WaitsForBoot, func(i firstboot.Item) bool { return i.Leaf == k.Leaf && i.Key == string(k.Key) })
	})
	return &left
}

// holdTriggers keeps the triggers that need a booted host from firing. Those of removed glyphs go: no unit has read the old files.
func (pl *planner) holdTriggers() {
	needsBoot := func(t Trigger) bool { return firstboot.HoldsTriggers(pl.World.Host, t.Glyph) }
	pl.omittedTriggers = slices.DeleteFunc(pl.omittedTriggers, needsBoot)
	pl.plan.Triggers = slices.DeleteFunc(pl.plan.Triggers, func(t Trigger) bool { return t.Removed && needsBoot(t) })
	for i, t := range pl.plan.Triggers {
		pl.plan.Triggers[i].Left = t.Left || needsBoot(t)
	}
}

// listWaiting fills in Plan.WaitsForBoot, with the work that --target and --exclude select.
func (pl *planner) listWaiting() {
	if pl.waiting == nil {
		return
	}
	isListed, hasWork := map[scrolls.Key]bool{}, map[string]bool{}
	add := func(leaf string, key scrolls.Key, action string, declared *scrolls.Glyph) {
		pl.plan.WaitsForBoot = append(pl.plan.WaitsForBoot, firstboot.Item{Leaf: leaf, Key: string(key), Action: action, Glyph: declared})
		isListed[key], hasWork[leaf] = true, true
	}
	declared := make(map[*scrolls.Glyph]bool, len(pl.allGlyphs))
	for _, g := range pl.allGlyphs {
		declared[g] = true
	}
	for _, n := range listCandidates(pl.Scroll, pl.Lineage, pl.snap.Applied) {
		isDeclared := declared[n.glyph]
		switch {
		case !pl.chosen.Has(n.id):
		case !pl.selection.Has(n.id) && isDeclared:
			add(n.leaf, n.key, "apply", n.glyph)
		case !pl.selection.Has(n.id):
			add(n.leaf, n.key, "remove", nil)
		case isDeclared && pl.waiting.HoldsStart(n.glyph):
			add(n.leaf, n.key, "start", n.glyph)
		}
	}
	for _, t := range pl.plan.Triggers {
		if pl.queue.Waits(t.dueID()) && pl.chosen.Has(t.Glyph.Key) && !isListed[t.Glyph.Key] {
			add(t.Leaf, t.Glyph.Key, t.Action, nil)
		}
	}
	for _, c := range pl.plan.AllChecks {
		if pl.waiting.HoldsCheck(c.Leaf, c.Glyph) && (hasWork[c.Leaf] || pl.mustRunCheck(c)) {
			add(c.Leaf, c.Glyph.Key, "check", nil)
		}
	}
}

// writeWaiting writes a row for each leaf with work that waits for the boot.
func (out *Printer) writeWaiting(b *strings.Builder, items []firstboot.Item) {
	layout.Section(b, out.Bold(firstboot.Heading), firstboot.Rows(items, out.style.Verbose, out.row))
}
