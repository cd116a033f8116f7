package plan

import (
	"bytes"
	"encoding/json"
	"slices"

	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A nothing is a plan with nothing to do, as a run can remember it.
type nothing struct {
	Head
	Unchanged int         `json:"Unchanged"`
	Leaves    []nothingIn `json:"Leaves"`
}

// A nothingIn is a leaf of it.
type nothingIn struct {
	Path  string `json:"Path"`
	Holds int    `json:"Holds"` // glyphs
}

// Traced reports whether a host.Trace has everything that the plan read.
func (p *Plan) Traced() bool { return p.traced }

// Nothing spells a plan with nothing to do, for TellNothing. It says false if the plan cannot be told without making it anew.
func (p *Plan) Nothing() (json.RawMessage, bool) {
	if !p.traced || !p.Empty() || len(p.Updates)+len(p.Unplanned) > 0 || p.Recovers != nil || p.Pending != nil || p.Busy != nil || p.LeftOut != nil {
		return nil, false
	}
	n := nothing{Head: p.Head, Unchanged: p.unchanged}
	for _, leaf := range p.Leaves {
		n.Leaves = append(n.Leaves, nothingIn{leaf.Path, leaf.Unchanged()})
	}
	text, err := json.Marshal(n)
	if err != nil {
		return nil, false
	}
	again, err := TellNothing(text)
	if err != nil || !slices.Equal(p.told(), again.told()) {
		return nil, false
	}
	return text, true
}

// TellNothing returns the plan that Nothing spelled. It can only be shown.
func TellNothing(text json.RawMessage) (*Plan, error) {
	var n nothing
	if err := json.Unmarshal(text, &n); err != nil {
		return nil, err
	}
	p := &Plan{Head: n.Head, unchanged: n.Unchanged}
	for _, leaf := range n.Leaves {
		p.Leaves = append(p.Leaves, &Leaf{Path: leaf.Path, holds: leaf.Holds})
	}
	return p, nil
}

// told is all that a plan says, in every form.
func (p *Plan) told() []byte {
	var b bytes.Buffer
	for _, write := range []func() error{
		func() error { return p.JSON(&b) },
		func() error { return p.Markdown(&b) },
		func() error { return p.HTML(&b) },
		func() error { return p.Text(NewPrinter(&b, Style{Verbose: true})) },
	} {
		if write() != nil {
			return nil
		}
	}
	return b.Bytes()
}

// isTraced says whether the Host's trace has all that this plan was made of: every kind in it says so of itself.
func (m *maker) isTraced() bool {
	sorts := map[string]bool{port.UpgradeSort: true} // no plan of a scroll reads the upgrades
	for _, kind := range reconcilers.All {
		sorts[kind.Sort] = sorts[kind.Sort] || kind.Traced
	}
	for _, e := range m.snap.Ledger {
		if e != nil && !sorts[e.Sort] {
			return false
		}
	}
	told := func(g *scrolls.Glyph) bool {
		kind := reconcilers.KindOf(g.Kind)
		return kind != nil && kind.Traced && sorts[kind.Of(g).Sort]
	}
	for _, was := range m.plan.was {
		if !told(was.Glyph) {
			return false
		}
	}
	return !slices.ContainsFunc(m.all, func(g *scrolls.Glyph) bool { return !told(g) })
}
