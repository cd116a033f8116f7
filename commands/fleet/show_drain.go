package fleet

import (
	"errors"
	"slices"
	"strings"

	"golem/commands/fleet/rollout"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// This file tells which hosts serve: in the plan, and in the report.

// noteDrains adds to f.notes the drained hosts, and the groups that the run may leave without a host in service.
func (f *Fleet) noteDrains() {
	if returning := filter(f.hosts, f.willReturn); len(returning) > 0 {
		f.notes = append(f.notes, "An earlier rollout has left these hosts drained. They are fit, so golem first runs after for them: "+joinNames(returning)+".")
	}
	staying := filter(f.hosts, func(h *hostRun) bool { return f.isDrained(h) && !f.willReturn(h) && !f.Command.Quiet })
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
func (f *Fleet) noteOnGroup(g rollout.Group[*hostRun]) string {
	draining := filter(g.Hosts, func(h *hostRun) bool { return h.plansChanges() && h.hasBefore() })
	last, hasLast := f.drainer.LastHost(g)
	drainsLast := hasLast && slices.Contains(draining, last)
	drainsAll := len(draining) == len(g.Hosts) && (len(draining) == 1 || f.Batch.Covers(len(draining)))
	inService := filter(g.Hosts, func(h *hostRun) bool {
		c := f.drainer.Condition(h)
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
	case len(draining) == len(g.Hosts) && !f.Batch.IsSet() && f.pace() == (rollout.Pace{}):
		return "golem leaves one host of the group " + g.Name + " in service until another is back."
	}
	return ""
}

func (f *Fleet) warnOfLastHost(g rollout.Group[*hostRun], last *hostRun) string {
	others := filter(g.Hosts, func(h *hostRun) bool { return h != last })
	warning := "Warning: " + last.Name + " is the last fit host of the group " + g.Name + ". The others: " + f.describeConditions(others) + ". "
	if slices.ContainsFunc(others, (*hostRun).plansChanges) {
		warning += "golem changes them first. If none is fit then, "
	} else {
		warning += "So "
	}
	warning += "the group does not serve while " + last.Name + " is drained."
	isAllowed := f.DrainLast || f.Batch.Covers(len(g.Hosts))
	if isAllowed || f.Command.IsUndo || last.isDestroy() {
		return warning
	}
	if busy := filter(others, (*hostRun).wasLockedForPlan); len(busy) > 0 {
		return warning + " An unattended run skips " + last.Name + " instead. " + adviceToWait(busy)
	}
	return warning + " An unattended run skips " + last.Name + " instead, unless you pass --drain-last or --no-hooks."
}

// wasLockedForPlan reports whether another run held the host's journal when this run planned.
func (h *hostRun) wasLockedForPlan() bool {
	return h.hasTarget(func(t *target) bool {
		return t.firstOutcome != nil && t.firstOutcome.Code == exitLocked && t.firstOutcome.Paused == nil
	})
}

func adviceToWait(busy []*hostRun) string {
	return "Another run is at work on " + joinNames(busy) + ": wait until it has ended, and then try again."
}

// describeConditions lists hosts with the reasons why they do not serve, like "web1, web2 (it was not reached)".
func (f *Fleet) describeConditions(hosts []*hostRun) string {
	groups := groupBy(hosts, func(h *hostRun) string {
		switch c := f.drainer.Condition(h); {
		case c.Cause != "":
			return plan.Printable(c.Cause)
		case c.IsPaused:
			return "it is paused"
		}
		return "it is drained"
	})
	return strings.Join(convertEach(groups, func(g *group[*hostRun]) string { return abbreviateNames(g.targets) + " (" + g.key + ")" }), "; ")
}

// drainDecisions returns the report's sentences on the hosts that were brought back, or skipped to keep a group serving.
func drainDecisions(hosts []*hostRun) (sentences []string) {
	if back := filter(hosts, func(h *hostRun) bool { return h.drain.wasFound && h.drain.wasBroughtBack }); len(back) > 0 {
		sentences = append(sentences, "Brought back after an earlier rollout: "+joinNames(back)+".")
	}
	for _, h := range hosts {
		for _, warning := range h.drain.warnings {
			sentences = append(sentences, plan.Printable(h.Name+" could not be brought back ahead of its run: "+warning))
		}
	}
	if spared := filter(hosts, func(h *hostRun) bool { return h.drain.isSpared }); len(spared) > 0 {
		advice := "Mend another host first. Or pass --no-hooks to change it while it serves, or --drain-last to drain it anyway."
		if busy := filter(hosts, (*hostRun).wasLockedForPlan); len(busy) > 0 {
			advice = adviceToWait(busy)
		}
		sentences = append(sentences, "Skipped, because no other host of its group is fit and in service: "+joinNames(spared)+". "+advice)
	}
	return sentences
}

// showDrained lists the hosts that remain drained, with the commands that return each to service.
func (f *Fleet) showDrained(out *plan.Printer) error {
	drained := filter(f.hosts, f.isDrained)
	if len(drained) == 0 {
		return nil
	}
	err := errors.Join(out.Printf("\n"), out.Say("Left drained: %s.", joinNames(drained)))
	waiting := filter(drained, func(h *hostRun) bool { return !f.drainer.Condition(h).IsRetired })
	for _, h := range waiting {
		for _, words := range h.rolloutConfig().After {
			line := host.CommandText(append(append([]string{"env"}, h.hookEnv()...), words...))
			err = errors.Join(err, out.Printf("  to bring %s back: %s\n", plan.Printable(h.Name), plan.Printable(line)))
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
