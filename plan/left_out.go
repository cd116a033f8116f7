package plan

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// LeftOut is what a run is not about, though it is declared or in force.
type LeftOut struct {
	Targets  []string  `json:"targets"`
	Excludes []string  `json:"excludes"`
	Glyphs   []LeftKey `json:"glyphs"`
	Due      []string  `json:"due"`    // triggers and checks that stay due
	Leaves   []string  `json:"leaves"` // those that are left out with all they have
}

// A LeftKey is one glyph that a run is not about.
type LeftKey struct {
	Leaf    string      `json:"leaf"`
	Key     scrolls.Key `json:"key"`
	InForce bool        `json:"in_force"` // it stays as it is; else it was never applied
}

// choose works out what the run is about, and what it leaves out.
func (m *maker) choose() error {
	picks, err := m.Choice.Pick(m.Scroll, m.Lineage, m.snap.Applied)
	if err != nil || picks == nil {
		return err
	}
	m.picks, m.ownIn = picks, map[string][]*state.Applied{}
	held := m.heldByID()
	for _, a := range held {
		m.ownIn[a.Leaf] = append(m.ownIn[a.Leaf], a)
	}
	left := &LeftOut{
		Targets: append([]string{}, m.Choice.Targets...), Excludes: append([]string{}, m.Choice.Excludes...),
		Glyphs: []LeftKey{}, Due: []string{}, Leaves: []string{},
	}
	listed := map[string]bool{} // leaves that the run touches, or that are in left.Leaves
	for _, n := range namedBy(m.Scroll, m.Lineage, m.snap.Applied) {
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
	m.plan.LeftOut = left
	return nil
}

// touches says whether the run is about something in a leaf.
func (m *maker) touches(leaf *scrolls.Leaf) bool {
	return m.picks == nil || slices.ContainsFunc(leaf.Glyphs, func(g *scrolls.Glyph) bool { return m.picks.hasIn(g.Key, g.Leaf) }) ||
		slices.ContainsFunc(m.ownIn[leaf.Path], func(a *state.Applied) bool { return m.picks[a.Key] })
}

// whole says whether a leaf is as the scroll has it once the run is done with it: the run is about it, and
// what it leaves out of it is in force as it is declared.
func (m *maker) whole(leaf *scrolls.Leaf) bool {
	if m.picks == nil || !m.touches(leaf) {
		return m.picks == nil
	}
	declared := map[scrolls.Key]bool{}
	for _, g := range leaf.Glyphs {
		id := m.plan.idOf(g.Key, g.Leaf)
		declared[id] = true
		isApplied := func(a *state.Applied) bool { return a.Key == id && reconcilers.CID(a.Glyph) == reconcilers.CID(g) }
		if !m.picks[id] && !slices.ContainsFunc(m.ownIn[leaf.Path], isApplied) {
			return false
		}
	}
	return !slices.ContainsFunc(m.ownIn[leaf.Path], func(a *state.Applied) bool { return !declared[a.Key] && !m.picks[a.Key] })
}

// Whole says whether a leaf is as the scroll has it, if the run succeeds.
func (p *Plan) Whole(leaf string) bool { return p.LeftOut == nil || p.wholes[leaf] }

// displaced refuses a glyph that would take the place of one that is left out: that one would go, and was
// not to be touched.
func (m *maker) displaced() {
	if m.picks == nil {
		return
	}
	held := map[string]scrolls.Key{} // by resource
	for _, a := range m.own {
		k := m.plan.shared[a.Key]
		stays := !m.picks.Has(a.Key) || (k != nil && !k.goes())
		if stays && reconcilers.Occupies(a.Glyph) {
			held[host.RecordKey(a.Sort, a.Resource)] = a.Key
		}
	}
	for _, g := range m.glyphs {
		was, taken := held[host.RecordKey(reconcilers.FormOf(g).Sort, m.spots[g].Resource)]
		if taken && was != g.Key && reconcilers.Occupies(g) {
			m.blame(g, scrolls.Problem{
				Summary: "Replaces what is left out",
				Detail:  fmt.Sprintf("%s replaces %s, which golem manages and this run leaves out. Include both, or neither.", g.Key, was),
			}, nil)
		}
	}
}

// besideLeft explains the error of a resource that cannot go, if something lies on it that is left out.
func (m *maker) besideLeft(r port.Request, err error) error {
	record := m.snap.Records[host.RecordKey(r.Sort, r.Resource)]
	if record == nil {
		return err
	}
	for _, layer := range record.Layers {
		if layer.Lineage == m.Lineage && !m.picks.Has(layer.Key) {
			return fmt.Errorf("remove what %s needs, which this run leaves out: %w", layer.Key, err)
		}
	}
	return err
}

// stayDue notes what is due and stays so, since the run is not about it.
func (m *maker) stayDue() {
	left := m.plan.LeftOut
	if left == nil {
		return
	}
	for _, t := range m.plan.Triggers {
		if t.Left && m.due[t.ID()] != nil {
			left.Due = append(left.Due, t.Name())
		}
	}
	for _, c := range m.plan.AllChecks {
		if c.Left && m.checkIsDue(c) {
			left.Due = append(left.Due, c.Name())
		}
	}
	for _, d := range m.plan.LeftDue { // of what the scroll does not declare any more
		declared := m.plan.heirOf(d) != nil ||
			slices.ContainsFunc(m.plan.AllChecks, func(c Check) bool { return c.Leaf == d.Leaf && c.Name() == d.Name })
		if !declared && !slices.Contains(left.Due, d.Name) {
			left.Due = append(left.Due, d.Name)
		}
	}
}

// Sentences tell what is left out; none for nothing.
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
	all := []string{fmt.Sprintf("Left out: %d %s: %s.", len(l.Glyphs), stay, strings.Join(few(names), ", "))}
	if len(l.Due) > 0 {
		all = append(all, fmt.Sprintf("Still pending, for a run that includes it: %s.", strings.Join(few(l.Due), ", ")))
	}
	return all
}

// few returns as many of some texts as a person reads, and how many more there are.
func few(texts []string) []string {
	const most = 8
	if more := len(texts) - most; more > 1 {
		return append(slices.Clone(texts[:most]), fmt.Sprintf("and %d more", more))
	}
	return texts
}

// StaysInForce counts what is in force and left out.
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
