package process

import (
	"context"

	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// Verify checks nothing: Enact has already waited for the unit's state, and a process may end at any time after that.
func (process) Verify(context.Context, *port.World, single.Change[State]) error { return nil }
