package reconcilers

import (
	"cmp"
	"slices"
	"strings"

	"golem/reconcilers/port"
)

// SortWave puts the turns of a run's last wave in order: what may hold files first, then paths,
// deepest first, then users and groups, and at last what lies above the users' homes.
func SortWave(turns []*port.Turn) {
	ranks := map[*port.Turn]int{}
	others := map[string][]*port.Turn{} // by the sort that they are not of
	for _, t := range turns {
		r, ok := Reconcilers[t.Sort].(port.Ranker)
		if !ok {
			continue
		}
		if others[t.Sort] == nil {
			others[t.Sort] = slices.DeleteFunc(slices.Clone(turns), func(o *port.Turn) bool { return o.Sort == t.Sort })
		}
		ranks[t] = r.Rank(t, others[t.Sort])
	}
	slices.SortStableFunc(turns, func(a, b *port.Turn) int {
		return cmp.Or(
			ranks[a]-ranks[b], strings.Compare(a.Sort, b.Sort), strings.Compare(b.Resource, a.Resource),
			afterByProduct(a)-afterByProduct(b),
		)
	})
}

// afterByProduct ranks the turns on one path: a parent directory goes before an original takes its place.
func afterByProduct(t *port.Turn) int {
	if t.Sort == port.PathSort && !t.ByProduct() {
		return 1
	}
	return 0
}

// TellByProduct says what becomes of a by-product that a turn is about; nil where the plan has
// nothing to say of it.
func TellByProduct(t *port.Turn) *port.ByProduct {
	own, ok := Reconcilers[t.Sort].(port.ByProductTeller)
	if !ok || !t.ByProduct() {
		return nil
	}
	return own.TellByProduct(t)
}
