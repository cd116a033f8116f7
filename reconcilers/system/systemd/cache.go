package systemd

import (
	"context"
	"sync"
	"time"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// A cache holds systemd's answers about units, and the changes that the run plans for those units.
type cache struct {
	mu      sync.Mutex
	seen    map[string]*Unit // by the name that was asked for, and by the unit's own name
	links   *LinkSet         // nil until somebody needs them
	linksAt int64            // the host's ChangeCount when links was read
	// planned is true for the units that the run starts, and false for the units that it stops.
	planned map[string]bool
	// coming maps each unit that the run creates to its glyph's key, like "process:backup".
	coming map[string]string
	// going maps units to their package's key, if the run removes that package.
	going map[string]scrolls.Key
	// overwritten has the host's own files that a package of the run replaces, or may replace.
	overwritten []string
}

func cacheOf(w *port.World) *cache {
	return port.Remember(w, "systemd", func() *cache {
		return &cache{
			seen: map[string]*Unit{}, planned: map[string]bool{},
			coming: map[string]string{}, going: map[string]scrolls.Key{},
		}
	})
}

// FindAll looks up system units by name, using the cache.
func FindAll(ctx context.Context, w *port.World, names ...string) (map[string]*Unit, error) {
	return System.FindAll(ctx, w, names...)
}

// FindAll looks up units by name, with one query for all units that are not cached. Only System's units are cached.
func (m *Manager) FindAll(ctx context.Context, w *port.World, names ...string) (map[string]*Unit, error) {
	c := cacheOf(w)
	if m != System {
		c = &cache{seen: map[string]*Unit{}}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var ask []string
	asked := map[string]bool{}
	for _, name := range names {
		if c.seen[name] == nil && !asked[name] {
			ask = append(ask, name)
			asked[name] = true
		}
	}
	fresh, err := m.show(ctx, w.Host, c, ask)
	if err != nil {
		return nil, err
	}
	for _, u := range fresh {
		if u.Load == "masked" {
			m.readBeneathMask(w, u)
		}
		c.seen[u.Name] = u
		if c.seen[u.ID] == nil {
			c.seen[u.ID] = u
		}
	}
	found := map[string]*Unit{}
	for _, name := range names {
		found[name] = c.seen[name]
	}
	return found, nil
}

// readBeneathMask adds the dependencies that the file of a masked unit names. systemd does not read that file.
func (m *Manager) readBeneathMask(w *port.World, u *Unit) {
	pulls := []string{"Requires", "Wants", "BindsTo", "Upholds"}
	if m != System {
		u.Pulls = append(u.Pulls, namesOf(m.beneathMask(w, u.ID), pulls...)...)
		return
	}
	u.Pulls = append(u.Pulls, NamesIn(w, u.ID, "Unit", pulls...)...)
	u.Conflicts = append(u.Conflicts, NamesIn(w, u.ID, "Unit", "Conflicts")...)
}

// Find looks up one system unit by name, using the cache.
func Find(ctx context.Context, w *port.World, name string) (*Unit, error) {
	return System.Find(ctx, w, name)
}

// Find looks one unit up by name.
func (m *Manager) Find(ctx context.Context, w *port.World, name string) (*Unit, error) {
	found, err := m.FindAll(ctx, w, name)
	return found[name], err
}

// Cached returns a unit without asking systemd; nil if nobody looked it up.
func Cached(w *port.World, name string) *Unit {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seen[name]
}

// Invalidate clears the cached units and links.
func Invalidate(w *port.World) {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.seen)
	c.links = nil
}

// SetPlanned records that the run will start or stop units.
func SetPlanned(w *port.World, running bool, ids ...string) {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		c.planned[id] = running
	}
}

// Planned reports whether a unit will run. planned is false if the run neither starts nor
// stops it.
func Planned(w *port.World, id string) (running, planned bool) {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	running, planned = c.planned[id]
	return running, planned
}

// Brings records that a glyph of this run creates units.
func Brings(w *port.World, key scrolls.Key, ids ...string) {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range ids {
		c.coming[id] = string(key)
	}
}

// Removes records that the run removes the package that ships a unit.
func Removes(w *port.World, key scrolls.Key, id string) {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.going[id] = key
}

// Overwrites records that a package of the run replaces, or may replace, the host's own files at some paths.
func Overwrites(w *port.World, paths ...string) {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.overwritten = append(c.overwritten, paths...)
}

func overwritten(w *port.World) []string {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.overwritten
}

// BroughtBy returns the key of the glyph that creates a unit in this run; "" for none.
func BroughtBy(w *port.World, id string) string {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.coming[id]
}

// RunningOf returns those of the given system units that are running.
func RunningOf(ctx context.Context, w *port.World, ids []string) ([]string, error) {
	return System.RunningOf(ctx, w, ids)
}

// RunningOf returns the given units that are running.
func (m *Manager) RunningOf(ctx context.Context, w *port.World, ids []string) ([]string, error) {
	found, err := m.FindAll(ctx, w, ids...)
	if err != nil {
		return nil, err
	}
	var up []string
	for _, id := range ids {
		if found[id].Running() {
			up = append(up, id)
		}
	}
	return up, nil
}

// AwaitStable waits up to ChangeTime while a unit is starting, stopping or reloading, and returns its new state.
// It does not wait for a unit in a restart loop.
func AwaitStable(ctx context.Context, w *port.World, u *Unit) (*Unit, error) {
	for waited := time.Duration(0); u.Changing() && !u.Loops() && waited < ChangeTime; waited += LookEvery {
		if err := w.Host.Wait(ctx, LookEvery); err != nil {
			return u, err
		}
		fresh, err := Show(ctx, w.Host, []string{u.ID})
		if err != nil {
			return u, err
		}
		fresh[0].Name = u.Name
		u = fresh[0]
	}
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen[u.Name], c.seen[u.ID] = u, u
	return u, nil
}

// RemovedWith returns the key of a unit's package if this run removes that package, or "".
func RemovedWith(w *port.World, id string) scrolls.Key {
	c := cacheOf(w)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.going[id]
}
