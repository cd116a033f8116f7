package fleet

import (
	"errors"
	"slices"
	"strings"

	"golem/commands/internal/rollout"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// This file tells which hosts serve: in the plan, and in the report.

// noteDrains adds to f.notes the drained hosts, and the groups that the run may leave without a host in service.
func (f *Fleet) noteDrains() {
	if returning := f.filterTargets(f.willReturn); len(returning) > 0 {
		f.notes = append(f.notes, "An earlier rollout has left these hosts drained. They are fit, so golem first runs after for them: "+joinNames(returning)+".")
	}
	staying := f.filterTargets(func(t *target) bool { return f.isDrained(t) && !f.willReturn(t) && !f.Command.Quiet })
	if len(staying) > 0 {
		f.notes = append(f.notes, "These hosts are drained, and cannot return yet: "+f.describeConditions(staying)+".")
	}
	for _, g := range f.drainGroups() {
		if note := f.noteOnGroup(g); note != "" {
			f.notes = append(f.notes, note)
		}
	}
}

// noteOnGroup says how a group keeps serving while its hosts are drained. It marks a last fit host as announced.
func (f *Fleet) noteOnGroup(g rollout.Group[*target]) string {
	draining := filterTargets(g.Hosts, func(t *target) bool { return t.plansChanges() && t.hasBefore() })
	last, hasLast := f.drainer.LastHost(g)
	drainsLast := hasLast && slices.Contains(draining, last)
	drainsAll := len(draining) == len(g.Hosts) && (len(draining) == 1 || f.Batch.Covers(len(draining)))
	inService := filterTargets(g.Hosts, func(t *target) bool {
		c := f.drainer.Condition(t)
		return c.HasAnswered && (!c.IsDrained || c.MayReturn())
	})
	switch {
	case !g.IsComplete && (drainsAll || drainsLast):
		return "Warning: --on does not select " + port.SomeNames(f.unselectedMembers(g)) + ", so golem does not know whether any host of the group " +
			g.Name + " serves while it drains " + abbreviateNames(draining) + "."
	case len(g.Hosts) == 1 || len(draining) == 0:
		return ""
	case drainsAll:
		return "Warning: --batch " + f.Batch.String() + " lets golem drain all hosts of the group " + g.Name + " at once."
	case drainsLast:
		last.drain.isAnnounced = true
		return f.warnOfLastHost(g, last)
	case len(inService) == 1 && slices.Contains(draining, inService[0]):
		return "Warning: " + inService[0].Name + " is the only host of the group " + g.Name + " in service. It is not fit, so golem does not skip it. " +
			"Unless another host returns first, the group does not serve while it is drained. Pass --no-hooks to change it while it serves."
	case len(draining) == len(g.Hosts) && !f.Batch.IsSet():
		return "golem leaves one host of the group " + g.Name + " in service until another is back."
	}
	return ""
}

func (f *Fleet) warnOfLastHost(g rollout.Group[*target], last *target) string {
	others := filterTargets(g.Hosts, func(t *target) bool { return t != last })
	warning := "Warning: " + last.Name + " is the last fit host of the group " + g.Name + ". The others: " + f.describeConditions(others) + ". "
	if slices.ContainsFunc(others, (*target).plansChanges) {
		warning += "golem changes them first. If none is fit then, "
	} else {
		warning += "So "
	}
	warning += "the group does not serve while " + last.Name + " is drained."
	isAllowed := f.DrainLast || f.Batch.Covers(len(g.Hosts))
	if isAllowed || f.Command.IsUndo || last.isDestroy() {
		return warning
	}
	if busy := filterTargets(others, (*target).wasLockedForPlan); len(busy) > 0 {
		return warning + " An unattended run skips " + last.Name + " instead. " + adviceToWait(busy)
	}
	return warning + " An unattended run skips " + last.Name + " instead, unless you pass --drain-last or --no-hooks."
}

// wasLockedForPlan reports whether another run held the host's journal when this run planned.
func (t *target) wasLockedForPlan() bool {
	return t.firstOutcome != nil && t.firstOutcome.Code == exitLocked && t.firstOutcome.Paused == nil
}

func adviceToWait(busy []*target) string {
	return "Another run is at work on " + joinNames(busy) + ": wait until it has ended, and then try again."
}

// describeConditions lists hosts with the reasons why they do not serve, like "web1, web2 (it was not reached)".
func (f *Fleet) describeConditions(targets []*target) string {
	groups := groupBy(targets, func(t *target) string {
		switch c := f.drainer.Condition(t); {
		case c.Cause != "":
			return plan.Printable(c.Cause)
		case c.IsPaused:
			return "it is paused"
		}
		return "it is drained"
	})
	return strings.Join(convertEach(groups, func(g *targetGroup) string { return abbreviateNames(g.targets) + " (" + g.key + ")" }), "; ")
}

// drainDecisions returns the report's sentences on the hosts that were brought back, or skipped to keep a group serving.
func drainDecisions(targets []*target) (sentences []string) {
	if back := filterTargets(targets, func(t *target) bool { return t.drain.wasFound && t.drain.wasBroughtBack }); len(back) > 0 {
		sentences = append(sentences, "Brought back after an earlier rollout: "+joinNames(back)+".")
	}
	for _, t := range targets {
		for _, warning := range t.drain.warnings {
			sentences = append(sentences, plan.Printable(t.Name+" could not be brought back ahead of its run: "+warning))
		}
	}
	if spared := filterTargets(targets, func(t *target) bool { return t.drain.isSpared }); len(spared) > 0 {
		advice := "Mend another host first. Or pass --no-hooks to change it while it serves, or --drain-last to drain it anyway."
		if busy := filterTargets(targets, (*target).wasLockedForPlan); len(busy) > 0 {
			advice = adviceToWait(busy)
		}
		sentences = append(sentences, "Skipped, because no other host of its group is fit and in service: "+joinNames(spared)+". "+advice)
	}
	return sentences
}

// showDrained lists the hosts that remain drained, with the commands that return each to service.
func (f *Fleet) showDrained(out *plan.Printer) error {
	drained := f.filterTargets(f.isDrained)
	if len(drained) == 0 {
		return nil
	}
	err := errors.Join(out.Printf("\n"), out.Say("Left drained: %s.", joinNames(drained)))
	waiting := filterTargets(drained, func(t *target) bool { return !f.drainer.Condition(t).IsRetired })
	for _, t := range waiting {
		for _, words := range t.rolloutConfig().After {
			line := host.CommandText(append(append([]string{"env"}, t.hookEnv()...), words...))
			err = errors.Join(err, out.Printf("  to bring %s back: %s\n", plan.Printable(t.Name), plan.Printable(line)))
		}
	}
	if len(waiting) > 0 {
		err = errors.Join(err, out.Say("The next rollout brings back each drained host that is fit and not paused."))
	}
	if len(waiting) < len(drained) {
		err = errors.Join(err, out.Say("A host whose scroll was destroyed stays drained until you apply that scroll again."))
	}
	return err
}
