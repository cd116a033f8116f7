package statuscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/checkcmd"
	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/fleet/rollout"
	"golem/commands/status"
	"golem/plan"
	"golem/reconcilers/backup/interlock"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/state"
)

// DrainStateCommand defines the hidden command with which a rollout asks whether a host serves, and records a drain.
func DrainStateCommand() *command.Spec {
	return &command.Spec{
		Name: "drain-state", Hidden: true, Usage: "read or record whether a host is drained; golem --on runs this",
		Flags: []cli.Flag{command.JSONFlag()}, RunRemote: command.LocalOnly,
		Run: func(ctx context.Context, env *command.Env) (err error) {
			if env.Job == nil || env.Job.Drain == nil {
				return env.Usagef("only golem --on starts this")
			}
			switch request := env.Job.Drain; request.Action {
			case fleet.RecordDrain:
				return recordDrain(ctx, env, request)
			case fleet.ClearDrain:
				return writeDrain(ctx, env, max(env.Global.LockTimeout.Value, clearLockTimeout), nil)
			default:
				env.Job.Outcome.Condition, err = command.QueryJournal(env, func(journal *state.Reader) (rollout.Condition, error) {
					return (&collector{Host: &status.Host{}, env: env, journal: journal}).readCondition(ctx, request)
				})
				return errors.Join(err, ctx.Err())
			}
		},
	}
}

// clearLockTimeout is the least wait for a run, like the timer's, that has begun while the hook "after" ran.
const clearLockTimeout = time.Minute

func writeDrain(ctx context.Context, env *command.Env, wait time.Duration, d *status.Drain) error {
	journal, err := env.OpenJournalWithin(ctx, wait)
	if err != nil {
		return err
	}
	return errors.Join(status.WriteDrain(journal, d), journal.Close())
}

// recordDrain names a retiring host's scroll ahead of the destroy, so that a killed destroy also leaves the host drained.
func recordDrain(ctx context.Context, env *command.Env, request *fleet.DrainRequest) error {
	d := &status.Drain{Host: request.Host}
	err := env.WithReader(func(journal *state.Reader) error {
		earlier, err := status.ReadDrain(journal)
		if err != nil || (earlier == nil && request.Destroys == "") {
			return err
		}
		snap, err := journal.Snapshot()
		if err != nil {
			return err
		}
		present := presentScrolls(snap)
		if isRetired(earlier, present, request.Scrolls) {
			d.Destroyed = earlier.Destroyed
		} else if slices.Contains(request.Scrolls, request.Destroys) || slices.Equal(present, []string{request.Destroys}) {
			d.Destroyed = request.Destroys
		}
		return nil
	})
	if err != nil {
		return err
	}
	return writeDrain(ctx, env, env.Global.LockTimeout.Value, d)
}

// presentScrolls returns the names of the scrolls that manage something. Upgrades and golem try have no source.
func presentScrolls(snap *state.Snapshot) (names []string) {
	for _, a := range snap.Applied {
		if !slices.Contains(names, a.Lineage) && snap.Lineages[a.Lineage].Source != "" {
			names = append(names, a.Lineage)
		}
	}
	return names
}

// isRetired reports whether the host lacks its destroyed scroll, and also each scroll that the inventory now assigns.
func isRetired(d *status.Drain, present, assigned []string) bool {
	if d == nil || d.Destroyed == "" {
		return false
	}
	return !slices.Contains(present, d.Destroyed) && !hasAny(present, assigned)
}

func hasAny(present, wanted []string) bool {
	return slices.ContainsFunc(wanted, func(name string) bool { return slices.Contains(present, name) })
}

// lackedScroll returns a scroll without which the host is not fit, or "".
func lackedScroll(request *fleet.DrainRequest, present []string, isDrained bool) string {
	serves := !isDrained && hasAny(present, request.Scrolls)
	for _, name := range request.Scrolls {
		if isExcused := serves && slices.Contains(request.NewScrolls, name); !isExcused && !slices.Contains(present, name) {
			return name
		}
	}
	return ""
}

func (c *collector) readCondition(ctx context.Context, request *fleet.DrainRequest) (condition rollout.Condition, err error) {
	d, err := status.ReadDrain(c.journal)
	condition = rollout.Condition{HasAnswered: true, IsDrained: d != nil, IsPaused: c.env.CurrentPause() != nil}
	if err != nil || request.Action == fleet.ReadDrain {
		return condition, err
	}
	if c.snap, err = c.journal.Snapshot(); err != nil {
		return condition, err
	}
	present := presentScrolls(c.snap)
	condition.Fitness, condition.IsRetired = rollout.Unfit, isRetired(d, present, request.Scrolls)
	switch lacked := lackedScroll(request, present, d != nil); {
	case condition.IsRetired:
		condition.Cause = "its scroll " + d.Destroyed + " was destroyed"
	case lacked != "":
		condition.Cause = "it lacks the scroll " + lacked
	case request.NeedsScroll && len(present) == 0:
		condition.Cause = "it has no scroll"
	default:
		condition.Fitness, condition.Cause, err = c.checkFitness(ctx)
	}
	return condition, err
}

// checkFitness looks for a pending undo, a failing check, and a failed unit of a scroll.
func (c *collector) checkFitness(ctx context.Context) (fitness rollout.Fitness, cause string, err error) {
	if c.Busy = cmp.Or(c.snap.Busy, interlock.RunningRestore(c.env.Host)); c.Busy != nil {
		return rollout.Unknown, "another golem is running there", nil
	}
	applied, err := apply.AppliedChecks(c.journal, c.snap, "")
	if err != nil {
		return rollout.Unknown, "", err
	}
	if err := c.addPending(); err != nil {
		return rollout.Unknown, "", err
	}
	if c.PendingUndo {
		return rollout.Unfit, "an undo is pending", nil
	}
	if c.Pending != nil {
		return rollout.Unfit, "a run waits to be confirmed", nil
	}
	plan.LearnSecrets(&c.env.Host.Secrets, nil, c.snap, nil)
	for _, scroll := range applied {
		plan.LearnSecrets(&c.env.Host.Secrets, scroll, nil, nil)
	}
	c.world = port.NewWorld(c.env.Host, c.journal)
	defer c.world.Close()
	c.world.SetRecords(c.snap.Records)
	for _, scroll := range applied {
		for _, r := range checkcmd.RunChecks(ctx, c.env, c.world, c.snap, scroll) {
			if r.Outcome == checkcmd.Failed {
				return rollout.Unfit, fmt.Sprintf("a check of %s fails", scroll.Name), nil
			}
		}
	}
	if _, stopped := stopped.ByBackup(c.env.Host); stopped != "" {
		return rollout.Unknown, "a backup has stopped " + stopped, nil
	}
	if !c.env.Host.Booted || !c.env.Host.Systemd() {
		return rollout.Fit, "", nil
	}
	units, err := checkcmd.FailedUnits(ctx, c.env, c.world, c.snap, applied)
	if i := slices.IndexFunc(units, func(u checkcmd.FailedUnit) bool { return u.Scroll != "" }); i >= 0 {
		return rollout.Unfit, units[i].Name + " has failed", nil
	}
	return rollout.Fit, "", err
}

// addDrain adds the problem of a host that a rollout has left drained.
func (c *collector) addDrain() error {
	d, err := status.ReadDrain(c.journal)
	if d == nil {
		return err
	}
	text, next := "a rollout has drained the host; the next one brings it back if it is fit", "golem apply"
	if isRetired(d, presentScrolls(c.snap), nil) {
		text = "the host stays drained until its destroyed scroll " + d.Destroyed + " is applied again"
	}
	if c.env.Job == nil { // otherwise the controller adds --on
		next = host.CommandText([]string{"golem", "--on", d.Host, "apply"})
	}
	c.Drained = true
	c.AddProblem(status.Drained, "", text, next)
	return nil
}
