package fleet

import (
	"cmp"
	"errors"
	"slices"

	"golem/plan"
)

// This file explains a rollout's decisions in its report.

// showWorse names the hosts that the rollout broke through other hosts.
func showWorse(out *plan.Printer, targets []*target) error {
	worse := filter(targets, func(t *target) bool { return len(t.health.worse) > 0 })
	if len(worse) == 0 {
		return nil
	}
	return errors.Join(out.Say("These hosts need a changed host, and are worse than before: %s.", joinNames(worse)), out.Printf("\n"))
}

// showDecisions says why hosts were rolled back, not rolled back, skipped, or not checked.
func showDecisions(out *plan.Printer, hosts []*hostRun) (err error) {
	targets := targetsOf(hosts)
	sentences := slices.Concat(stopReasons(targets), skippedScrolls(hosts), migrationSkips(hosts))
	for _, g := range groupBy(targets, func(t *target) string { return joinNames(t.staysFor) }) {
		sentences = append(sentences, "Not rolled back, because the undo failed on "+g.key+": "+joinNames(g.targets)+
			". Hosts that need each other stay on one release.")
	}
	for _, g := range groupBy(targets, func(t *target) string { return t.health.notChecked }) {
		sentences = append(sentences, "Not checked after the changes on the hosts that it needs: "+joinNames(g.targets)+" ("+plan.Printable(g.key)+").")
	}
	sentences = slices.Concat(sentences, drainDecisions(hosts), healthNotes(hosts), deletionNotes(targets), undoneCommitNotes(targets))
	for _, sentence := range sentences {
		err = errors.Join(err, out.Say("%s", sentence))
	}
	if len(sentences) > 0 {
		err = errors.Join(err, out.Printf("\n"))
	}
	return err
}

func stopReasons(targets []*target) (sentences []string) {
	failed := filter(targets, func(t *target) bool { return t.hasFailed() && t.exitCode() != exitInterrupted && !t.hasOnlyFailedUndo })
	broken := slices.DeleteFunc(slices.Clone(failed), (*target).isPaused)
	worse := filter(targets, func(t *target) bool { return len(t.health.rolledBackFor) > 0 })
	why := "of the pause on " + joinNames(failed)
	if len(broken) > 0 {
		why = joinNames(broken) + " failed"
	}
	undone := filter(targets, func(t *target) bool { return t.rollbackOutcome.isComplete() })
	switch {
	case len(undone) > 0 && len(worse) > 0:
		sentences = append(sentences, "Rolled back, because the run broke "+joinNames(worse)+": "+joinNames(undone)+".")
	case len(undone) > 0 && len(failed) > 0:
		sentences = append(sentences, "Rolled back, because "+why+": "+joinNames(undone)+".")
	}
	skipped := filter(targets, func(t *target) bool {
		isUntried := !t.hasBegun() && !t.hostRun.hasFailed()
		return t.wasSkipped() && !t.drain.isSpared && isUntried
	})
	if len(skipped) > 0 && len(failed) > 0 {
		sentences = append(sentences, "Skipped, because "+why+": "+joinNames(skipped)+".")
	}
	return sentences
}

// deletionNotes names the checkpoints that the hosts have deleted.
func deletionNotes(targets []*target) (sentences []string) {
	for _, t := range targets {
		for _, sentence := range cmp.Or(t.lastOutcome(), &Outcome{}).Deletions {
			sentences = append(sentences, plan.Printable(t.Name+": "+sentence))
		}
	}
	return sentences
}

// healthNotes returns the remarks from the checks of the hosts that need a changed host.
func healthNotes(hosts []*hostRun) (sentences []string) {
	for _, h := range hosts {
		for _, note := range h.health.notes {
			sentences = append(sentences, plan.Printable(h.Name+": "+note))
		}
	}
	return sentences
}
