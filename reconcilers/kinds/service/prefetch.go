package service

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
	"golem/state"
)

// maxPrefetchAge is how long prefetched units may lie unused. After a download or a wait for apt, golem asks systemd again.
const maxPrefetchAge = time.Second

// prefetch loads the declared units into w's cache in the background, so that Locate usually needs no query.
// Call the returned function before planning: it waits for systemd's answer.
func prefetch(ctx context.Context, w *port.World, declared []*scrolls.Glyph, snap *state.Snapshot) (wait func()) {
	var names []string
	for _, g := range declared {
		if g.Kind == Kind.Name {
			names = append(names, declaredName(g))
			names = append(names, recordedTriggers(snap.Records[host.RecordKey(Sort, declaredName(g))])...)
		}
	}
	if len(names) == 0 || !w.Host.Systemd() {
		return func() {}
	}
	var query sync.WaitGroup
	var answered time.Time
	fork := w.Fork()
	query.Go(func() {
		defer fork.Close()
		_, _ = systemd.FindAll(ctx, fork, names...) // after a failure, Locate asks again and reports the error
		answered = time.Now()
	})
	return func() {
		query.Wait()
		if time.Since(answered) > maxPrefetchAge {
			systemd.Invalidate(w)
		}
	}
}

// recordedTriggers returns the sockets, timers and paths that a unit had when golem first recorded it.
func recordedTriggers(record *state.Record) []string {
	var found unitState
	if record == nil || json.Unmarshal(record.Found, &found) != nil { // Turn reports a damaged record
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(found.Beside)), func(id string) bool { return !isTrigger(id) })
}
