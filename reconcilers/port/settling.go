package port

import (
	"context"
	"time"
)

// Settling is the answer to "have these units settled?".
type Settling int

// The answers.
const (
	NeedsFullWatch Settling = iota // asking again is useless
	NotSettledYet
	Settled // no unit can fail by itself within the rest of the watch
)

// A Settler samples just-started units once. left is the rest of their full watch.
type Settler func(ctx context.Context, units []StartedUnit, left time.Duration) Settling
