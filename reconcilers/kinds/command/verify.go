package command

import (
	"context"

	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Verify is one of single.Hooks, and checks nothing: the exit code already showed whether the command worked.
// `unless` and `onlyif` may have side effects, so they are not repeated here.
func (commands) Verify(context.Context, *port.World, single.Change[State]) error { return nil }
