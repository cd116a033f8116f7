package plan

import (
	"io"

	"golem/plan/markup"
	"golem/reconcilers/port"
)

// HTML writes the plan as a single web page, with warnings first and with collapsible leaves and diffs.
func (p *Plan) HTML(w io.Writer) error {
	v, plain := p.View(), NewPrinter(io.Discard, Style{})
	notes := *v
	notes.Leaves, notes.Effects = nil, nil
	page := markup.Page{Heading: v.heading(plain), Summary: v.summaryLine(plain), OtherText: notes.bodyText(plain), Units: v.Effects}
	for _, leaf := range v.Leaves {
		tally := countByVerb(leaf.Changes)
		shown := markup.Leaf{Path: leaf.Path, Note: v.removalNote(leaf), Totals: port.JoinReasons(tally.Todo(), tally.Rest())}
		for i, c := range leaf.Changes {
			verb := VerbOf(c)
			leaf.Changes[i].Reason = shownReason(c)
			shown.Changes = append(shown.Changes, markup.Change{Change: &leaf.Changes[i], Verb: string(verb), Symbol: verb.symbol(), CommitLines: commitLines(c.Commits)})
		}
		page.Leaves = append(page.Leaves, shown)
	}
	return markup.HTML(w, page)
}

// Markdown writes the plan for a comment on a pull request.
func (p *Plan) Markdown(w io.Writer) error {
	v, plain := p.View(), NewPrinter(io.Discard, Style{})
	return markup.Markdown(w, v.heading(plain), v.summaryLine(plain), v.bodyText(plain))
}
