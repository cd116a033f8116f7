package apply

import (
	"fmt"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// writeOutcome begins a report: one sentence for the whole run, and the checks that the run broke.
func (r *Report) writeOutcome(out *plan.Printer, b *strings.Builder) {
	word, rest := r.outcomeSentence(!r.listsLeaves(out))
	color := out.Bad
	if word == r.doneWord() && len(r.Worse) == 0 {
		color = out.Good
	}
	sentence := strings.Replace(strings.Join(plan.Wrap(word+rest+".", out.Columns(0)), "\n"), word, color(word), 1) + "\n"
	if len(r.Worse) > 0 { // a first line "Applied" would read as a success
		r.writeBrokenChecks(out, b)
		b.WriteString(sentence)
		return
	}
	b.WriteString(sentence)
	r.writeBrokenChecks(out, b)
}

// doneWord returns the outcome of a run that has succeeded.
func (r *Report) doneWord() string {
	if r.Plan.IsDestroy {
		return "Destroyed"
	}
	return "Applied"
}

// outcomeSentence returns the outcome, like "Rolled back", and the rest of its sentence.
func (r *Report) outcomeSentence(withCounts bool) (word, rest string) {
	done, took := strings.ToLower(r.doneWord()), " in "+plan.Seconds(r.Elapsed)
	attempt := fmt.Sprintf("%s. This attempt is revision %d", took, r.Revision) // "as revision 7" would read like "to revision 7"
	if len(r.RolledBackFor) > 0 {
		attempt = fmt.Sprintf("%s. This attempt is revision %d, and its rollback %d", took, r.Revision-1, r.Revision)
	}
	isRolledBack := r.Outcome == RolledBack || r.onlyRolledBack() || len(r.RolledBackFor) > 0
	isPartial := r.Outcome == outcomePartial && r.outcome() != Settled // a host that is only worse has all its changes
	switch {
	case !r.isCommitted:
		return "Not finished", ": the journal could not record all of this run. The next run cleans up first"
	case r.Plan.Empty() && slices.ContainsFunc(r.Leaves, (*LeafReport).isBlocked):
		return "Not " + done, ": nothing was changed"
	case r.Plan.Empty():
		return "Not " + done, ": nothing was changed, and everything else is correct"
	case isRolledBack && !r.UndoComplete:
		return "Not rolled back", attempt
	case isRolledBack:
		return "Rolled back", attempt
	case isPartial && !r.hasDoneSomething():
		return "Not " + done, attempt
	}
	word, rest = r.doneWord(), fmt.Sprintf(" as revision %d%s", r.Revision, took)
	if isPartial {
		word = "Partly " + done
	}
	if withCounts {
		rest = strings.TrimSuffix(rest+": "+r.sumText(), ": ")
	}
	if len(r.Worse) == 0 && len(r.failedEffects()) > 0 {
		rest += ". Not all of that is in effect"
	}
	return word, rest
}

// hasDoneSomething reports whether any part of the plan was carried out, and stays.
func (r *Report) hasDoneSomething() bool {
	return r.Recovered != nil || slices.ContainsFunc(r.Leaves, func(l *LeafReport) bool {
		hasCleanedUp := l.Leaf == plan.WaveLeaf && l.Outcome == Settled && r.changesByProducts()
		hasFired := l.Outcome != RolledBack && len(l.fireCounts) > 0
		return len(l.countByVerb()) > 0 || hasCleanedUp || hasFired || l.hasLeftovers
	})
}

// sumText counts the work of all leaves, like "2 changed, 1 trigger run; 1 check passed".
func (r *Report) sumText() string {
	did, triggers, checks := plan.Tally{}, 0, 0
	for _, l := range r.Leaves {
		for verb, n := range l.countByVerb() {
			did[verb] += n
		}
		triggers, checks = triggers+len(l.fireCounts), checks+l.passedChecks
	}
	done, rest := withCount(did.Done(), triggers, "trigger run", "triggers run"), did.Rest()
	if done == "" && rest != "" && !r.changesByProducts() {
		done = "nothing changed on the host"
	}
	return port.JoinReasons(done, withCount(rest, checks, "check passed", "checks passed"))
}

// withCount appends a count to a list of counts, unless n is 0.
func withCount(list string, n int, one, many string) string {
	if n == 0 {
		return list
	}
	return strings.TrimPrefix(list+", "+plan.Count(n, one, many), ", ")
}

// onlyRolledBack reports whether every leaf that had work was rolled back. r.Outcome can be "partial" even then,
// because unchanged leaves count as successful.
func (r *Report) onlyRolledBack() bool {
	return plan.RolledBackWhole(r.Leaves, func(l *LeafReport) bool { return l.Outcome == RolledBack && l.hasActivity() },
		func(l *LeafReport) bool { return !l.hasActivity() || l.onlyServedUndo() })
}

// onlyServedUndo reports whether a leaf without changes has only brought its unit back to another leaf's restored files.
func (l *LeafReport) onlyServedUndo() bool {
	return l.Outcome == Settled && len(l.Glyphs) == 0 && l.foundFault
}

// changesByProducts reports whether the plan changes something that no glyph declares, like a package's dependency.
func (r *Report) changesByProducts() bool {
	return slices.ContainsFunc(r.Plan.Wave, func(t *port.Turn) bool { return t.Acts }) ||
		slices.ContainsFunc(r.Plan.View().ByProducts, func(p plan.ByProductView) bool { return p.Op != state.Noop })
}
