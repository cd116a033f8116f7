package backup

import (
	"context"
	"errors"
	"os"

	"golem/reconcilers/backup/interlock"
)

// withLock calls work once no other backup or restore runs, and no program of a killed one. If work gives way to a run of
// golem, withLock unlocks, waits for that run, and calls work again. The lock lasts until the host is closed.
func withLock(ctx context.Context, sys system, isRestore bool, work func(*interlock.Lock) error) error {
	for _, dir := range []string{sys.dirs.pending, sys.dirs.filled, sys.dirs.manual} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	lock, err := interlock.Open(sys.host, sys.dirs.state, func(text string) { sys.out.beginf("%s", text) })
	if err != nil {
		return err
	}
	sys.host.AtClose = append(sys.host.AtClose, lock.Close)
	for {
		if err := lock.Acquire(ctx, isRestore); err != nil {
			return err
		}
		sys.host.Running = sys.dirs.run + "/golem-restic.running"
		if err := sys.host.AwaitCommands(ctx, commandTimeout); err != nil {
			return err
		}
		if isRestore {
			err = lock.Restore(ctx, func() error { return work(lock) })
		} else {
			err = work(lock)
		}
		if !errors.Is(err, interlock.ErrGaveWay) {
			return err
		}
		if err := lock.StepAside(ctx); err != nil {
			return err
		}
	}
}
