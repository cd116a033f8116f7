package plan

import (
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// A Check is a health check that a leaf declares. It runs after the leaf's changes.
type Check struct {
	Leaf    string
	Glyph   *scrolls.Glyph
	Skipped bool // the check cannot run on this host
	Left    bool // the check does not run now, because it waits for the boot, or its leaf is fully or partly excluded
}

// checkPrefix distinguishes the names of checks from those of triggers.
const checkPrefix = "check "

// Name identifies the check within its leaf, in the journal and in JSON.
func (c Check) Name() string { return checkPrefix + string(c.Glyph.Key) }

// ChecksOf lists the declared checks of a leaf.
func (p *Plan) ChecksOf(leaf string) []Check {
	return slices.DeleteFunc(slices.Clone(p.AllChecks), func(c Check) bool { return c.Leaf != leaf })
}

func (pl *planner) listChecks() {
	for _, leaf := range pl.Scroll.Leaves {
		for _, g := range leaf.Checks {
			isLeft := !pl.plan.Whole(leaf.Path) || pl.waiting.HoldsCheck(leaf.Path, g)
			pl.plan.AllChecks = append(pl.plan.AllChecks, Check{leaf.Path, g, !checks.CanRun(pl.World.Host, g), isLeft})
		}
	}
}

func (pl *planner) scheduleChecks() {
	for _, c := range pl.plan.AllChecks {
		if !c.Left && pl.mustRunCheck(c) {
			pl.plan.Checks = append(pl.plan.Checks, c)
		}
	}
}

// mustRunCheck reports whether c is pending from an earlier run, or this run changes c's leaf or serves a trigger in it.
// For a check with monitor = true, it reports just whether c is pending: monitors normally run with the host's health
// checks before and after the run, which a plan does not list.
func (pl *planner) mustRunCheck(c Check) bool {
	if checks.IsMonitor(c.Glyph) {
		return pl.plan.isCarriedOver(c.Leaf, c.Name())
	}
	isOfLeaf := func(id due.ID) bool { return id.Leaf == c.Leaf }
	servesLeaf := func(d Due) bool { return d.Leaf == c.Leaf || (!c.Left && slices.ContainsFunc(d.Serves, isOfLeaf)) }
	if pl.plan.isCarriedOver(c.Leaf, c.Name()) || slices.ContainsFunc(pl.plan.Due, servesLeaf) {
		return true
	}
	return slices.ContainsFunc(pl.plan.Leaves, func(leaf *Leaf) bool {
		return leaf.Path == c.Leaf && slices.ContainsFunc(leaf.Turns, func(t *port.Turn) bool {
			return t.Step != nil && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return part.Changed })
		})
	})
}

// resolvePendingCheck maps a pending check in the journal to checks of the current scroll, so that renaming a leaf or
// editing a check does not hide a failure. It returns the first of these that exists:
//   - the check with the same name in the same leaf;
//   - the checks with the same name in a successor, which is a leaf that took over glyphs from the old leaf;
//   - all checks that have the same name, or are in the old leaf or a successor.
func (pl *planner) resolvePendingCheck(d state.Due) []Check {
	leaves := []string{d.Leaf}
	for _, leaf := range pl.Scroll.Leaves {
		held := func(g *scrolls.Glyph) bool {
			was, ok := pl.applied[g.Key]
			return ok && slices.Contains(was.Leaves(), d.Leaf)
		}
		if slices.ContainsFunc(leaf.Glyphs, held) {
			leaves = append(leaves, leaf.Path)
		}
	}
	var same, others []Check
	for _, c := range pl.plan.AllChecks {
		succeeds, named := slices.Contains(leaves, c.Leaf), c.Name() == d.Name
		switch {
		case named && c.Leaf == d.Leaf:
			return []Check{c}
		case named && succeeds:
			same = append(same, c)
		case named || succeeds:
			others = append(others, c)
		}
	}
	if len(same) > 0 {
		return same
	}
	return others
}
