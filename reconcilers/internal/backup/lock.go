package backup

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"golem/reconcilers/host"
)

// lock waits for a running backup or restore, and for the programs of a killed one. The lock lasts until the host is closed.
func lock(ctx context.Context, h *host.Host, d *dirs, out *output) error {
	for _, dir := range []string{d.pending, d.filled, d.manual} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	dir, err := os.Open(d.state)
	if err != nil {
		return err
	}
	h.AtClose = append(h.AtClose, dir.Close)
	for attempt := 0; syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil; attempt++ {
		if attempt == 1 {
			out.beginf("Waiting for a running backup or restore")
		}
		if err := h.Wait(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	h.Running = d.run + "/golem-restic.running"
	return h.AwaitCommands(ctx, commandTimeout)
}

// isBusy reports whether a backup or a restore is running.
func isBusy(d *dirs) bool {
	dir, err := os.Open(d.state)
	if err != nil {
		return false
	}
	defer dir.Close()
	return errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
