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
	"golem/reconcilers/checks"
	"golem/reconcilers/host"
	"golem/state"
)

// Confirm says that a run is undone unless somebody confirms it in time (--confirm-within).
type Confirm struct {
	Within  time.Duration // counts from the run's end
	Program string        // this golem, of which the journal keeps a copy
	Args    []string      // what the copy is to do
}

// arm has systemd undo the run unless it is confirmed. That is in place before the run's first change.
func (e *engine) arm(ctx context.Context) error {
	c := e.Confirm
	if err := dropReboot(ctx, e.Options); err != nil || c == nil {
		return err
	}
	program, err := e.Journal.Pin(c.Program)
	if err != nil {
		return err
	}
	armed := &plan.Pending{
		Lineage: e.Lineage, Command: e.Run.Command, Revision: e.plan.Revision + 1,
		Unit: pendingUnit(e.Journal.Path()), Within: c.Within,
	}
	err = checks.Arm(ctx, e.Host, checks.Rollback{
		Name: armed.Unit, Argv: append([]string{program}, c.Args...),
		About: fmt.Sprintf("the %s of %s", e.Run.Command, e.Lineage), Delay: c.Within,
	})
	if err != nil {
		return errors.Join(err, checks.Disarm(context.WithoutCancel(ctx), e.Host, armed.Unit, true), e.Journal.Unpin())
	}
	e.record.armed = armed
	e.events.emit(Event{Type: "armed", Message: fmt.Sprintf("rolled back unless you confirm within %s", plan.Lasting(c.Within))})
	return nil
}

// pendingUnit names the units that undo a run of a journal. Each journal has its own.
func pendingUnit(journal string) string {
	sum := sha256.Sum256([]byte(journal))
	return "golem-return-" + hex.EncodeToString(sum[:4])
}

// disarmIdle disarms a run of which nothing stands. Of any other, the report says that it waits.
func (e *engine) disarmIdle(ctx context.Context) error {
	if e.record.armed == nil {
		return nil
	}
	snap, err := e.Journal.Snapshot()
	if err != nil {
		return err
	}
	if snap.Pending != nil {
		e.report.Pending = e.record.armed.JSON()
		return nil
	}
	return disarm(context.WithoutCancel(ctx), e.Journal, e.Host, e.record.armed.Unit, true)
}

// disarmLeftover removes what a confirmation, a return or a reboot that died has left behind.
func disarmLeftover(ctx context.Context, j *state.Journal, h *host.Host) error {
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
		if err := checks.Disarm(ctx, h, rebootUnit(j.Path()), true); err != nil {
			return err
		}
	}
	return disarm(ctx, j, h, pendingUnit(j.Path()), true)
}

// disarm removes what would undo a run. waiting is that of checks.Disarm.
func disarm(ctx context.Context, j *state.Journal, h *host.Host, unit string, waiting bool) error {
	if err := checks.Disarm(ctx, h, unit, waiting); err != nil {
		return err
	}
	if err := h.Sync(); err != nil {
		return err
	}
	if reboots, err := readRebootLog(j); err != nil || reboots.isArmed() {
		return err // the next boot runs the same copy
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

// readPending reads the journal, and the run that waits to be confirmed; nil for none.
func readPending(j *state.Journal) (*state.Snapshot, *plan.Pending, error) {
	snap, err := j.Snapshot()
	if err != nil {
		return nil, nil, err
	}
	p, err := plan.ReadPending(snap.Pending)
	return snap, p, err
}

// timeLeft is how long a run still waits to be confirmed. After a reboot it does not.
func timeLeft(p *plan.Pending, h *host.Host) time.Duration {
	if p == nil || p.Worse || p.Boot != h.BootID() {
		return 0
	}
	return max(p.Due-checks.Uptime(h), 0)
}

// A PendingError says that another run waits to be confirmed.
type PendingError struct{ Pending *plan.Pending }

func (e *PendingError) Error() string {
	return "not applied: " + e.Pending.Sentence()
}

// Hint says what ends the wait.
func (*PendingError) Hint() string {
	return "golem confirm keeps it; golem recover --unconfirmed rolls it back now"
}

// checkPending refuses while a run waits to be confirmed, even if its time is over.
func checkPending(snap *state.Snapshot) error {
	p, err := plan.ReadPending(snap.Pending)
	if err != nil || p == nil {
		return err
	}
	return &PendingError{p}
}

// A ReturnedError says that a scroll was undone because nobody confirmed it, or because a check failed after its reboot.
type ReturnedError struct{ Revision *state.Revision }

func (e *ReturnedError) Error() string {
	why := "nobody confirmed it"
	if causeOfReturn(e.Revision) == failedAfterReboot {
		why = "a check failed after the reboot"
	}
	return fmt.Sprintf("not applied: this same scroll was rolled back at %s, because %s (%s@%d)",
		clockText(e.Revision.At), why, e.Revision.Lineage, e.Revision.Number)
}

// Hint says how it is applied all the same.
func (e *ReturnedError) Hint() string {
	if causeOfReturn(e.Revision) == failedAfterReboot {
		return "golem history shows what failed; change the scroll, approve it at a terminal, or add --again"
	}
	return "change the scroll, approve it at a terminal, or apply it with --again or --confirm-within"
}

// ErrNothingPending says that no run waits to be confirmed.
var ErrNothingPending = errors.New("no run is waiting for confirmation")

// A Confirmed is a run that somebody confirmed.
type Confirmed struct {
	Lineage  string `json:"lineage"`
	Revision int    `json:"revision"`
	// Recovered is set if the run had been interrupted. What was in flight is undone; the rest stays.
	Recovered *Recovered `json:"recovered"`
	// Part is the revision that says what is left, if a part had been undone already; 0: all stays.
	Part int `json:"part,omitempty"`
}

// ConfirmRun keeps the run that waits to be confirmed, and removes what would have undone it. If a Return
// that could not come to its end has undone a part, a revision says what is left.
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
	rev := &state.Revision{Lineage: p.Lineage, Outcome: partial, Leaves: listReturned(undone, p)}
	// From this commit on, nothing undoes the run: a return that begins later finds nothing that waits.
	err = o.Journal.Do(func(tx *state.Tx) error {
		if err := tx.SetPending(nil); err != nil || len(undone) == 0 {
			return err
		}
		o.Run.Lineage = p.Lineage
		if err := tx.Begin(&o.Run); err != nil {
			return err
		}
		rev.Run = o.Run
		return commitUnder(tx, o.Journal, rev, p.Revision)
	})
	if err != nil {
		return nil, err
	}
	return &Confirmed{p.Lineage, p.Revision, recovered, rev.Number}, errors.Join(disarm(ctx, o.Journal, o.Host, p.Unit, true), clearStepLogs(o.Journal, o.Host))
}
