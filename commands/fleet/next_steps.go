package fleet

import (
	"errors"
	"slices"
	"strings"

	"golem/apply/revisions"
	"golem/commands/fleet/rollout"
	"golem/plan"
	"golem/reconcilers/host"
)

// nextSteps has the commands with which the user brings all hosts to one release, after a rollout has left them on two,
// or has left a host worse through another.
type nextSteps struct {
	RollBack []string // these commands undo the new release, in this order
	GoOn     string   // this command applies the new release to all hosts; "" if golem cannot name one
	lacksVar bool     // GoOn omits the user's --var flags, whose values may be secret
}

// findNextSteps returns the zero value if the finished rollout leaves no such choice to the user.
func findNextSteps(f *Fleet) nextSteps {
	isRollback := f.Command.Words[0] == "rollback"
	isHeld := func(t *target) bool { return len(t.staysFor) > 0 || (isRollback && t.isHeld) }
	if !slices.ContainsFunc(f.targets, func(t *target) bool { return isHeld(t) || len(t.health.worse) > 0 }) {
		return nextSteps{}
	}
	var steps nextSteps
	// The undo of a host often fails because its old version needs the old version of another host. So that one goes first.
	for _, stage := range f.order.NeededFirst() {
		for _, g := range groupUndoArgs(stage, f.Command) {
			line := "golem " + f.hostFlagsFor(g.targets) + " " + g.key
			if f.Batch.IsSet() && len(g.targets) > 1 {
				line += " --batch " + f.Batch.String()
			}
			if g.targets[0].SkipsHooks {
				line += " --no-hooks"
			}
			steps.RollBack = append(steps.RollBack, line)
		}
	}
	if len(steps.RollBack) == 0 && !isRollback {
		return nextSteps{}
	}
	if f.SavedPlan == nil {
		steps.GoOn, steps.lacksVar = "golem "+f.HostFlags+" "+host.CommandText(goOnArgs(f.Command, f.Batch, f.RollbackAll)), f.Command.HasVars
		if f.Hosts[0].SkipsHooks {
			steps.GoOn += " --no-hooks"
		}
	}
	return steps
}

// groupUndoArgs groups the hosts' scrolls by their undoArgs. The groups have each host's scrolls in the order of an undo.
func groupUndoArgs(hosts []*hostRun, c Command) (groups []*group[*target]) {
	var steps [][]*target // by the number of scrolls that stay on a host after the step
	for _, h := range hosts {
		for i, t := range rollout.InOrder(h.targets(), c.IsUndo) {
			if i == len(steps) {
				steps = append(steps, nil)
			}
			steps[i] = append(steps[i], t)
		}
	}
	for _, step := range slices.Backward(steps) {
		groups = append(groups, groupBy(step, func(t *target) string { return t.undoArgs(c) })...)
	}
	return groups
}

// undoArgs returns, as shell text, the arguments of the golem command that takes the new release off the host. It returns
// "" if the host does not have that release.
func (t *target) undoArgs(c Command) string {
	switch {
	case c.Words[0] == "rollback":
		isBack := t.applyOutcome.isComplete() && !t.isUndone
		hasWork := t.hasStarted || t.hasPendingPlan() || t.hasFailed()
		if isBack || !hasWork {
			return ""
		}
		words := slices.Concat(t.command.Words, t.command.repeatableFlags())
		if t.command.Name != "" {
			words = slices.Insert(words, 1, "--name", t.command.Name)
		}
		if t.past == nil && c.Selection.Commit != "" { // golem could not ask the host for that commit's revision
			words = append(words, "--commit", c.Selection.Commit)
		}
		return host.CommandText(words)
	case !t.keepsChanges() || t.firstOutcome.Run == nil:
		return ""
	case c.IsUpgrade:
		return "rollback --upgrade"
	}
	return revisions.Selection{}.UndoArgs(&revisions.PastRun{Lineage: t.firstOutcome.Run.Name, Before: t.firstOutcome.Run.Revision})
}

// goOnArgs returns the arguments that repeat a command or, if it is a rollback, that apply the undone release again.
func goOnArgs(c Command, batch rollout.BatchSize, rollbackAll bool) []string {
	word, flags := c.Words[0], c.repeatableFlags()
	switch {
	case word == "rollback" && c.IsUpgrade:
		word, flags = "upgrade", nil
	case word == "rollback":
		word, flags = "apply", nil
	case c.Name != "":
		flags = append(flags, "--name", c.Name)
	}
	if word != "destroy" {
		flags = append(flags, "--again")
	}
	if batch.IsSet() {
		flags = append(flags, "--batch", batch.String())
	}
	if rollbackAll {
		flags = append(flags, "--rollback-all")
	}
	return slices.Concat([]string{word}, flags, c.Inputs)
}

// repeatableFlags returns the command's flags for a person who runs it again, so without those for unattended runs.
func (c Command) repeatableFlags() (flags []string) {
	for _, flag := range c.Flags {
		name, value, hasValue := strings.Cut(flag, "=")
		switch {
		case slices.Contains([]string{"--auto-approve", "--json", "--quiet", "--no-repeat", "--again", "--inventory"}, name):
		case !hasValue || value == "true":
			flags = append(flags, name)
		case name == "--to":
			flags = append(flags, name, value)
		default:
			flags = append(flags, flag)
		}
	}
	return flags
}

func (s nextSteps) show(out *plan.Printer) (err error) {
	say := func(sentence string, commands ...string) {
		err = errors.Join(err, out.Printf("\n"), out.Say("%s", sentence))
		for _, line := range commands {
			err = errors.Join(err, out.Printf("  %s\n", plan.Printable(line)))
		}
	}
	if len(s.RollBack) > 1 {
		say("To roll back, run these commands in order. Requests may fail until the last one is done:", s.RollBack...)
	} else if len(s.RollBack) == 1 {
		say("To roll back, run:", s.RollBack...)
	}
	switch {
	case s.lacksVar:
		say("To go on with the new release, correct any mistake in it, and run this with your --var flags:", s.GoOn)
	case s.GoOn != "":
		say("To go on with the new release, correct any mistake in it, and run:", s.GoOn)
	case len(s.RollBack) > 0:
		say("To go on with the new release, correct any mistake in it, and make a new plan.")
	}
	return err
}
