package containers

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/single"
)

// Verify implements single.Verifier.
// Enact has waited for the container's state, and a container may end at any time after that.
func (containers) Verify(context.Context, *port.World, single.Change[containerState]) error {
	return nil
}

// Verify implements single.Verifier. An engine creates or removes a network whole, or fails; another look would cost two calls.
func (networks) Verify(context.Context, *port.World, single.Change[networkState]) error { return nil }
