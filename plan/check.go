package plan

import (
	"slices"

	"golem/reconcilers/checks"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Check is a check that a leaf declares. It is made at the end of the leaf's turn.
type Check struct {
	Leaf    string
	Glyph   *scrolls.Glyph
	Skipped bool // it cannot be made here
	Left    bool // it stays due, because some or all of its leaf is left out of the run
}

// checkPrefix is what no trigger's name begins with.
const checkPrefix = "check "

// Name is how the journal and JSON call a check in its leaf.
func (c Check) Name() string { return checkPrefix + string(c.Glyph.Key) }

// ChecksOf lists the declared checks of a leaf.
func (p *Plan) ChecksOf(leaf string) []Check {
	return slices.DeleteFunc(slices.Clone(p.AllChecks), func(c Check) bool { return c.Leaf != leaf })
}

// listChecks notes the scroll's checks.
func (m *maker) listChecks() {
	for _, leaf := range m.Scroll.Leaves {
		for _, g := range leaf.Checks {
			m.plan.AllChecks = append(m.plan.AllChecks, Check{leaf.Path, g, !checks.CanRun(m.World.Host, g), !m.plan.Whole(leaf.Path)})
		}
	}
}

// checks works out which checks the run makes.
func (m *maker) checks() {
	for _, c := range m.plan.AllChecks {
		if !c.Left && m.checkIsDue(c) {
			m.plan.Checks = append(m.plan.Checks, c)
		}
	}
}

// checkIsDue says whether an earlier run left the check due, or this one changes its leaf or fires a trigger of it.
// A monitor belongs to the look at the host before and after a run, which a plan does not list.
func (m *maker) checkIsDue(c Check) bool {
	if checks.IsMonitor(c.Glyph) {
		return m.plan.isLeft(c.Leaf, c.Name())
	}
	if m.plan.isLeft(c.Leaf, c.Name()) || slices.ContainsFunc(m.plan.Due, func(d Due) bool { return d.Leaf == c.Leaf }) {
		return true
	}
	return slices.ContainsFunc(m.plan.Leaves, func(leaf *Leaf) bool {
		return leaf.Path == c.Leaf && slices.ContainsFunc(leaf.Turns, func(t *port.Turn) bool {
			return t.Step != nil && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return part.Changed })
		})
	})
}

// heirs are the checks that stand for one that is due: itself, if its leaf still has it. A failure that
// was kept does not go away when the leaf gets another name or the check other words. Then it is the same
// check of the leaves that hold what that leaf held, or else all of theirs.
func (m *maker) heirs(d state.Due) []Check {
	leaves := []string{d.Leaf}
	for _, leaf := range m.Scroll.Leaves {
		held := func(g *scrolls.Glyph) bool {
			was, ok := m.own[g.Key]
			return ok && slices.Contains(was.Leaves(), d.Leaf)
		}
		if slices.ContainsFunc(leaf.Glyphs, held) {
			leaves = append(leaves, leaf.Path)
		}
	}
	var same, others []Check
	for _, c := range m.plan.AllChecks {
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
