package checks

import (
	"context"
	"fmt"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/system/systemd"
)

// bootTime limits the wait for the end of a boot. A job that hangs must not keep the checks from running.
const bootTime = 5 * time.Minute

// CanReboot returns an error if golem cannot reboot this host.
func CanReboot(h *host.Host) error {
	why := ""
	switch {
	case !h.Booted:
		why = "this is a file tree, not a running host"
	case !h.Systemd():
		why = "this host does not run systemd, which would have to run the checks after the boot"
	case h.UID != 0:
		why = "only root can reboot the host"
	default:
		return nil
	}
	return phrases.WithHint("--reboot: "+why, "run the command without --reboot")
}

// Reboot asks systemd to reboot the host, and returns once the shutdown has begun.
func Reboot(ctx context.Context, h *host.Host) error {
	ctx = context.WithoutCancel(ctx) // the shutdown signals golem, too
	if err := systemctl(ctx, h, "reboot"); err != nil && !IsShuttingDown(ctx, h) {
		return fmt.Errorf("reboot: %w", err)
	}
	return nil
}

// IsShuttingDown reports whether systemd is stopping the host.
func IsShuttingDown(ctx context.Context, h *host.Host) bool { return systemd.IsShuttingDown(ctx, h) }

// AwaitBoot waits until the boot has ended, or for bootTime.
func AwaitBoot(ctx context.Context, h *host.Host) error {
	for waited := time.Duration(0); waited < bootTime && h.Starting(ctx); waited += systemd.LookEvery {
		if err := h.Wait(ctx, systemd.LookEvery); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// IsAtWork reports whether the systemd service that undoes an unconfirmed apply is running, or is about to start.
func IsAtWork(ctx context.Context, h *host.Host, name string) (bool, error) {
	found, err := systemd.Show(ctx, h, []string{name + ".service"})
	if err != nil {
		return false, err
	}
	return found[0].Running() || found[0].Changing() || found[0].Job != "", nil
}

// afterBootText returns the unit file of the service that checks the host after a reboot. That service waits for the boot to
// finish, so it uses Type=exec: the boot would wait for a oneshot service, and the two would deadlock.
func (r Rollback) afterBootText() string {
	return "# Made by golem --reboot; it removes itself.\n[Unit]\nDescription=Run golem's checks after the reboot\n" + r.orderText() +
		"[Service]\nType=exec\nExecStart=" + systemd.CommandLine(r.Argv) + "\n" + serviceEnd
}
