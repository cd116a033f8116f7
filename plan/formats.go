package plan

import (
	"io"

	"golem/plan/internal/markup"
	"golem/reconcilers/port"
)

// HTML writes the plan as one page for a browser: what matters most first, and each leaf and diff to fold.
func (p *Plan) HTML(w io.Writer) error {
	v, plain := p.View(), NewPrinter(io.Discard, Style{})
	notes := *v
	notes.Leaves, notes.Effects = nil, nil
	page := markup.Page{Heading: v.heading(plain), Verdict: v.verdict(plain), Notes: notes.body(plain), Units: v.Effects}
	for _, leaf := range v.Leaves {
		tally := tallyOf(leaf.Changes)
		shown := markup.Leaf{Path: leaf.Path, Gone: leaf.Gone, Sums: port.JoinReasons(tally.Todo(), tally.Rest())}
		for i, c := range leaf.Changes {
			verb := VerbOf(c)
			shown.Changes = append(shown.Changes, markup.Change{Change: &leaf.Changes[i], Verb: string(verb), Mark: verb.mark()})
		}
		page.Leaves = append(page.Leaves, shown)
	}
	return markup.HTML(w, page)
}

// Markdown writes the plan for a comment on a pull request.
func (p *Plan) Markdown(w io.Writer) error {
	v, plain := p.View(), NewPrinter(io.Discard, Style{})
	return markup.Markdown(w, v.heading(plain), v.verdict(plain), v.body(plain))
}
