package apply

import (
	"context"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/checks"
	"golem/scrolls"
	"golem/state"
)

// A baseline is the host's health before a run. The journal stores it, so that a recovery, an automatic rollback or a
// reboot can still compare against it.
type baseline struct {
	Run      int64           `json:"run"`
	Boot     string          `json:"boot"`
	OnWorse  string          `json:"on_worse,omitempty"`
	Before   health          `json:"before"`
	Expected checks.Expected `json:"expected"` // the effects of the whole plan
}

// readBaseline returns the baseline of a run, or nil if the run recorded none.
func readBaseline(j metaReader, run int64) (*baseline, error) {
	var b *baseline
	if err := state.BaselineRow.Load(j, &b); err != nil || b == nil || b.Run != run {
		return nil, err
	}
	return b, nil
}

// store journals the baseline for a run. It does nothing if b is nil.
func (b *baseline) store(tx *state.Tx, run int64) error {
	if b == nil {
		return nil
	}
	b.Run = run
	return state.BaselineRow.Store(tx, b)
}

// healthAfterUndo is the result of the health checks after all or part of an earlier run was undone.
type healthAfterUndo struct {
	broken           []checks.Failure
	messages         []string
	requiresRollback bool // the policy demands a rollback of the whole run
}

// checkAfterUndo restarts the units that have failed since a run began, and compares the host with the run's baseline.
// leaves holds the run's outcomes after the undo. If any leaf stays applied, the plan's stops and removals are still
// expected.
func (rc *recoverer) checkAfterUndo(ctx context.Context, run int64, leaves []state.LeafOutcome) (after healthAfterUndo, err error) {
	b, err := readBaseline(rc.journal, run)
	if b == nil || b.OnWorse == ignoreWorse || !rc.host.Booted {
		return after, err
	}
	expected := checks.Expected{Rebooted: b.Boot != rc.host.BootID()}
	if slices.ContainsFunc(leaves, func(l state.LeafOutcome) bool { return l.Outcome != RolledBack }) {
		expected.Stopped, expected.Removed = b.Expected.Stopped, b.Expected.Removed
	}
	if expected.Rebooted && rc.host.Starting(ctx) { // golem may be one of the boot's jobs, so it cannot wait for them
		after.messages = []string{"The host is still booting, so golem did not compare it with before the run: golem check --host."}
		return after, nil
	}
	defer rc.events.beginActivity(Activity{What: "checking that the host still works"})()
	c := healthChecker{host: rc.host, upTime: scrolls.BuiltinPolicy.UpTime()}
	started := c.restartFailedUnits(ctx, b.Before, expected)
	worse, notes := c.brokenChecks(ctx, b.Before.withoutReplaced(leaves), expected)
	return healthAfterUndo{worse, append(started, notes...), b.OnWorse == rollBackOnWorse && len(worse) > 0}, ctx.Err()
}

// text formats the result for users. Each sentence starts with a space.
func (a healthAfterUndo) text() (text string) {
	if len(a.broken) > 0 {
		text = " The host is worse than before that run: " + strings.Join(failureLines(a.broken), "; ") + "."
	}
	for _, note := range a.messages {
		text += " " + note
	}
	return text
}

// recordFailedChecks adds the names of the failing checks to the leaves of a revision.
func (a healthAfterUndo) recordFailedChecks(leaves []state.LeafOutcome) {
	for i := range leaves {
		leaves[i].Worse = checkNames(a.broken)
	}
}

// scheduleRollback journals that a revision must be rolled back because it broke checks. If golem crashes before the
// rollback, the next run performs it.
func scheduleRollback(tx *state.Tx, rev *state.Revision, worse []checks.Failure) error {
	return setPending(tx, rev.Run.ID, &plan.Pending{
		Lineage: rev.Lineage, Command: rev.Run.Command, Revision: rev.Number, Until: rev.At,
		Worse: true, Failed: strings.Join(failureLines(worse), "\n"),
	})
}
