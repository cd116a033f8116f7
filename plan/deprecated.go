package plan

import "context"

// Told is the former name of LeafChange.
//
// Deprecated: use LeafChange.
type Told = LeafChange

// Without calls RetryWithoutUnavailable.
//
// Deprecated: use RetryWithoutUnavailable.
func Without(ctx context.Context, in Part, try func(*Choice) error) (map[string]error, error) {
	return RetryWithoutUnavailable(ctx, in, try)
}
