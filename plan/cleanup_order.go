package plan

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golem/reconcilers/port"
)

// Sweep plans the removal of resources that golem created implicitly and no longer needs, like parent directories.
func Sweep(ctx context.Context, w *port.World) (turns []*port.Turn, err error) {
	for _, t := range port.Types() {
		if t.ByProducts.Sweep == nil {
			continue
		}
		swept, err := t.ByProducts.Sweep(ctx, w)
		if err != nil {
			return nil, err
		}
		turns = append(turns, swept...)
	}
	return turns, nil
}

// SortWave orders the removals at the end of a run: first resources that may hold files, then paths (deepest
// first), then users and groups, and finally the parent directories of homes.
func SortWave(turns []*port.Turn) {
	ranks := map[*port.Turn]int{}
	others := map[string][]*port.Turn{} // for each resource type, the planned changes of all other types
	for _, t := range turns {
		rank := port.TypeOf(t.Sort).ByProducts.Rank
		if rank == nil {
			continue
		}
		if others[t.Sort] == nil {
			others[t.Sort] = slices.DeleteFunc(slices.Clone(turns), func(o *port.Turn) bool { return o.Sort == t.Sort })
		}
		ranks[t] = rank(t, others[t.Sort])
	}
	slices.SortStableFunc(turns, func(a, b *port.Turn) int {
		return cmp.Or(
			ranks[a]-ranks[b], strings.Compare(a.Sort, b.Sort), strings.Compare(b.Resource, a.Resource),
			afterByProduct(a)-afterByProduct(b),
		)
	})
}

// afterByProduct returns a sort key for two changes to the same path. Removing a directory that golem created there as a
// parent (0) must come before restoring the file that the path had before golem (1).
func afterByProduct(t *port.Turn) int {
	if t.Sort == port.PathSort && !t.ByProduct() {
		return 1
	}
	return 0
}

// TellByProduct returns the plan's entry for a change that no glyph declares, like the removal of an unused dependency.
// It returns nil if there is nothing to show.
func TellByProduct(t *port.Turn) *port.ByProduct {
	tell := port.TypeOf(t.Sort).ByProducts.TellByProduct
	if tell == nil || !t.ByProduct() {
		return nil
	}
	return tell(t)
}
