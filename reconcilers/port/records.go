package port

import (
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/state"
)

// Record returns what the journal has of a resource; nil for nothing.
func (w *World) Record(sort, resource string) *state.Record {
	return w.Records[host.RecordKey(sort, resource)]
}

// HasPathRecord says whether a path has a record of its own. Its metadata is remembered there then.
func (w *World) HasPathRecord(path string) bool { return w.Record(PathSort, path) != nil }

// RecordsOf lists the records of one sort, by their resources. It looks through all records only if one of that sort has
// changed: each leaf asks, and there may be very many paths.
func (w *World) RecordsOf(sort string) []*state.Record {
	return host.Remember(w.bySort, sort, func() (all []*state.Record) {
		for _, r := range w.Records {
			if r.Sort == sort {
				all = append(all, r)
			}
		}
		slices.SortFunc(all, func(a, b *state.Record) int { return strings.Compare(a.Resource, b.Resource) })
		return all
	})
}

// SetRecords gives the world all records.
func (w *World) SetRecords(all map[string]*state.Record) {
	w.Records = all
	w.bySort.Clear()
}

// SetRecord brings the records up to what a resource has before or after a step; nil for nothing.
func (w *World) SetRecord(s *state.Step, r *state.Record) {
	w.bySort.Forget(s.Sort)
	if name := host.RecordKey(s.Sort, s.Resource); r == nil {
		delete(w.Records, name)
	} else {
		w.Records[name] = r
	}
}

// StepsSince lists the steps of TakenBack on one resource, oldest first.
func (w *World) StepsSince(sort, resource string) []*state.Step {
	var steps []*state.Step
	for _, s := range w.TakenBack {
		if s.Sort == sort && s.Resource == resource {
			steps = append(steps, s)
		}
	}
	return steps
}
