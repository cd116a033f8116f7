package plan

import (
	"bytes"
	"encoding/json"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// A cachedPlan is the stored form of a plan without changes.
type cachedPlan struct {
	Head
	Unchanged int          `json:"Unchanged"`
	Leaves    []cachedLeaf `json:"Leaves"`
}

type cachedLeaf struct {
	Path      string `json:"Path"`
	Unchanged int    `json:"Holds"` // number of unchanged glyphs
}

// Traced reports whether host.Trace recorded everything that the plan read from the host.
func (p *Plan) Traced() bool { return p.isFullyTraced }

// HasBreaks reports whether the journal remembers a check that a run has broken. Even an empty plan then has to ask that check.
func (p *Plan) HasBreaks() bool { return p.hasBreaks }

// Nothing encodes a plan that has nothing to do, so that it can be cached; TellNothing decodes it. It returns false if
// the plan cannot be cached, for example because the decoded plan would print differently.
func (p *Plan) Nothing() (json.RawMessage, bool) {
	hasWork := !p.Empty() || len(p.Updates)+len(p.Unplanned) > 0
	hasUnfinishedRun := p.Recovers != nil || p.Pending != nil || p.Busy != nil
	isPart := p.LeftOut != nil || p.NotBooted || len(p.WaitsForBoot) > 0
	isSettled := !hasWork && !hasUnfinishedRun && !p.hasBreaks
	if !p.isFullyTraced || !isSettled || isPart {
		return nil, false
	}
	n := cachedPlan{Head: p.Head, Unchanged: p.unchangedCount}
	for _, leaf := range p.Leaves {
		n.Leaves = append(n.Leaves, cachedLeaf{leaf.Path, leaf.Unchanged()})
	}
	text, err := json.Marshal(n)
	if err != nil {
		return nil, false
	}
	again, err := TellNothing(text)
	if err != nil || !slices.Equal(p.renderAllFormats(), again.renderAllFormats()) {
		return nil, false
	}
	return text, true
}

// TellNothing decodes a cached plan, as encoded by [Plan.Nothing]. The result can be printed, but not applied.
func TellNothing(text json.RawMessage) (*Plan, error) {
	var n cachedPlan
	if err := json.Unmarshal(text, &n); err != nil {
		return nil, err
	}
	p := &Plan{Head: n.Head, unchangedCount: n.Unchanged}
	for _, leaf := range n.Leaves {
		p.Leaves = append(p.Leaves, &Leaf{Path: leaf.Path, cachedUnchangedCount: leaf.Unchanged})
	}
	return p, nil
}

// renderAllFormats returns the plan's JSON, Markdown, HTML and text, concatenated. It returns nil on an error.
func (p *Plan) renderAllFormats() []byte {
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

// isFullyTraced reports whether every kind involved in the plan records all its reads in host.Trace.
func (pl *planner) isFullyTraced() bool {
	sorts := map[string]bool{port.UpgradeSort: true} // planning a scroll never reads the records of upgrades
	for _, kind := range port.Kinds() {
		sorts[kind.Sort] = sorts[kind.Sort] || kind.Traced
	}
	for _, e := range pl.snap.Ledger {
		if e != nil && !sorts[e.Sort] {
			return false
		}
	}
	isTraced := func(g *scrolls.Glyph) bool {
		kind := port.KindOf(g.Kind)
		return kind != nil && kind.Traced && sorts[kind.Of(g).Sort]
	}
	for _, was := range pl.plan.oldApplied {
		if !isTraced(was.Glyph) {
			return false
		}
	}
	return !slices.ContainsFunc(pl.allGlyphs, func(g *scrolls.Glyph) bool { return !isTraced(g) })
}
