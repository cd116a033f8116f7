package containers

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// stopping says that podman began to stop the container. If that podman was killed, the container stays so for as long as its
// process lives: podman does not start it then, and 4.3 removes it without ending the process.
func (c *container) stopping() bool { return c.State.Status == "stopping" }

// holdsPorts says that the ports that it publishes are in use.
func (c *container) holdsPorts() bool { return c.up() || c.stopping() }

// finishStop stops a container that is half stopped. It leaves any other alone.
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

// giveUpStuck removes a stuck or half-removed container of golem's own if the step that is undone was about to remove it: its plan
// said that the writable layer would be lost. It returns the container if that is still there.
func (o *operation) giveUpStuck(ctx context.Context, c *container) (*container, error) {
	if c == nil || !o.Undo || o.To.Make == "" || o.To.Make == o.From.Make {
		return c, nil
	}
	if err := o.finishStop(ctx, c); !isStuck(err) && c.State.Status != statusRemoving {
		return c, err
	}
	return nil, o.remove(ctx, c)
}

// A stuckError says that a container is half stopped for good. Podman 3.0 can only remove such a one.
type stuckError struct{ name string }

func isStuck(err error) bool { return errors.As(err, new(*stuckError)) }

func (e *stuckError) Error() string {
	return fmt.Sprintf("stop the container %s: podman was interrupted while it stopped it, and this version can only remove it now", e.name)
}

// Hint says how to get rid of the container.
func (e *stuckError) Hint() string {
	return "save what you need of it with podman cp, then run: podman rm --force " + e.name
}
