package plan

import (
	"cmp"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// locateResources asks the reconcilers which resource each glyph acts on.
func (pl *planner) locateResources() {
	pl.locations = map[*scrolls.Glyph]port.Spot{}
	bySort := map[string][]*scrolls.Glyph{}
	for _, g := range pl.World.Glyphs {
		sort := port.FormOf(g).Sort
		bySort[sort] = append(bySort[sort], g)
	}
	gone := map[string][]port.Gone{}
	for i := range pl.snap.Applied {
		if a := &pl.snap.Applied[i]; a.Lineage == pl.Lineage && pl.newVersions[i] == nil && pl.selection.Has(a.Key) {
			if k := pl.plan.sharedKeys[a.Key]; k != nil && !k.isRemoved() {
				continue
			}
			gone[a.Sort] = append(gone[a.Sort], port.Gone{Applied: a, Record: pl.snap.Records[host.RecordKey(a.Sort, a.Resource)]})
		}
	}
	for _, t := range slices.SortedFunc(slices.Values(port.Types()), func(a, b *port.ResourceType) int { return cmp.Compare(a.Name, b.Name) }) {
		sort := t.Name
		spots, problems, err := t.Locate(pl.Context, pl.World, bySort[sort], gone[sort])
		if err != nil {
			pl.problems.add(err)
		}
		if len(pl.locations) == 0 {
			pl.locations = spots
		} else {
			maps.Copy(pl.locations, spots)
		}
		for _, problem := range problems {
			pl.addDiagnostic(problem.Glyph, problem.Problem, problem.Other)
			if problem.ForNow {
				pl.problems.markUnavailable(problem.Glyph.Key)
			}
		}
	}
	pl.copySharedLocations()
	for _, problem := range review(pl.Context, pl.World, pl.World.Glyphs) {
		pl.addDiagnostic(problem.Glyph, problem.Problem, problem.Other)
		if problem.ForNow {
			pl.problems.markUnavailable(problem.Glyph.Key)
		}
	}
}

// planAllTurns plans the turns of all resources. It handles resources concurrently, but one resource's turns in order.
func (pl *planner) planAllTurns() {
	type failure struct {
		at      int // index in resourceOrder
		request port.Request
		err     error
	}
	var failures []failure
	var mu sync.Mutex
	var next atomic.Int64
	var wait sync.WaitGroup
	// Each worker takes a chunk of consecutive resources, which tend to share a directory and be close in memory.
	chunkSize := 1 + len(pl.resourceOrder)/256
	for range min(runtime.GOMAXPROCS(0), 8) {
		wait.Go(func() {
			w := pl.World.Fork()
			defer w.Close()
			for from := chunkSize * int(next.Add(1)-1); from < len(pl.resourceOrder); from = chunkSize * int(next.Add(1)-1) {
				for i := from; i < min(from+chunkSize, len(pl.resourceOrder)); i++ {
					if r, err := pl.planResourceTurns(w, pl.resourceOrder[i]); err != nil {
						mu.Lock()
						failures = append(failures, failure{i, r, err})
						mu.Unlock()
					}
				}
			}
		})
	}
	wait.Wait()
	slices.SortFunc(failures, func(a, b failure) int { return a.at - b.at })
	for _, f := range failures {
		pl.addTurnError(f.request, f.err)
	}
}

// planResourceTurns plans one resource's turns, each on the predicted result of the previous one. On an error it also
// returns the request that failed.
func (pl *planner) planResourceTurns(w *port.World, res *resource) (port.Request, error) {
	var order map[scrolls.Key]int
	for i, key := range pl.layerOrder(res) {
		putLazy(&order, key, i)
	}
	record := res.record
	var foreseen any
	var previous *port.Turn
	isDeferred := false // planning a shared key failed in an earlier leaf, so a later leaf must retry it
	for _, task := range res.tasks {
		common := port.Request{
			Lineage: pl.Lineage, Leaf: pl.plan.Leaves[task.leafIndex].Path, Sort: res.sort, Resource: res.name, Order: order, NoObserve: pl.NoObserve || pl.startsLater(res),
			Shares: len(res.tasks) > 1 || task.undoFirst != nil || len(task.shares) > 0,
		}
		set := task.mergedSet(func(s *Share) bool { return s.needsReconcile() || (isDeferred && s.Declares()) })
		if isDeferred = isDeferred && len(set) == 0; pl.plan.sharedKeys != nil {
			w.Before = pl.sourceOrderFunc(task.shares)
		}
		for _, r := range task.appendRequests(make([]port.Request, 0, 1), common, set) {
			r.Record, r.Foreseen, r.Previous = record, foreseen, previous
			t, err := TypeOfRequest(r).Turn(pl.Context, w, r)
			if err != nil && task.canDeferToLaterLeaf() {
				isDeferred = true
				continue
			}
			if err != nil {
				return r, err
			}
			task.turns = append(task.turns, t)
			if previous != nil {
				previous.Memo = nil // no longer needed: free the memory
			}
			previous = t
			if t.Step != nil {
				record = t.Step.After
			}
			if t.Leaves != nil {
				foreseen = t.Leaves
			}
		}
		task.attachShares(common)
	}
	return port.Request{}, nil
}

// appendRequests appends up to three requests for the task, each based on common: one to undo an old version early, one
// to apply the glyphs in set and remove those in task.Drop, and one to forget those in task.abandon.
func (task *leafTask) appendRequests(all []port.Request, common port.Request, set []*scrolls.Glyph) []port.Request {
	if r := common; task.undoFirst != nil {
		r.Drop, r.Retires = map[scrolls.Key]*scrolls.Glyph{task.undoFirst.Key: task.undoFirst}, true
		all = append(all, r)
	}
	if r := common; len(set)+len(task.Drop) > 0 {
		r.Set, r.Drop, r.Moves, r.Via = set, task.Drop, task.Moves, task.Via
		all = append(all, r)
	}
	if r := common; len(task.abandon) > 0 {
		r.Drop, r.Leave = task.abandon, true
		all = append(all, r)
	}
	return all
}
