package health

import (
	"context"

	"golem/reconcilers/port"
)

// FailedUnits is like Check, but runs only the unit:NAME checks, and no configuration tests.
func FailedUnits(ctx context.Context, w *port.World, ignore []string) ([]Failure, error) {
	v, err := readView(ctx, w.Host)
	if err != nil {
		return nil, err
	}
	_, failed, err := v.checkUnits(ctx, w, Scope{All: true, Ignore: ignore})
	return sorted(failed), err
}
