package container

import (
	"context"

	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Verify is one of single.Hooks, and checks nothing: Enact has already waited for the container's state, and a
// container may exit at any time after that.
func (containers) Verify(context.Context, *port.World, single.Change[containerState]) error {
	return nil
}

// Verify is one of single.Hooks, and checks nothing: an engine creates or removes a network completely or fails,
// and inspecting it again would cost two calls.
func (networks) Verify(context.Context, *port.World, single.Change[networkState]) error { return nil }
