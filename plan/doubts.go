package plan

import (
	"fmt"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
	"golem/state"
)

// A Doubt is a warning about a part of a valid scroll that has no effect. The validate and plan commands print it.
type Doubt struct {
	scrolls.PlacedProblem
	Glyph *scrolls.Glyph // nil if the warning is about no single glyph
}

// Doubts returns the warnings of the load, and those about empty variable files, about shell lines, and about
// triggers that watch nothing, miss a change, or precede the command that they watch.
// applied holds the managed glyphs of all scrolls on the host.
func Doubts(s *scrolls.Scroll, applied []state.Applied) []Doubt {
	var all []Doubt
	for _, name := range s.BlankFiles {
		d := Doubt{}
		d.At.Filename, d.At.Start.Line, d.At.Start.Column = name, 1, 1
		d.At.End = d.At.Start
		d.Summary, d.Detail = "Variable file is empty", name+" is empty, so it sets no variable. If that is meant, write a comment in it."
		all = append(all, d)
	}
	for _, w := range s.Warnings {
		all = append(all, Doubt{PlacedProblem: w})
	}
	all = append(all, shellLineDoubts(s)...)
	declared := declaredTriggers(s)
	if len(declared) == 0 {
		return all
	}
	known, hidden := collectKnownKeys(s, applied), listHiddenWrites(s.Glyphs())
	for i, t := range declared {
		all = append(all, misorderedTriggerWarnings(declared[:i], t, declared[i+1:])...)
		all = append(all, missedWriteWarnings(t, hidden)...)
		for _, text := range t.On {
			if detail := known.whyUnmatched(t, text); detail != "" {
				all = append(all, t.doubt("Trigger matches nothing", detail))
			}
		}
	}
	return all
}

type declaredTrigger struct {
	port.Trigger
	glyph      *scrolls.Glyph
	isInModule bool
}

// declaredTriggers returns the triggers of a scroll, except the sensitive ones.
func declaredTriggers(s *scrolls.Scroll) (declared []declaredTrigger) {
	inModule := map[string]bool{}
	for _, leaf := range s.Leaves {
		inModule[leaf.Path] = leaf.InModule
	}
	for _, g := range s.Glyphs() {
		for _, t := range port.TriggersOf(g) {
			if !slices.Contains(g.Secret, t.Argument()) {
				declared = append(declared, declaredTrigger{t, g, inModule[g.Leaf]})
			}
		}
	}
	return declared
}

func (t declaredTrigger) doubt(summary, detail string) Doubt {
	d := Doubt{Glyph: t.glyph}
	d.At, _ = t.glyph.Where(t.Argument())
	d.Attr, d.Summary, d.Detail = t.Argument(), summary, detail
	return d
}

// hasEntry reports whether t watches all that an entry of another trigger does.
func (t declaredTrigger) hasEntry(text string) bool {
	if triggers.IsPath(text) {
		return slices.ContainsFunc(t.On, func(own string) bool { return triggers.IsPath(own) && triggers.Contains(own, text) })
	}
	return slices.Contains(t.On, text) || triggers.Of(t.Trigger, t.glyph).Covers(scrolls.Key(text))
}

// misorderedTriggerWarnings warns of triggers that are declared above a command glyph that they watch. They do not fire
// when leader, the command's own trigger, reruns the command. A trigger gets no warning if it also watches every entry of
// leader.On, or if another leaf repeats its declaration below the command.
func misorderedTriggerWarnings(above []declaredTrigger, leader declaredTrigger, below []declaredTrigger) (all []Doubt) {
	if !canStartChain(leader.Trigger) {
		return nil
	}
	for _, t := range above {
		misses := func(text string) bool { return !t.hasEntry(text) }
		if !slices.Contains(t.On, string(leader.glyph.Key)) || !slices.ContainsFunc(leader.On, misses) {
			continue
		}
		if slices.ContainsFunc(below, func(o declaredTrigger) bool { return o.glyph.Key == t.glyph.Key && o.Matches(leader.glyph.Key) }) {
			continue
		}
		detail := fmt.Sprintf("%s does not fire when %s runs by its own trigger. Write that command first.", t.Argument(), leader.glyph.Key)
		all = append(all, t.doubt("Trigger is declared before the command that it watches", detail))
	}
	return all
}

// warnOfIneffectiveConfig appends the result of Doubts to the plan's warnings. It does nothing for a rollback, whose
// scroll comes from the journal and cannot be edited.
func (pl *planner) warnOfIneffectiveConfig() {
	if pl.Back != nil {
		return
	}
	for _, d := range Doubts(pl.Scroll, pl.Snapshot.Applied) {
		w := Warning{Key: validUTF8(d.At.Filename), Message: validUTF8(d.Detail)}
		if g := d.Glyph; g != nil {
			w = Warning{g.Leaf, string(g.Key), d.Attr, validUTF8(fmt.Sprintf("%s:%d: %s", d.At.Filename, d.At.Start.Line, d.Detail))}
		} else if !d.At.Empty() {
			w.Key += fmt.Sprintf(":%d", d.At.Start.Line)
		}
		pl.plan.Warnings = append(pl.plan.Warnings, w)
		pl.plan.lintWarningCount++
	}
}
