package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/state"
)

// A Verb is what happens to a thing, as a person says it: create, stop, restore. JSON has the op and the effect.
type Verb string

// Where the host does not notice, only the journal does something.
const (
	record Verb = "record"
	forget Verb = "forget"
)

// verbs has every verb with its past and its mark, in the order of a plan's sum.
var verbs = []struct {
	verb Verb
	done string
	mark string
}{
	{"create", "created", "+"},
	{"add", "added", "+"},
	{"install", "installed", "+"},
	{"run", "run", "+"},
	{"start", "started", "+"},
	{"change", "changed", "~"},
	{"replace", "replaced", "~"},
	{"upgrade", "upgraded", "~"},
	{"downgrade", "downgraded", "~"},
	{"enable", "enabled", "~"},
	{"disable", "disabled", "~"},
	{"mask", "masked", "~"},
	{"unmask", "unmasked", "~"},
	{"repair", "repaired", "!"},
	{"stop", "stopped", "-"},
	{"close", "closed", "-"},
	{"undo", "undone", "-"},
	{"restore", "restored", "-"},
	{"remove", "removed", "-"},
	{record, "recorded", "·"},
	{forget, "forgotten", "·"},
}

// otherVerbs are the effects that a person knows under another word.
var otherVerbs = map[port.Effect]Verb{"mark": "change", "hold": "change", "purge": "remove", port.EffectDelete: "remove"}

// VerbOf says what happens to the thing that a change is about.
func VerbOf(c port.Change) Verb {
	own := Verb(c.Effect)
	switch {
	case c.Verb != "":
		return Verb(c.Verb)
	case own == record || own == forget:
		return own
	case c.Op == state.Repair:
		return "repair"
	case c.Effect == port.EffectWrite && c.Op == state.Install && !c.There:
		return "create"
	case c.Effect == port.EffectWrite:
		return "change"
	}
	return cmp.Or(otherVerbs[c.Effect], own)
}

// Done is the verb's past: created, stopped, restored.
func (v Verb) Done() string {
	for _, known := range verbs {
		if known.verb == v {
			return known.done
		}
	}
	return string(v)
}

// Silent says that the host does not notice.
func (v Verb) Silent() bool { return v == record || v == forget }

// mark is the sign of a change: "+" comes, "~" changes, "!" is repaired, "-" goes, "·" leaves the host alone.
func (v Verb) mark() string {
	for _, known := range verbs {
		if known.verb == v {
			return known.mark
		}
	}
	return "~"
}

// A Tally counts changes by their verbs.
type Tally map[Verb]int

// tallyOf counts changes.
func tallyOf(changes []port.Change) Tally {
	t := Tally{}
	for _, c := range changes {
		t[VerbOf(c)]++
	}
	return t
}

// counts lists what changes the host, or else what does not.
func (t Tally) counts(silent bool, say func(n int, v Verb) string) string {
	var parts []string
	for _, known := range verbs {
		if n := t[known.verb]; n > 0 && known.verb.Silent() == silent {
			parts = append(parts, say(n, known.verb))
		}
	}
	return strings.Join(parts, ", ")
}

// Todo tells what is to change on the host: "1 to create, 2 to stop"; "" for nothing.
func (t Tally) Todo() string {
	return t.counts(false, func(n int, v Verb) string { return fmt.Sprintf("%d to %s", n, v) })
}

// Done tells what changed on the host: "1 created, 2 stopped"; "" for nothing.
func (t Tally) Done() string {
	return t.counts(false, func(n int, v Verb) string { return fmt.Sprintf("%d %s", n, v.Done()) })
}

// Rest tells of what the host does not notice: "1 only recorded"; "" for nothing.
func (t Tally) Rest() string {
	return t.counts(true, func(n int, v Verb) string { return fmt.Sprintf("%d only %s", n, v.Done()) })
}

// restSentence is Rest as a sentence, with how many glyphs are as they should be.
func (t Tally) restSentence(unchanged int) string {
	isAre := func(n int) string { return map[bool]string{true: "is", false: "are"}[n == 1] }
	text := t.counts(true, func(n int, v Verb) string { return fmt.Sprintf("%d %s only %s", n, isAre(n), v.Done()) })
	var parts []string
	if text != "" {
		parts = append(parts, text)
	}
	if unchanged > 0 {
		parts = append(parts, fmt.Sprintf("%d %s unchanged", unchanged, isAre(unchanged)))
	}
	return strings.Join(parts, ", ")
}

// NotUndone is what people read in place of "rolled_back" if the undo is not whole. JSON and the journal never have it.
const NotUndone state.Outcome = "not_undone"

// ShownOutcome returns the outcome that people read. undoComplete is nil if it is not known.
func ShownOutcome(outcome state.Outcome, undoComplete *bool) state.Outcome {
	if outcome == "rolled_back" && undoComplete != nil && !*undoComplete {
		return NotUndone
	}
	return outcome
}

// Ended says how a leaf or a run ended, in a person's words.
func Ended(outcome state.Outcome) string {
	switch outcome {
	case state.Settled:
		return "done"
	case "kept":
		return "half done"
	case "partial":
		return "partly done"
	}
	return strings.ReplaceAll(string(outcome), "_", " ")
}

// LeafName is what a person reads for a leaf's path.
func LeafName(path string) string {
	if path == WaveLeaf {
		return "cleaning up"
	}
	return Printable(path)
}

// Verbs says what the plan does to each key, by leaf.
func (l *Leaf) Verbs() map[string]Verb {
	all := map[string]Verb{}
	for _, c := range l.Changes() {
		all[string(c.Key)] = VerbOf(c)
	}
	return all
}

// isLong says that the end of a plan is all that a person may read of it.
func (v *View) isLong() bool {
	n := 0
	for _, leaf := range v.Leaves {
		n += len(leaf.Changes)
	}
	return n > longPlan && slices.ContainsFunc(v.Leaves, func(l LeafView) bool { return len(l.Changes) > 0 && len(l.Changes) < n })
}

// longPlan is how many changes fit on a screen.
const longPlan = 20
