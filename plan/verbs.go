package plan

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"golem/reconcilers/port"
	"golem/state"
)

// A Verb describes a change in text output: create, stop, restore. JSON has the op and the effect instead.
type Verb string

// These verbs change only the journal, not the host.
const (
	verbRecord Verb = "record"
	verbForget Verb = "forget"
	// verbStops describes a unit that golem only forgets, but that another change stops. Only the section Units counts it.
	verbStops Verb = "stops"
)

// verbMayRun describes a command that a guard or a trigger may run, as the apply decides.
const verbMayRun Verb = "may run"

// verbs lists every verb with its past participle and its symbol, in the order of a plan's summary line.
var verbs = []struct {
	verb Verb
	done string
	mark string
}{
	{"create", "created", "+"},
	{"add", "added", "+"},
	{"install", "installed", "+"},
	{"run", "run", "+"},
	{verbMayRun, "run", "+"},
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
	{verbRecord, "recorded", "·"},
	{verbForget, "forgotten", "·"},
	{verbStops, "stopping", "-"},
}

// verbsByEffect holds the verbs that differ from the name of their effect.
var verbsByEffect = map[port.Effect]Verb{"mark": "change", "hold": "change", "purge": "remove", port.EffectDelete: "remove"}

// VerbOf returns the verb that describes c.
func VerbOf(c port.Change) Verb {
	own := Verb(c.Effect)
	switch {
	case c.Verb != "":
		return Verb(c.Verb)
	case own == verbRecord || own == verbForget:
		return own
	case c.Op == state.Repair:
		return "repair"
	case c.Effect == port.EffectWrite && c.Op == state.Install && !c.There:
		return "create"
	case c.Effect == port.EffectWrite:
		return "change"
	}
	return cmp.Or(verbsByEffect[c.Effect], own)
}

// Done returns the past participle: created, stopped, restored.
func (v Verb) Done() string {
	for _, known := range verbs {
		if known.verb == v {
			return known.done
		}
	}
	return string(v)
}

// Silent reports whether the verb changes only the journal.
func (v Verb) Silent() bool { return v == verbRecord || v == verbForget || v == verbStops }

// symbol returns "+" for an addition, "~" for a change, "!" for a repair, "-" for a removal, and "·" if the host does
// not change.
func (v Verb) symbol() string {
	for _, known := range verbs {
		if known.verb == v {
			return known.mark
		}
	}
	return "~"
}

// A Tally counts changes by their verbs.
type Tally map[Verb]int

func countByVerb(changes []port.Change) Tally {
	t := Tally{}
	for _, c := range changes {
		t[VerbOf(c)]++
	}
	return t
}

// formatCounts joins the counts of the verbs that change the host or, if silent is set, of the journal-only verbs.
func (t Tally) formatCounts(silent bool, format func(n int, v Verb) string) string {
	var parts []string
	for _, known := range verbs {
		if n := t[known.verb]; n > 0 && known.verb.Silent() == silent && known.verb != verbStops {
			parts = append(parts, format(n, known.verb))
		}
	}
	return strings.Join(parts, ", ")
}

// Todo summarizes the planned changes to the host, like "1 to create, 2 to stop". It returns "" if there are none.
func (t Tally) Todo() string {
	return t.formatCounts(false, func(n int, v Verb) string {
		if v == verbMayRun {
			return fmt.Sprintf("%d %s", n, v)
		}
		return fmt.Sprintf("%s to %s", v.count(n), v)
	})
}

// Done summarizes the completed changes to the host, like "1 created, 2 stopped". It returns "" if there are none.
func (t Tally) Done() string {
	if n := t[verbMayRun]; n > 0 {
		t = maps.Clone(t)
		t["run"], t[verbMayRun] = t["run"]+n, 0
	}
	return t.formatCounts(false, func(n int, v Verb) string { return v.count(n) + " " + v.Done() })
}

// count formats the number of changes with a verb. It adds a noun where the verb alone would be a riddle.
func (v Verb) count(n int) string {
	if v == "close" {
		return Count(n, "account", "accounts")
	}
	return strconv.Itoa(n)
}

// outcomesWithoutChange says in plain words what the journal-only verbs mean for a glyph.
var outcomesWithoutChange = map[Verb]string{verbRecord: "already correct", verbForget: "left alone"}

// Rest summarizes the journal-only changes, like "1 already correct". It returns "" if there are none.
func (t Tally) Rest() string {
	return t.formatCounts(true, func(n int, v Verb) string { return fmt.Sprintf("%d %s", n, outcomesWithoutChange[v]) })
}

// unchangedSentence counts the glyphs that do not change the host, like "1 is already correct, 2 are unchanged".
func (t Tally) unchangedSentence(unchanged int) string {
	isAre := func(n int) string { return map[bool]string{true: "is", false: "are"}[n == 1] }
	text := t.formatCounts(true, func(n int, v Verb) string { return fmt.Sprintf("%d %s %s", n, isAre(n), outcomesWithoutChange[v]) })
	var parts []string
	if text != "" {
		parts = append(parts, text)
	}
	if unchanged > 0 {
		parts = append(parts, fmt.Sprintf("%d %s unchanged", unchanged, isAre(unchanged)))
	}
	return strings.Join(parts, ", ")
}

// NotUndone is displayed in place of "rolled_back" if the undo is incomplete. It never appears in JSON or the journal.
const NotUndone state.Outcome = "not_undone"

// ShownOutcome returns the outcome to display. undoComplete is nil if it is not known.
func ShownOutcome(outcome state.Outcome, undoComplete *bool) state.Outcome {
	if outcome == "rolled_back" && undoComplete != nil && !*undoComplete {
		return NotUndone
	}
	return outcome
}

// Ended returns the display text for the outcome of a leaf or a run.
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

// LeafName returns the display name for a leaf's path.
func LeafName(path string) string {
	if path == WaveLeaf {
		return "cleaning up"
	}
	return Printable(path)
}

// Verbs maps each changed key of the leaf to its verb.
func (l *Leaf) Verbs() map[string]Verb {
	all := map[string]Verb{}
	for _, c := range l.Changes() {
		all[string(c.Key)] = VerbOf(c)
	}
	return all
}
