package command

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/single"
)

// Verify implements single.Verifier.
// A command's exit code is its result, and its guards may have effects of their own, so they do not run twice.
func (commands) Verify(context.Context, *port.World, single.Change[State]) error { return nil }
