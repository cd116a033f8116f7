package apply

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// Confirm configures --confirm-within: the run is rolled back unless somebody confirms it in time.
type Confirm struct {
	Within  time.Duration // measured from the end of the run
	Program string        // the path of this binary, which is copied next to the journal
	Args    []string      // the arguments with which the copied binary rolls the run back
	// Risky lists the glyphs that may cut off the ssh login, and so have made golem ask for a confirmation.
	// Risky is nil if the user has asked for the confirmation with --confirm-within.
	Risky []scrolls.Key
}

// armRollback installs the systemd units that roll back an unconfirmed --confirm-within run. Call it before the first
// change. For any run, it first cancels an earlier run's unfinished reboot, whose checks must not judge this run.
func (e *engine) armRollback(ctx context.Context) error {
	c := e.Confirm
	if err := cancelAbandonedReboot(ctx, e.Options); err != nil {
		return err
	}
	if c == nil {
		return e.testRebootCopy(ctx)
	}
	program, err := e.Journal.Pin(c.Program)
	if err != nil {
		return err
	}
	armed := &plan.Pending{
		Lineage: e.Lineage, Command: e.Run.Command, Revision: e.plan.Revision + 1,
		Unit: rollbackUnitName(e.Journal.Path()), Within: c.Within,
	}
	err = checks.Arm(ctx, e.Host, checks.Rollback{
		Name: armed.Unit, Argv: append([]string{program}, c.Args...),
		About: fmt.Sprintf("the %s of %s", e.Run.Command, e.Lineage), Delay: c.Within,
	})
	if err != nil {
		return errors.Join(err, checks.Disarm(context.WithoutCancel(ctx), e.Host, armed.Unit, true), e.Journal.Unpin())
	}
	e.record.pendingRollback = armed
	condition := "you confirm"
	if c.Risky != nil {
		condition = "golem can log in again"
	}
	e.events.emit(Event{Type: "armed", Message: fmt.Sprintf("rolled back unless %s within %s", condition, plan.Lasting(c.Within))})
	return nil
}

// testRebootCopy refuses a run with --reboot, unless systemd can run the copy of golem that would roll it back after the boot.
func (e *engine) testRebootCopy(ctx context.Context) error {
	program := e.Host.Run.RebootProgram
	if program == "" {
		return nil
	}
	if err := testCopy(ctx, e.Journal, e.Host, rebootUnitName(e.Journal.Path()), program); err != nil {
		return fmt.Errorf("set up the checks after the reboot: %w", err)
	}
	return nil
}

// TestRollbackCopy returns an error unless systemd can run the copy of golem that would roll an unconfirmed run back.
func TestRollbackCopy(ctx context.Context, j *state.Journal, h *host.Host, program string) error {
	if j.Pinned() { // an unfinished reboot still needs its copy, which systemd has run
		return nil
	}
	return testCopy(ctx, j, h, rollbackUnitName(j.Path()), program)
}

func testCopy(ctx context.Context, j *state.Journal, h *host.Host, unit, program string) error {
	pinned, err := j.Pin(program)
	if err == nil {
		err = checks.PrepareCopy(ctx, h, unit, pinned)
	}
	return errors.Join(err, j.Unpin())
}

// rollbackUnitName returns the name of the systemd units that roll back an unconfirmed run. Each journal has its own.
func rollbackUnitName(journal string) string {
	sum := sha256.Sum256([]byte(journal))
	return "golem-return-" + hex.EncodeToString(sum[:4])
}

// disarmIfUnchanged cancels the rollback of --confirm-within if the run left no change applied. Otherwise it adds the
// deadline to the report.
func (e *engine) disarmIfUnchanged(ctx context.Context) error {
	if e.record.pendingRollback == nil {
		return nil
	}
	snap, err := e.Journal.Snapshot()
	if err != nil {
		return err
	}
	if snap.Pending != nil {
		e.report.Pending = e.record.pendingRollback.JSON()
		return nil
	}
	return removeRollbackUnit(context.WithoutCancel(ctx), e.Journal, e.Host, e.record.pendingRollback.Unit, true)
}

// removeStaleUnits removes the rollback units that a crashed confirmation, rollback or reboot left behind.
func removeStaleUnits(ctx context.Context, j *state.Journal, h *host.Host) error {
	if !j.Pinned() || checks.CanRollBack(h) != nil {
		return nil
	}
	snap, err := j.Snapshot()
	if err != nil || snap.Pending != nil {
		return err
	}
	reboots, err := readRebootLog(j)
	if err != nil || reboots.isArmed() {
		return err
	}
	if len(reboots) > 0 {
		if err := checks.Disarm(ctx, h, rebootUnitName(j.Path()), true); err != nil {
			return err
		}
	}
	return removeRollbackUnit(ctx, j, h, rollbackUnitName(j.Path()), true)
}

// removeRollbackUnit removes a systemd rollback unit and, unless a reboot still needs it, the copy of golem that it
// runs. With waiting set, it also stops the service, so a caller running inside that service must pass false.
func removeRollbackUnit(ctx context.Context, j *state.Journal, h *host.Host, unit string, waiting bool) error {
	if err := checks.Disarm(ctx, h, unit, waiting); err != nil {
		return err
	}
	if err := h.Sync(); err != nil {
		return err
	}
	if reboots, err := readRebootLog(j); err != nil || reboots.isArmed() {
		return err // keep the copy of golem: the checks after the reboot need it
	}
	return j.Unpin()
}

// setPending journals that a run waits for its confirmation or rollback.
func setPending(tx *state.Tx, run int64, p *plan.Pending) error {
	body, err := json.Marshal(p)
	if err != nil {
		return fmt.Errorf("journal that the run is to be rolled back: %w", err)
	}
	return tx.SetPending(&state.Pending{Run: run, Body: body})
}

// readPending returns a snapshot of the journal, and the run that awaits confirmation or rollback, if any.
func readPending(j *state.Journal) (*state.Snapshot, *plan.Pending, error) {
	snap, err := j.Snapshot()
	if err != nil {
		return nil, nil, err
	}
	p, err := plan.ReadPending(snap.Pending)
	return snap, p, err
}

// timeLeft returns the time left to confirm a run. It is 0 after a reboot, or if the run broke a check.
func timeLeft(p *plan.Pending, h *host.Host) time.Duration {
	if p == nil || p.Worse || p.Boot != h.BootID() {
		return 0
	}
	return max(p.Due-checks.Uptime(h), 0)
}

// A PendingError means that an earlier run still awaits confirmation.
type PendingError struct{ Pending *plan.Pending }

func (e *PendingError) Error() string {
	return "not applied: " + e.Pending.Sentence()
}

// Hint names the golem commands that confirm or roll back the pending run.
func (*PendingError) Hint() string {
	return "golem confirm keeps it; golem recover --unconfirmed rolls it back now"
}

// CheckNonePending returns a PendingError if a run awaits confirmation, even after its deadline.
func CheckNonePending(snap *state.Snapshot) error {
	p, err := plan.ReadPending(snap.Pending)
	if err != nil || p == nil {
		return err
	}
	return &PendingError{p}
}

// A ReturnedError refuses a scroll that was rolled back earlier, as unconfirmed or for failing a post-reboot check.
type ReturnedError struct{ Revision *state.Revision }

func (e *ReturnedError) Error() string {
	why := "nobody confirmed it"
	if causeOfAutoRollback(e.Revision) == causeFailedAfterReboot {
		why = "a check failed after the reboot"
	}
	return fmt.Sprintf("not applied: this same scroll was rolled back at %s, because %s (%s@%d)",
		formatTime(e.Revision.At), why, e.Revision.Lineage, e.Revision.Number)
}

// Hint explains how to apply the scroll anyway.
func (e *ReturnedError) Hint() string {
	if causeOfAutoRollback(e.Revision) == causeFailedAfterReboot {
		return "golem history shows what failed; change the scroll, approve it at a terminal, or add --again"
	}
	return "change the scroll, approve it at a terminal, or apply it with --again or --confirm-within"
}

// ErrNothingPending is returned when no run awaits confirmation.
var ErrNothingPending = errors.New("no run is waiting for confirmation")

// A Confirmed is a run that somebody confirmed.
type Confirmed struct {
	Lineage  string `json:"lineage"`
	Revision int    `json:"revision"`
	// Recovered is set if the run had been interrupted. Its unfinished leaf was undone.
	Recovered *Recovered `json:"recovered"`
	// Part is the new revision that records the changes still applied after an unfinished rollback, or else 0.
	Part int `json:"part,omitempty"`
}

// ConfirmRun keeps the run that awaits confirmation, and cancels its rollback. If an unfinished rollback has already
// undone part of the run, a new revision records the changes that are still applied.
func ConfirmRun(ctx context.Context, o Options) (*Confirmed, error) {
	recovered, err := newRecoverer(o, newEmitter(o)).recover(ctx)
	if err != nil {
		return nil, err
	}
	snap, p, err := readPending(o.Journal)
	if err != nil {
		return nil, err
	}
	if p == nil {
		return nil, ErrNothingPending
	}
	steps, err := o.Journal.StepsOf(snap.Pending.Run)
	if err != nil {
		return nil, err
	}
	undone := slices.DeleteFunc(steps, func(s *state.Step) bool {
		return s.Status != state.Reversed || decodeCause(s.Detail) != causeOfPending(p)
	})
	rev := &state.Revision{Lineage: p.Lineage, Outcome: outcomePartial, Leaves: rolledBackLeaves(undone, p)}
	// After this commit the run is safe: a rollback that starts later finds nothing pending.
	err = o.Journal.Do(func(tx *state.Tx) error {
		if err := tx.SetPending(nil); err != nil || len(undone) == 0 {
			return err
		}
		o.Run.Lineage = p.Lineage
		if err := tx.Begin(&o.Run); err != nil {
			return err
		}
		rev.Run = o.Run
		return CommitWithOldSettings(tx, o.Journal, rev, p.Revision)
	})
	if err != nil {
		return nil, err
	}
	return &Confirmed{p.Lineage, p.Revision, recovered, rev.Number}, errors.Join(removeRollbackUnit(ctx, o.Journal, o.Host, p.Unit, true), ClearStepLogs(o.Journal, o.Host))
}

// warnOfLastingCommands warns of each new command that the rollback of --confirm-within could not undo.
func (e *engine) warnOfLastingCommands(ctx context.Context) {
	if e.Confirm == nil {
		return
	}
	var changes []*port.Turn
	for _, leaf := range e.plan.Leaves {
		changes = append(changes, leaf.Turns...)
	}
	changes = slices.DeleteFunc(changes, func(t *port.Turn) bool { return !t.Acts || t.Step == nil })
	for _, t := range changes {
		for _, part := range t.Step.Glyphs {
			isHarmless := e.Confirm.Risky != nil && !slices.Contains(e.Confirm.Risky, part.Key)
			if part.Old != nil || part.New == nil || isHarmless {
				continue
			}
			if why := whyRollbackLeaves(ctx, e.world, part.New, changes); why != "" {
				message := "--confirm-within cannot undo this command: " + e.Host.Secrets.Redact(why) + ". If it can lock you out, give it an `undo`."
				e.plan.Warnings = append(e.plan.Warnings, plan.Warning{Leaf: t.Leaf, Key: string(part.Key), Argument: "undo", Message: message})
			}
		}
	}
}
