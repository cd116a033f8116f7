package reconcilers

import (
	"context"
	"time"

	"golem/reconcilers/backup/interlock"
	"golem/reconcilers/host"
	"golem/reconcilers/system/stopped"
	"golem/state"
)

// An Interlock keeps the backups of the module restic from dumping and from stopping units during a run (ADR 0144).
// Its zero value is ready for use.
type Interlock struct{ run interlock.Run }

// Announce tells the backups that a run is at work, until Close. Call it again when the run may have set up the module.
func (i *Interlock) Announce(h *host.Host) error { return i.run.Announce(h) }

// IsHeldOff reports whether a backup or a restore is at work, so that the run must call Wait before it changes the host.
func (i *Interlock) IsHeldOff(h *host.Host) bool { return i.run.IsHeldOff(h) }

// Wait returns when the run may change the host, and passes the reason for a wait to say. An urgent run interrupts a backup at
// once. lockTimeout limits only the wait for a restore by hand.
func (i *Interlock) Wait(ctx context.Context, h *host.Host, isUrgent bool, lockTimeout time.Duration, say func(text string)) error {
	return i.run.Wait(ctx, h, interlock.WaitOptions{IsUrgent: isUrgent, LockTimeout: lockTimeout, Say: say})
}

// Close lets the backups go on.
func (i *Interlock) Close() error { return i.run.Close() }

// RunningRestore returns the process of a `golem restic restore`, or nil.
func RunningRestore(h *host.Host) *state.Holder { return interlock.RunningRestore(h) }

// StoppedByBackup returns the units that a running backup or restore has stopped, and a text that also counts the containers.
// The text is "" if nothing is stopped.
func StoppedByBackup(h *host.Host) (units []string, text string) {
	all := stopped.Read(h)
	if len(all) == 0 {
		return nil, ""
	}
	units, _ = all.Split()
	return units, all.String()
}

// ResumeBackup starts the timer's backup again, if a reboot has ended a backup early. It does not wait for it.
func ResumeBackup(ctx context.Context, h *host.Host) error { return interlock.ResumeBackup(ctx, h) }
