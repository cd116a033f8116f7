package port

import (
	"context"
	"path"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port/due"
	"golem/scrolls"
	"golem/state"
)

// A World is a reconciler's view of the host. During a plan, it overlays the real host with the predicted results of
// the changes planned so far. During an apply, those changes have already run, and the World shows the host itself.
//
// NewWorld sets every function field to a stub that returns false, "" or nil. The engine replaces only some:
//
//   - A plan sets all of them; see Located.
//   - An apply sets Needed, Declares, Claims, InForce and Leads. ResourceOf, Before and LeafNeeds remain stubs, although
//     Turn and Prepare are called again. To get their answers then, read Request.Planned.
//   - Crash recovery sets none, so Undo must not depend on them.
type World struct {
	Host  *host.Host
	Blobs host.Blobs
	// Records and Ledger hold the journal's entries for declared and for implicit resources (like parent directories), by
	// host.RecordKey. They include this run's changes so far. Change Records only through SetRecords and SetRecord.
	Records map[string]*state.Record
	Ledger  map[string]*state.Entry
	// LeftTo maps a resource that another scroll failed to clean up, like an unused dependency, to the name of that
	// scroll. Only runs of that scroll retry the removal.
	LeftTo map[string]string
	// MovedDirs lists the directories that an administrator moved and replaced with a link, oldest first.
	MovedDirs []state.MovedDir

	// Needed reports whether any scroll will declare a path at or below this one after the run.
	// For resources other than paths, pass a host.RecordKey.
	Needed func(path string) bool
	// ResourceOf returns the resource to which this scroll last applied the glyph key, or "". In an apply, it is a stub.
	ResourceOf func(key scrolls.Key) string
	// Declares returns the glyph, from any scroll, that will manage a single-glyph resource after the run, or nil.
	Declares func(sort, resource string) *scrolls.Glyph
	// Claims lists the glyphs, from any scroll, that will manage a real path after the run.
	Claims func(path string) []scrolls.Key
	// InForce returns the glyph, from any scroll, that will have this key after the run, or nil.
	InForce func(key scrolls.Key) *scrolls.Glyph
	// Before reports whether the first glyph precedes the second in the scroll. During an apply, it always returns false.
	Before func(key, other scrolls.Key) bool
	// Leads reports whether the glyph with the given key is declared above all glyphs for paths inside dir. Glyphs of
	// other scrolls are taken into account, too.
	Leads func(key scrolls.Key, dir string) bool
	// Glyphs lists the run's declared glyphs, in source order. It is set for a plan only.
	Glyphs []*scrolls.Glyph
	// Earlier lists the changes to the host that have been planned so far. It is set for a plan only.
	Earlier []*Turn
	// LeafNeeds reports whether the first leaf (a group of glyphs) depends on the second. During an apply, it always
	// returns false.
	LeafNeeds func(leaf, other string) bool
	// Notes are caveats that are printed with the plan. Locate may append to them.
	Notes []string
	// Located becomes true when a plan has located all glyphs. Until then, Needed, Declares, Claims, InForce and Leads
	// are stubs. It stays false in an apply.
	Located bool

	// RollsBack is true during a rollback. TakenBack lists journaled changes that it undoes, oldest first. They supply
	// earlier state that the older scroll does not declare, like a git branch's commit or whether a unit was running.
	RollsBack bool
	TakenBack []*state.Step
	// Applying is true during an apply. Reconcilers must then observe the host, and not predict its state.
	Applying bool
	// NeededBy lists the leaves that this run still applies, and that need the current leaf. It is set for an apply only.
	NeededBy []string
	// AfterChanges is true if the plan so far changes the host, and so may provide a missing requirement.
	// It is set for a plan only.
	AfterChanges bool
	// AfterArrivals is true if the plan so far changes the host other than by removing resources. It is set for a plan only.
	AfterArrivals bool
	// AfterPrograms is true if the plan so far runs programs, which may release a network port. It is set for a plan only.
	AfterPrograms bool

	// Checkpoint, if set, copies a glyph's data before a program migrates it, once in a run. It is set for an apply only, and
	// not in a rollback or an undo.
	Checkpoint func(context.Context, DataSet) error
	// Migrate, if set, calls run for a command that may migrate data. It does not if an undo would repeat a migration that
	// was cut off.
	Migrate func(g *scrolls.Glyph, run func() error) (ran bool, err error)

	// Timeout bounds one external command.
	Timeout time.Duration
	// UpTime is how long a unit must stay up after it was started, restarted or reloaded.
	UpTime time.Duration
	// Settler, if set, may end a watch before UpTime, unless WatchesInFull says that the policy names that time itself.
	Settler       Settler
	WatchesInFull bool
	// Started, if set, collects the started units, so that a single wait can verify that all stay up. If it is nil, golem
	// waits after each start.
	Started *StartedUnits
	// Due has the triggers that must still run, and an owner for each unit that golem restarts or reloads.
	Due *due.Queue

	// Overlay holds the predicted state of paths. Seen caches their observed state, without content.
	// The nodes are shared, and must not be modified.
	Overlay, Seen map[string]*host.Node
	// Glanced is a snapshot of the cached path states (Seen), shared by the goroutines that plan in parallel. It is taken
	// after all declared paths are resolved. If a file's node has a Hash, its metadata is complete, too.
	Glanced map[string]*host.Node
	// Cache holds the reconcilers' cached values until Forget is called. Access it through Remember.
	Cache *host.Cache
	// Dirs caches open directory descriptors.
	Dirs *host.Dirs

	bySort *host.Cache // the cache of RecordsOf
}

// NewWorld returns a World with no records or predictions. The caller must close it.
func NewWorld(h *host.Host, blobs host.Blobs) *World {
	if blobs == nil {
		blobs = host.NoBlobs{}
	}
	return &World{
		Host: h, Blobs: &host.LockedBlobs{Blobs: blobs}, Ledger: map[string]*state.Entry{},
		Needed:     func(string) bool { return false },
		ResourceOf: func(scrolls.Key) string { return "" },
		Declares:   func(string, string) *scrolls.Glyph { return nil },
		Before:     func(key, other scrolls.Key) bool { return false },
		Leads:      func(scrolls.Key, string) bool { return false },
		Claims:     func(string) []scrolls.Key { return nil },
		LeafNeeds:  func(leaf, other string) bool { return false },
		InForce:    func(scrolls.Key) *scrolls.Glyph { return nil },
		Timeout:    scrolls.BuiltinPolicy.Timeout,
		UpTime:     scrolls.BuiltinPolicy.UpTime(),
		Overlay:    map[string]*host.Node{}, Seen: map[string]*host.Node{},
		Cache: &host.Cache{}, bySort: &host.Cache{}, Dirs: h.NewDirs(), Due: &due.Queue{},
	}
}

// Fork returns a copy of w for reading in another goroutine. The caller must close it.
func (w *World) Fork() *World {
	own := *w
	own.Seen, own.Dirs = map[string]*host.Node{}, w.Host.NewDirs()
	return &own
}

// Close closes the World's open directories.
func (w *World) Close() { w.Dirs.Close() }

// Forget clears all cached observations and predictions, so that the next read sees the real host.
func (w *World) Forget() {
	clear(w.Seen)
	clear(w.Overlay)
	w.Glanced = nil
	w.Dirs.Close()
	w.Cache.Clear()
}

// Remember returns the value cached under the given name, and calls the function to compute a missing value.
// Goroutines share the cache (see Fork), so a mutable value needs its own lock.
func Remember[T any](w *World, name string, first func() T) T {
	return host.Remember(w.Cache, name, first)
}

// Predict stores the state in which a planned change will leave its path, so that the rest of the plan sees it.
func (w *World) Predict(t *Turn) {
	if n, ok := host.NodeIn(t.Leaves); ok && t.Acts {
		w.SetPlanned(t.Resource, n)
	}
}

// SetPlanned records the node that the run will leave at a path.
func (w *World) SetPlanned(p string, n host.Node) { w.Overlay[p] = &n }

// Planned returns a path's state after the changes planned so far; false if they do not touch the path.
func (w *World) Planned(p string) (host.Node, bool) {
	if n := w.Overlay[p]; n != nil {
		return *n, true
	}
	return host.Node{}, false
}

// Look returns a path's type, owner, mode and link target after the changes planned so far. It reads no content.
func (w *World) Look(p string) (host.Node, error) {
	if n, ok := w.Overlay[p]; ok {
		return *n, nil
	}
	if n := w.Seen[p]; n != nil {
		return *n, nil
	}
	if w.parentIsGone(p) {
		return host.Nothing(), nil
	}
	n, err := w.Lstat(p)
	switch {
	case err != nil:
	case n.Type == host.Absent:
		w.Seen[p] = &nothing
	default:
		w.Seen[p] = new(n)
	}
	return n, err
}

// OpenToAll reports whether all users can enter dir after the changes planned so far.
// A missing or unreadable directory counts as open.
func (w *World) OpenToAll(dir string) bool {
	for ; len(dir) > 1; dir = path.Dir(dir) {
		if n, err := w.Look(dir); err == nil && n.Type == host.Dir && n.Mode&0o001 == 0 {
			return false
		}
	}
	return true
}

// nothing is shared by all absent paths in Seen, to save memory.
var nothing = host.Nothing()

// parentIsGone reports whether the plan so far removes p's parent directory, or replaces it with another type.
func (w *World) parentIsGone(p string) bool {
	dir, _ := host.Split(p)
	up, ok := w.Overlay[dir]
	return ok && up.Type != host.Dir && p != "/"
}

// Lstat is like Look, but ignores the cache and any prediction for p itself.
// It still reports p as absent if the plan so far removes its parent directory.
func (w *World) Lstat(p string) (host.Node, error) {
	if w.parentIsGone(p) {
		return host.Nothing(), nil
	}
	return w.Dirs.Look(p)
}

// Names lists a directory on the host, without the entries that the plan so far removes.
func (w *World) Names(dir string) ([]string, error) {
	present, err := w.Host.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var left []string
	for _, name := range present {
		if n, ok := w.Overlay[path.Join(dir, name)]; !ok || n.Type != host.Absent {
			left = append(left, name)
		}
	}
	return left, nil
}

// DirExists reports whether a directory exists on the host now. It ignores predictions.
func (w *World) DirExists(dir string) bool {
	_, err := w.Dirs.Find(dir)
	if err != nil {
		w.Host.Trace.Lose(err) // the log of host reads misses this lookup, so mark it incomplete
	}
	return err == nil
}
