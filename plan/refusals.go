package plan

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Refusal is the error of a leaf in which a glyph would do a harm. Its texts have no secret.
type Refusal struct {
	port.Harm
	at     scrolls.Place
	scroll *scrolls.Scroll
	// mistake is the summary of a scrolls.Mistake, if that is the reason.
	mistake string
}

func (r *Refusal) Error() string { return "refuse " + string(r.Key) + ": " + r.What }

// Hint returns the lines to write.
func (r *Refusal) Hint() string { return r.Advice() }

// Unwrap returns the refusal as a diagnostic, with the source of its glyph.
func (r *Refusal) Unwrap() error { return r.scroll.Diagnose(r.problem()) }

func (r *Refusal) problem() scrolls.PlacedProblem {
	p := scrolls.PlacedProblem{At: r.at, NoSnippet: r.mistake != "", Problem: scrolls.Problem{Attr: r.Argument, Summary: "Refused"}}
	p.Detail = string(r.Key) + ": " + r.What + ".\n\n" + adviceSentence(r.Harm)
	if r.Key == "" {
		p.Summary, p.Detail = r.mistake, port.Sentence(errors.New(r.What))+"\n\n"+adviceSentence(r.Harm)
	}
	return p
}

// adviceSentence returns a harm's advice with a capital letter.
func adviceSentence(h port.Harm) string {
	if len(h.Cures) == 0 {
		return port.Sentence(errors.New(h.Where)) + strings.TrimPrefix(h.Advice(), h.Where)
	}
	return "Write" + strings.TrimPrefix(h.Advice(), "write")
}

// IsRefusal reports whether err is, or has, a Refusal.
func IsRefusal(err error) bool { return errors.As(err, new(*Refusal)) }

// Reasons returns each refusal of a leaf's error, or else only that error.
func Reasons(err error) (all []error) {
	for _, r := range refusalsIn(err) {
		all = append(all, r)
	}
	if all == nil {
		return []error{err}
	}
	return all
}

// refusalsIn returns the refusals that err is made of, or nil if it has another error.
func refusalsIn(err error) (all []*Refusal) {
	switch err := err.(type) { //nolint:errorlint // a wrapped refusal has lost its leaf
	case *Refusal:
		return []*Refusal{err}
	case interface{ Unwrap() []error }:
		for _, one := range err.Unwrap() {
			found := refusalsIn(one)
			if found == nil {
				return nil
			}
			all = append(all, found...)
		}
	}
	return all
}

func newRefusal(s *scrolls.Scroll, secrets *scrolls.Secrets, g *scrolls.Glyph, h port.Harm) *Refusal {
	hide := func(text string) string { return validUTF8(secrets.Redact(text, g.Key)) }
	h.Key, h.What, h.Left, h.Where, h.Cures = g.Key, hide(h.What), hide(h.Left), hide(h.Where), slices.Clone(h.Cures)
	h.Exception = hide(h.Exception)
	for i, cure := range h.Cures {
		h.Cures[i] = hide(cure)
	}
	at, isWritten := g.Where(h.Argument)
	if !isWritten {
		at = g.At
	}
	if h.Where == port.InModuleBlock {
		if i := slices.IndexFunc(s.Leaves, func(l *scrolls.Leaf) bool { return l.Path == g.Leaf && l.InModule }); i >= 0 {
			at = s.Leaves[i].IncludedAt
		} else {
			h.Where = ""
		}
	}
	return &Refusal{Harm: h, at: at, scroll: s}
}

// writtenHarms returns the harm that g's argument refuse names, if any.
func writtenHarms(g *scrolls.Glyph) []port.Harm {
	if g.Refusal == nil {
		return nil
	}
	return []port.Harm{{What: g.Refusal.Harm, Left: g.Refusal.Harm, Cures: g.Refusal.Cures, Where: port.InModuleBlock}}
}

// harmsInText returns the harms that g would do on any host.
func harmsInText(g *scrolls.Glyph) []port.Harm {
	all := append(exposedSecrets(g), writtenHarms(g)...)
	if kind := port.KindOf(g.Kind); kind != nil && kind.HarmsInText != nil {
		all = append(all, kind.HarmsInText(g)...)
	}
	return all
}

// RefuseText returns a diagnostic for each harm that the scroll's text shows, or nil. golem validate asks it, since every glyph is
// new on a new host. applied holds the managed glyphs of all scrolls on the host, if those are known.
func RefuseText(s *scrolls.Scroll, applied ...state.Applied) error {
	var all []scrolls.PlacedProblem
	for _, m := range s.Mistakes {
		all = append(all, refuseMistake(s, "", m).problem())
	}
	secrets, unmatched := &scrolls.Secrets{}, unmatchedTriggers(s, applied)
	for _, g := range s.Glyphs() {
		for _, h := range append(harmsInText(g), unmatched[g.Key]...) {
			addGlyphSecrets(secrets, g)
			all = append(all, newRefusal(s, secrets, g, h).problem())
		}
	}
	for _, open := range s.OpenExposing {
		g := *open
		g.Key = cmp.Or(g.Key, scrolls.MakeKey(g.Kind, g.Label))
		addGlyphSecrets(secrets, &g)
		for _, h := range exposedSecrets(&g) {
			all = append(all, newRefusal(s, secrets, &g, h).problem())
		}
	}
	for _, d := range s.Data {
		for _, r := range refuseData(s, d) {
			all = append(all, r.problem())
		}
	}
	if len(all) == 0 {
		return nil
	}
	return s.Diagnose(all...)
}

// refuseHarms returns a Refusal for each harm of a glyph that the run would create or change, joined, or nil. It lists the harms
// that other glyphs have left on the host in Plan.LeftHarms.
func (pl *planner) refuseHarms() error {
	if pl.Back != nil {
		return nil
	}
	refused, unmatched := append(pl.refuseRenames(), pl.refuseMistakes()...), unmatchedTriggers(pl.Scroll, pl.snap.Applied)
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			if atEnd := TypeOfRequest(t.Request).HarmsAtEnd; atEnd != nil && len(t.Set) > 0 {
				t.Harms = append(t.Harms, atEnd(pl.World, t)...)
			}
			refused = append(refused, pl.refuseRemovals(t)...)
			for _, g := range t.Set {
				g = pl.withLaterMarks(g)
				for _, h := range unmatched[g.Key] {
					if t.CreatesOrChanges(g.Key) || pl.changesArgument(g, h.Argument) {
						refused = append(refused, newRefusal(pl.Scroll, pl.plan.secrets, g, h))
					}
				}
				for _, h := range harmsOf(t, g) {
					refused = append(refused, pl.refuseHarm(t, g, h))
				}
			}
		}
	}
	return errors.Join(refused...)
}

// refuseHarm returns a Refusal if the run would certainly cause a harm of g. Otherwise it returns nil, and the harm may become a
// warning, or one of Plan.LeftHarms.
func (pl *planner) refuseHarm(t *port.Turn, g *scrolls.Glyph, h port.Harm) error {
	r := newRefusal(pl.Scroll, pl.plan.secrets, g, h)
	switch {
	case h.IsDoubtful && !pl.causes(t, g, h):
	case h.IsDoubtful:
		message := port.Sentence(errors.New(r.What))
		if len(r.Cures) == 0 || !strings.Contains(r.Cures[0], "\n") {
			message += " " + port.Sentence(errors.New(strings.TrimSuffix(r.ShortAdvice(), ", and apply")))
		}
		pl.plan.Warnings = append(pl.plan.Warnings, Warning{t.Leaf, string(g.Key), h.Argument, message})
	case pl.causes(t, g, h):
		return r
	case h.Left != "":
		pl.plan.LeftHarms = append(pl.plan.LeftHarms, r.Harm)
	}
	return nil
}

// changesArgument reports whether the scroll has edited a list of texts in an applied glyph, which needs no step.
func (pl *planner) changesArgument(g *scrolls.Glyph, name string) bool {
	old := pl.applied[g.Key]
	return old != nil && pl.editedGlyphs[g.Key] != nil && !slices.Equal(port.Strings(old.Glyph.Attrs, name), port.Strings(g.Attrs, name))
}

// refuseRemovals returns a Refusal for each harm of a glyph that t removes. Nothing stops a destroy.
func (pl *planner) refuseRemovals(t *port.Turn) (refused []error) {
	for _, h := range t.Harms {
		if g := t.Drop[h.Key]; g != nil && len(pl.allGlyphs) > 0 {
			refused = append(refused, newRefusal(pl.Scroll, pl.plan.secrets, g, h))
		}
	}
	return refused
}

// harmsOf returns the harms of g, which is one of the glyphs that t sets.
func harmsOf(t *port.Turn, g *scrolls.Glyph) []port.Harm {
	all := harmsInText(g)
	for _, h := range t.Harms {
		if cmp.Or(h.Key, t.Set[0].Key) == g.Key {
			all = append(all, h)
		}
	}
	return all
}

// causes reports whether the run would do a harm of g by more than a repair.
func (pl *planner) causes(t *port.Turn, g *scrolls.Glyph, h port.Harm) bool {
	if !h.ComesWithRun {
		return t.CreatesOrChanges(g.Key)
	}
	return (t.Acts && t.CreatesOrChanges(g.Key)) || slices.ContainsFunc(pl.plan.Due, func(d Due) bool {
		return d.Glyph.Key == g.Key && d.runsCommand() && pl.createsOrChangesAny(d.Because)
	})
}

func (pl *planner) createsOrChangesAny(keys []scrolls.Key) bool {
	for _, leaf := range pl.plan.Leaves {
		for _, t := range leaf.Turns {
			if slices.ContainsFunc(t.Set, func(g *scrolls.Glyph) bool { return slices.Contains(keys, g.Key) && t.CreatesOrChanges(g.Key) }) {
				return true
			}
		}
	}
	return false
}
