package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/agext/levenshtein"

	"golem/reconcilers"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Doubt is a warning about a part of a valid scroll that has no effect. The validate and plan commands print it.
type Doubt struct {
	scrolls.PlacedProblem
	Glyph *scrolls.Glyph // nil if the warning is about no single glyph
}

// Doubts returns the warnings of the load, and those about empty variable files and about triggers that watch an unknown key
// or precede the command that they watch. applied holds the managed glyphs of all scrolls on the host.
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
	var triggers []declaredTrigger
	for _, g := range s.Glyphs() {
		for _, t := range reconcilers.Triggers(g) {
			if !slices.Contains(g.Secret, t.Argument()) {
				triggers = append(triggers, declaredTrigger{t, g})
			}
		}
	}
	if len(triggers) == 0 {
		return all
	}
	known := collectKnownKeys(s, applied)
	for i, t := range triggers {
		all = append(all, misorderedTriggerWarnings(triggers[:i], t, triggers[i+1:])...)
		for _, text := range t.On {
			if !port.IsPattern(text) && !known.mayContain(text) {
				all = append(all, unmatchedTriggerWarning(t.glyph, t.Argument(), text, known.suggestKey(text, t.glyph.Key)))
			}
		}
	}
	return all
}

func unmatchedTriggerWarning(g *scrolls.Glyph, argument, text, nearest string) Doubt {
	d := Doubt{Glyph: g}
	d.At, _ = g.Where(argument)
	d.Attr, d.Summary = argument, "Trigger matches nothing"
	d.Detail = fmt.Sprintf("No glyph has the key %q, so %s never fires for it.", text, argument)
	if nearest == "" {
		d.Detail += " Declare that glyph, or remove the key."
	} else {
		d.Detail += fmt.Sprintf(" Did you mean %q?", nearest)
	}
	return d
}

type declaredTrigger struct {
	port.Trigger
	glyph *scrolls.Glyph
}

// misorderedTriggerWarnings warns of triggers that are declared above a command glyph that they watch. They do not fire
// when leader, the command's own trigger, reruns the command. A trigger gets no warning if it also watches every key in
// leader.On, or if another leaf repeats its declaration below the command.
func misorderedTriggerWarnings(above []declaredTrigger, leader declaredTrigger, below []declaredTrigger) (all []Doubt) {
	if !canStartChain(leader.Trigger) {
		return nil
	}
	for _, t := range above {
		misses := func(text string) bool { return !slices.Contains(t.On, text) && !t.Matches(scrolls.Key(text)) }
		if !slices.Contains(t.On, string(leader.glyph.Key)) || !slices.ContainsFunc(leader.On, misses) {
			continue
		}
		if slices.ContainsFunc(below, func(o declaredTrigger) bool { return o.glyph.Key == t.glyph.Key && o.Matches(leader.glyph.Key) }) {
			continue
		}
		d := Doubt{Glyph: t.glyph}
		d.At, _ = t.glyph.Where(t.Argument())
		d.Attr, d.Summary = t.Argument(), "Trigger is declared before the command that it watches"
		d.Detail = fmt.Sprintf("%s does not fire when %s runs by its own trigger. Write that command first.", t.Argument(), leader.glyph.Key)
		all = append(all, d)
	}
	return all
}

// knownKeys holds the keys that a trigger can watch.
type knownKeys struct {
	declared  []scrolls.Key
	spellings map[string]bool
	patterns  port.Trigger // matches the keys that declared patterns may expand to
	skipped   []scrolls.Skipped
}

func collectKnownKeys(s *scrolls.Scroll, applied []state.Applied) *knownKeys {
	k := &knownKeys{spellings: map[string]bool{}, skipped: s.Skipped}
	add := func(key scrolls.Key) {
		for _, spelling := range port.Spellings(key) {
			k.spellings[spelling] = true
		}
	}
	for _, leaf := range s.Leaves {
		k.declared = append(k.declared, leaf.Held...)
		for _, g := range leaf.Glyphs {
			k.declared = append(k.declared, g.Key)
		}
	}
	for _, key := range k.declared {
		add(key)
		if port.IsPattern(string(key)) {
			k.patterns.On = append(k.patterns.On, string(key))
		}
	}
	for i := range applied {
		add(applied[i].Key)
	}
	return k
}

// mayContain reports whether text is a known key, or one that a pattern or a skipped block may declare.
func (k *knownKeys) mayContain(text string) bool {
	return k.spellings[text] || k.patterns.Matches(scrolls.Key(text)) ||
		slices.ContainsFunc(k.skipped, func(s scrolls.Skipped) bool { return s.MayDeclare(text) })
}

// suggestKey returns the declared key that text probably meant: one that differs only in its kind prefix, or else the
// most similar key, or "". It skips the key passed as own, which belongs to the glyph that has the trigger.
func (k *knownKeys) suggestKey(text string, own scrolls.Key) string {
	kind, identity, _ := strings.Cut(text, ":")
	best, least := "", 0
	for _, key := range k.declared {
		if key == own {
			continue
		}
		for _, spelling := range port.Spellings(key) {
			if spelling == key.Kind()+":"+identity {
				return spelling
			}
		}
		distance := levenshtein.Distance(text, key.Typed(), nil)
		isAlike := key.Kind() == kind || distance <= 2
		if isAlike && (best == "" || distance < least) {
			best, least = key.Typed(), distance
		}
	}
	return best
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
