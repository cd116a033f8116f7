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

// A baseline is a run's first look at the host. The journal has it, so that a recovery, an automatic rollback and a reboot
// compare with the host from before the run.
type baseline struct {
	Run      int64           `json:"run"`
	Boot     string          `json:"boot"`
	OnWorse  string          `json:"on_worse,omitempty"`
	Before   health          `json:"before"`
	Expected checks.Expected `json:"expected"` // if the whole plan is carried out
}

// readBaseline returns the baseline of a run; nil if the run did not look.
func readBaseline(j metaReader, run int64) (*baseline, error) {
	var b *baseline
	if err := state.BaselineRow.Load(j, &b); err != nil || b == nil || b.Run != run {
		return nil, err
	}
	return b, nil
}

// journalBaseline journals the first look with the beginning of its run.
func (b *baseline) store(tx *state.Tx, run int64) error {
	if b == nil {
		return nil
	}
	b.Run = run
	return state.BaselineRow.Store(tx, b)
}

// An afterUndo is how the host is after the undo of an earlier run, or of a part of it.
type afterUndo struct {
	worse     []checks.Failure
	notes     []string
	rollsBack bool // the run's policy asks for the rollback of all of it
}

// lookAfterUndo starts the units that have failed since a run began, and compares the host with the run's baseline.
// leaves are the outcomes of the run after the undo. If a leaf stays, so do the stops that the plan announced.
func (rc *recoverer) lookAfterUndo(ctx context.Context, run int64, leaves []state.LeafOutcome) (after afterUndo, err error) {
	b, err := readBaseline(rc.journal, run)
	if b == nil || b.OnWorse == ignoreWorse || !rc.host.Booted {
		return after, err
	}
	expected := checks.Expected{Rebooted: b.Boot != rc.host.BootID()}
	if slices.ContainsFunc(leaves, func(l state.LeafOutcome) bool { return l.Outcome != RolledBack }) {
		expected.Stopped, expected.Removed = b.Expected.Stopped, b.Expected.Removed
	}
	if expected.Rebooted && rc.host.Starting(ctx) { // golem may be one of the boot's jobs, so it cannot wait for them
		after.notes = []string{"The host is still booting, so golem did not compare it with before the run: golem check --host."}
		return after, nil
	}
	defer rc.events.begin(Activity{What: "checking that the host still works"})()
	c := checkup{host: rc.host, upTime: scrolls.BuiltinPolicy.UpTime()}
	started := c.startFailed(ctx, b.Before, expected)
	worse, notes := c.worse(ctx, b.Before.after(leaves), expected)
	return afterUndo{worse, append(started, notes...), b.OnWorse == rollBackOnWorse && len(worse) > 0}, ctx.Err()
}

// sentences tells the result to a person. Each sentence has a space in front.
func (a afterUndo) sentences() (text string) {
	if len(a.worse) > 0 {
		text = " The host is worse than before that run: " + strings.Join(failureLines(a.worse), "; ") + "."
	}
	for _, note := range a.notes {
		text += " " + note
	}
	return text
}

// markWorse notes the failing checks in the leaves of a revision.
func (a afterUndo) markWorse(leaves []state.LeafOutcome) {
	for i := range leaves {
		leaves[i].Worse = checkNames(a.worse)
	}
}

// journalWorseRun journals that a revision is to be rolled back, because it left the host worse. If golem dies before that
// is done, the next run does it.
func journalWorseRun(tx *state.Tx, rev *state.Revision, worse []checks.Failure) error {
	return setPending(tx, rev.Run.ID, &plan.Pending{
		Lineage: rev.Lineage, Command: rev.Run.Command, Revision: rev.Number, Until: rev.At,
		Worse: true, Failed: strings.Join(failureLines(worse), "\n"),
	})
}
