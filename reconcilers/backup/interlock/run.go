package interlock

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// RunningFile is in the state directory from the start of a backup until it has recorded its outcome.
const RunningFile = "running"

// TimerService makes the nightly backup.
const TimerService = "golem-restic.service"

const (
	// patience is the time after which an ordinary run interrupts a backup's phase.
	patience = 10 * time.Minute
	// yieldTime is the time that an interrupted backup gets to start its units.
	yieldTime = 2 * time.Minute
)

// A Run keeps backups out of their phases, from Announce until Close. Its zero value is ready for use.
type Run struct {
	signals *signals // nil while the host has no backup's state, or if golem is not root
}

// Announce tells backups that the run is at work. On a host without a backup it does nothing, so call it again when the run
// may have set one up.
func (r *Run) Announce(h *host.Host) error {
	if r.signals != nil || !h.Booted {
		return nil
	}
	s, err := openSignals(stateDirOf(h))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("look for a running backup: %w", err)
	}
	r.signals = s
	return s.raise(runSignal)
}

// Close lets the backups go on.
func (r *Run) Close() error {
	if r.signals == nil {
		return nil
	}
	return r.signals.close()
}

// IsHeldOff reports whether the run must call Wait before it changes the host. Once it is false, it stays so until Close.
func (r *Run) IsHeldOff(h *host.Host) bool {
	return r.signals != nil && (r.signals.isRaised(restoreSignal) || r.isInPhase(h))
}

// isInPhase also sees the stop of a backup by golem 1.3, which raises no signal.
func (r *Run) isInPhase(h *host.Host) bool {
	return r.signals.isRaised(phaseSignal) || len(stopped.Read(h)) > 0
}

// WaitOptions configure Run.Wait.
type WaitOptions struct {
	// IsUrgent interrupts a backup at once. Set it for a rollback or a recovery.
	IsUrgent bool
	// LockTimeout limits the wait for a restore by hand, which counts as another run.
	LockTimeout time.Duration
	// Say gets the reason for the wait, as a sentence.
	Say func(text string)
}

// Wait returns when the run may change the host. Do not hold the journal's lock meanwhile: a rollback may need it.
func (r *Run) Wait(ctx context.Context, h *host.Host, o WaitOptions) error {
	if !r.IsHeldOff(h) {
		return nil
	}
	if restore := restoreOf(r.signals); restore != nil {
		return r.waitForRestore(ctx, restore, o)
	}
	backup := "a backup, which is dumping databases"
	if units := stopped.Read(h); len(units) > 0 {
		backup = "a backup, which has stopped " + units.String()
	}
	switch {
	case o.IsUrgent:
		o.Say("Interrupting " + backup + ". The backup goes on after this run.")
		return r.interrupt(ctx, h)
	case isStartedByTimer(ctx, h):
		o.Say("Waiting for " + backup + ".")
		return r.waitForPhase(ctx, h)
	}
	o.Say("Waiting for " + backup + ". After ten minutes, golem interrupts it.")
	patient, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := r.waitForPhase(patient, h); err == nil || ctx.Err() != nil {
		return err
	}
	return r.interrupt(ctx, h)
}

// waitForPhase also waits for a run that has interrupted the phase, which would otherwise find the journal locked.
func (r *Run) waitForPhase(ctx context.Context, h *host.Host) error {
	for r.isInPhase(h) || r.signals.isRaised(interruptSignal) {
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
	return nil
}

func (r *Run) interrupt(ctx context.Context, h *host.Host) error {
	if err := r.signals.raise(interruptSignal); err != nil {
		return err
	}
	for began := time.Now(); r.isInPhase(h); {
		if time.Since(began) >= yieldTime {
			return &BusyError{"interrupt the backup: it has not given way within two minutes", "see journalctl -e -u golem-restic, and try again"}
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
	return nil
}

func (r *Run) waitForRestore(ctx context.Context, restore *state.Holder, o WaitOptions) error {
	if o.LockTimeout > 0 {
		o.Say(fmt.Sprintf("Waiting for golem restic restore (process %d).", restore.PID))
	}
	for began := time.Now(); r.signals.isRaised(restoreSignal); {
		if time.Since(began) >= o.LockTimeout {
			text := fmt.Sprintf("lock the host: golem restic restore is running as process %d, since %s", restore.PID, restore.Since)
			return &BusyError{text, "wait for it to end, or give --lock-timeout"}
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
	return nil
}

// isStartedByTimer reports whether golem runs in the service of a systemd timer.
func isStartedByTimer(ctx context.Context, h *host.Host) bool {
	own := ownService(h)
	if own == "" {
		return false
	}
	if own == "golem.service" || own == "golem-pull.service" {
		return true
	}
	units, err := systemd.ShowActivity(ctx, h, []string{own})
	return err == nil && slices.ContainsFunc(units[0].TriggeredBy, func(id string) bool { return systemd.Suffix(id) == "timer" })
}

func ownService(h *host.Host) string {
	return host.ServiceOf(filepath.Join(h.Root, "proc/self/cgroup"))
}

func stateDirOf(h *host.Host) string { return filepath.Join(h.Root, stopped.BackupStateDir) }

// RunningRestore returns the process that restores data by hand, or nil.
func RunningRestore(h *host.Host) *state.Holder {
	s, err := openSignals(stateDirOf(h))
	if err != nil {
		return nil // the host has no backup, or golem is not root
	}
	defer s.dir.Close()
	return restoreOf(s)
}

func restoreOf(s *signals) *state.Holder {
	pids := s.raisedBy(restoreSignal)
	if len(pids) == 0 {
		return nil
	}
	return &state.Holder{PID: pids[0], Since: proc.Start(pids[0]).UTC().Format(time.RFC3339)}
}

// ResumeBackup starts the timer's service if a backup has begun and not ended, and none is running.
func ResumeBackup(ctx context.Context, h *host.Host) error {
	if _, err := os.Stat(filepath.Join(stateDirOf(h), RunningFile)); err != nil || Look(stateDirOf(h)).IsBusy {
		return nil
	}
	units, err := systemd.ShowActivity(ctx, h, []string{TimerService})
	if err != nil || !units[0].Startable() {
		return err
	}
	return systemd.System.ChangeHost(ctx, h, host.QueryTimeout, "start", "--no-block", "--", TimerService)
}

// A BusyError ends a run that a backup or a restore has held off.
type BusyError struct{ text, hint string }

func (e *BusyError) Error() string { return e.text }

// Hint returns the next step for the user.
func (e *BusyError) Hint() string { return e.hint }

// Unwrap makes the error count as that of a locked journal, with the exit code 4.
func (*BusyError) Unwrap() error { return &state.LockedError{} }
