package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golem/internal/flock"
	"golem/reconcilers/host/linux"
)

// runMarked runs a command so that, if golem is killed, the next run can wait for it (see AwaitCommands). It writes the
// command's process group id to the file Host.Running, and lets the command inherit a lock on that file.
func (h *Host) runMarked(cmd *exec.Cmd) error {
	if h.Running == "" {
		return cmd.Run()
	}
	// Open the file read-only: the command inherits it, and may run as another user.
	mark, err := os.OpenFile(h.Running, os.O_RDONLY|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return fmt.Errorf("mark the command: %w", err)
	}
	defer mark.Close()
	if err := flock.Try(mark); err != nil {
		return fmt.Errorf("mark the command: %s: %w", h.Running, err)
	}
	linux.LabelForChildren(mark)
	cmd.ExtraFiles = append(cmd.ExtraFiles, mark)
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := os.WriteFile(h.Running, fmt.Appendf(nil, "%-20d\n", cmd.Process.Pid), 0o600); err != nil {
		return errors.Join(fmt.Errorf("mark the command: %w", err), cmd.Cancel(), cmd.Wait())
	}
	err = cmd.Wait()
	// Unlock explicitly, because a daemon may have inherited the descriptor from the command.
	return errors.Join(err, flock.Unlock(mark), os.Remove(h.Running))
}

// AwaitCommands waits for a command that is still running after golem was killed. The command has ended once its lock on
// Host.Running is free, or its process group is gone.
func (h *Host) AwaitCommands(ctx context.Context, limit time.Duration) error {
	if h.Running == "" {
		return nil
	}
	mark, err := os.OpenFile(h.Running, os.O_RDWR|syscall.O_NOFOLLOW, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("look for commands that still run: %w", err)
	}
	defer mark.Close()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for flock.Try(mark) != nil {
		group := markedGroup(mark)
		if group > 0 && errors.Is(syscall.Kill(-group, 0), syscall.ESRCH) {
			break
		}
		select {
		case <-ctx.Done():
			return &OutlivedError{Group: group}
		case <-time.After(50 * time.Millisecond):
		}
	}
	if err := os.Remove(h.Running); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("clear the mark of a command: %w", err)
	}
	return nil
}

// markedGroup reads the process group from the Host.Running file. It returns 0 if none has been written yet.
func markedGroup(mark *os.File) int {
	var text [21]byte
	n, _ := mark.ReadAt(text[:], 0)
	var group int
	if _, err := fmt.Sscan(string(text[:n]), &group); err != nil {
		return 0
	}
	return group
}

// An OutlivedError reports that a command from a killed run is still running.
type OutlivedError struct{ Group int }

func (e *OutlivedError) Error() string {
	return fmt.Sprintf("recover: a command that the interrupted run started still runs (process group %d)", e.Group)
}

// Hint explains how to inspect the command.
func (e *OutlivedError) Hint() string {
	return fmt.Sprintf("look at it with: ps -o pid,etime,args -g %d; run golem again when it has ended", e.Group)
}
