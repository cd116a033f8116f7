package container

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// stopping reports whether podman has begun to stop the container. If podman was killed meanwhile, this status lasts as
// long as the container's process: podman refuses to start the container, and 4.3 removes it without killing the process.
func (c *container) stopping() bool { return c.State.Status == "stopping" }

// holdsPorts reports whether the container currently occupies its published ports.
func (c *container) holdsPorts() bool { return c.up() || c.stopping() }

// finishStop completes an interrupted stop. It does nothing unless the container's status is "stopping".
func (o *operation) finishStop(ctx context.Context, c *container) error {
	if !c.stopping() {
		return nil
	}
	err := o.e.do(ctx, "stop the container "+c.Name, "stop", c.ID)
	switch {
	case err == nil:
		c.State.Status = "exited"
	case isRefusal(err) && strings.Contains(err.Error(), "is in state stopping"):
		return &stuckError{c.Name}
	}
	return err
}

// giveUpStuck removes a container that is stuck in "stopping" or "removing", so that an undo can recreate it. That loses
// the container's writable layer, so it only happens if the undone change was to remove the container anyway.
// It returns nil if it removed the container, and otherwise c.
func (o *operation) giveUpStuck(ctx context.Context, c *container) (*container, error) {
	undoesRemoval := o.Undo && o.To.Make != "" && o.To.Make != o.From.Make
	if c == nil || !undoesRemoval {
		return c, nil
	}
	if err := o.finishStop(ctx, c); !isStuck(err) && c.State.Status != statusRemoving {
		return c, err
	}
	return nil, o.remove(ctx, c)
}

// A stuckError reports a container that is stuck in the status "stopping". Podman 3.0 can only remove it.
type stuckError struct{ name string }

func isStuck(err error) bool { return errors.As(err, new(*stuckError)) }

func (e *stuckError) Error() string {
	return fmt.Sprintf("stop the container %s: podman was interrupted while it stopped it, and this version can only remove it now", e.name)
}

// Hint explains how to remove the container.
func (e *stuckError) Hint() string {
	return "save what you need of it with podman cp, then run: podman rm --force " + e.name
}
