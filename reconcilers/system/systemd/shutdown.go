package systemd

import (
	"context"
	"errors"
	"os/exec"
	"strings"
	"syscall"

	"golem/reconcilers/host"
)

// IsShuttingDown reports whether systemd is stopping the host. A shutdown sends SIGTERM to every process of golem's
// service or session, which can end systemctl before it answers. IsShuttingDown then asks again.
func IsShuttingDown(ctx context.Context, h *host.Host) bool {
	const attempts = 20
	for range attempts {
		out, err := Query(ctx, h, "is-system-running") // exits non-zero for every state but "running"
		if !wasTerminated(err) {
			return strings.TrimSpace(string(out.Stdout)) == "stopping"
		}
	}
	return false
}

// wasTerminated reports whether a command died of a signal with which systemd stops a service or a session.
func wasTerminated(err error) bool {
	exit, hasRun := errors.AsType[*exec.ExitError](err)
	if !hasRun {
		return false
	}
	status, isKnown := exit.Sys().(syscall.WaitStatus)
	return isKnown && (status.Signal() == syscall.SIGTERM || status.Signal() == syscall.SIGHUP)
}
