package port

import (
	"io"
	"path"
	"time"

	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// A World is the host as a run sees it: what is there, and over that what the run will have done by
// this point. A plan writes what each turn leaves into the overlay. An apply acts, has no overlay,
// and always sees the host itself.
//
// NewWorld makes one. The engine then sets the functions that say what the whole run declares.
type World struct {
	Host  *host.Host
	Blobs host.Blobs
	// Records has the journal's records, and Ledger its by-products, by host.RecordKey, as the
	// run leaves them by now. Only SetRecords and SetRecord change the records.
	Records map[string]*state.Record
	Ledger  map[string]*state.Entry
	// LeftTo has the by-products that another scroll's run could not remove, with that scroll's name. Only its runs
	// try again.
	LeftTo map[string]string
	// MovedDirs are the moves of directories that the records have followed, oldest first.
	MovedDirs []state.MovedDir

	// Needed says whether anything will be declared at or beneath a path when the run is over, by
	// any lineage. For another sort than paths it is asked with a RecordKey.
	Needed func(path string) bool
	// ResourceOf returns the resource that the journal has a key of this lineage on; "" for none.
	ResourceOf func(key scrolls.Key) string
	// Declares returns the glyph that will be in force on a resource that has but one, when the
	// run is over, of any lineage; nil for none.
	Declares func(sort, resource string) *scrolls.Glyph
	// Claims lists the glyphs that will be layers on a real path when the run is over, of any
	// lineage.
	Claims func(path string) []scrolls.Key
	// InForce returns the glyph that a key stands for when the run is over, of any lineage; nil
	// for none.
	InForce func(key scrolls.Key) *scrolls.Glyph
	// Before says whether the scroll has one key's glyph before another's.
	Before func(key, other scrolls.Key) bool
	// Leads says whether the scroll has a key's glyph before everything that will be declared in a directory, by any lineage.
	Leads func(key scrolls.Key, dir string) bool
	// Glyphs are the declared glyphs that the run is about, in source order. It is set for a plan only.
	Glyphs []*scrolls.Glyph
	// Earlier lists the turns before this one that change the host. It is set for a plan only.
	Earlier []*Turn
	// LeafNeeds reports whether one leaf needs another. It is set for a plan only.
	LeafNeeds func(leaf, other string) bool
	// Notes are sentences on how far the plan can be trusted. Locate may add to them.
	Notes []string
	// Located says that all glyphs have their places, so that the functions above can answer.
	Located bool

	// RollsBack says that the run is a rollback. TakenBack has the steps that it undoes, oldest first, if they tell more than
	// the revision: that a unit ran, or which commit a branch named.
	RollsBack bool
	TakenBack []*state.Step
	// Applying says that each turn is enacted as soon as it is worked out: every look is at the
	// host itself, and nothing is taken for done.
	Applying bool
	// AfterChanges says that turns before this one change the host: what is missing now may be
	// there by then. It is set for a plan only.
	AfterChanges bool
	// AfterArrivals says that turns before this one bring things, and do not only take them away. It is set for a plan
	// only.
	AfterArrivals bool
	// AfterPrograms says that programs run before this turn. They may let go of what they hold,
	// like a port. It is set for a plan only.
	AfterPrograms bool

	// Timeout bounds one external command.
	Timeout time.Duration
	// UpTime is how long a unit must stay up after it was started, restarted or reloaded.
	UpTime time.Duration
	// Started, where set, collects those units, and the engine watches them together later. Otherwise each is watched at once.
	Started *StartedUnits

	// Overlay has what the run will have left at each path, and Seen what was seen there, without content. Nobody changes
	// these nodes.
	Overlay, Seen map[string]*host.Node
	// Glanced is what Seen had once all paths were located. Forks read it, too. A file with a Hash is as host.Glance
	// returns it: one look told all of it.
	Glanced map[string]*host.Node
	// Cache is the memory of all reconcilers. Use Remember.
	Cache *host.Cache
	// Dirs are the directories that this world holds open.
	Dirs *host.Dirs

	bySort *host.Cache // of RecordsOf
}

// NewWorld makes a world with nothing worked out yet. Close it.
func NewWorld(h *host.Host, blobs host.Blobs) *World {
	if len(h.Own) > 0 { //nolint:staticcheck // the deprecated field still works
		h.OwnFiles, h.Own = append(h.OwnFiles, h.Own...), nil //nolint:staticcheck // as above
	}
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
		Cache: &host.Cache{}, bySort: &host.Cache{}, Dirs: h.NewDirs(),
	}
}

// Fork returns a world that knows the same and can read beside this one. Close it.
func (w *World) Fork() *World {
	own := *w
	own.Seen, own.Dirs = map[string]*host.Node{}, w.Host.NewDirs()
	return &own
}

// Close lets go of the directories that a world holds open.
func (w *World) Close() { w.Dirs.Close() }

// Forget drops what was seen and worked out, so that the next look is at the host itself.
func (w *World) Forget() {
	clear(w.Seen)
	clear(w.Overlay)
	w.Glanced = nil
	w.Dirs.Close()
	w.Cache.Clear()
}

// Remember returns what the world's cache has by a name, and works it out with first if there is
// nothing yet. Worlds that were forked share the cache: what is in it sees to its own locking.
func Remember[T any](w *World, name string, first func() T) T {
	return host.Remember(w.Cache, name, first)
}

// Predict notes what a turn leaves, for the turns that are worked out after it.
func (w *World) Predict(t *Turn) {
	if n, ok := host.NodeIn(t.Leaves); ok && t.Acts {
		w.SetPlanned(t.Resource, n)
	}
}

// SetPlanned records the node that the run will leave at a path.
func (w *World) SetPlanned(p string, n host.Node) { w.Overlay[p] = &n }

// Planned returns the node that the turns so far leave at a path; false if they do not touch the path.
func (w *World) Planned(p string) (host.Node, bool) {
	if n := w.Overlay[p]; n != nil {
		return *n, true
	}
	return host.Node{}, false
}

// Look returns type, owner and mode of what is at a path by now, and the text of a link, but no
// content.
func (w *World) Look(p string) (host.Node, error) {
	if n, ok := w.Overlay[p]; ok {
		return *n, nil
	}
	if n := w.Seen[p]; n != nil {
		return *n, nil
	}
	if w.goneAround(p) {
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

// OpenToAll reports whether every user can get into a directory by now. One that is missing or cannot be examined counts as open.
func (w *World) OpenToAll(dir string) bool {
	for ; len(dir) > 1; dir = path.Dir(dir) {
		if n, err := w.Look(dir); err == nil && n.Type == host.Dir && n.Mode&0o001 == 0 {
			return false
		}
	}
	return true
}

// nothing is seen at very many paths.
var nothing = host.Nothing()

// goneAround says that the run leaves no directory around a path.
func (w *World) goneAround(p string) bool {
	dir, _ := host.Split(p)
	up, ok := w.Overlay[dir]
	return ok && up.Type != host.Dir && p != "/"
}

// Lstat returns type, owner and mode of what stands at a real path on the host, and the text of a
// link. It does not see what this run leaves at the path itself, but it does see that the directory
// around it goes or comes.
func (w *World) Lstat(p string) (host.Node, error) {
	if w.goneAround(p) {
		return host.Nothing(), nil
	}
	return w.Dirs.Look(p)
}

// Names lists what is in a directory on the host, without what the run takes away by now.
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

// DirExists says whether a directory is on the host now, whatever the run will leave.
func (w *World) DirExists(dir string) bool {
	_, err := w.Dirs.Find(dir)
	if err != nil {
		w.Host.Trace.Lose(err) // no look tells of it
	}
	return err == nil
}

// ReadSmall reads a short file of the host; "" where it cannot.
func ReadSmall(h *host.Host, path string) string {
	w := NewWorld(h, nil)
	defer w.Close()
	at, err := w.Resolve(path, true)
	if err != nil {
		return ""
	}
	f, err := h.OpenAt(at.Real)
	if err != nil {
		return ""
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, 1<<16))
	if err != nil {
		return ""
	}
	return string(data)
}
