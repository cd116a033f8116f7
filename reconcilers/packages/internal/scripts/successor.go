package scripts

import (
	"maps"
	"path"
	"slices"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/pathclass"
	"golem/reconcilers/port"
)

// Successors returns the installed packages that took the place of one that golem installed: they came later, by somebody else's
// doing, and replace it, provide it, or ship a directory in which its scripts generated a file. version is its last one.
func Successors(w *port.World, db *dpkg.Database, resource, version string) ([]string, error) {
	name, _ := db.Split(resource)
	old, h := &dpkg.Package{Name: name, State: dpkg.InstalledState(version)}, historyOf(w, resource)
	isRecorded := h.isOrigin() && len(h.Layers) > 0
	later := slices.DeleteFunc(CameAfter(w, db, resource), func(other string) bool { return historyOf(w, other).isOrigin() })
	if !isRecorded && !db.State(resource).Installed() {
		later = db.Installed() // nothing tells when they came, but one that replaces a package that is gone has taken its place
	}
	if len(later) == 0 {
		return nil, nil
	}
	inventory, err := once(w, "inventory of packages", func() (dpkg.Inventory, error) { return dpkg.ReadInventory(w.Host) })
	if err != nil {
		return nil, err
	}
	replaces := func(other string) bool {
		p := inventory[db.Packages[other].Name]
		return p != nil && p.Name != name && slices.ContainsFunc(p.Replaces, old.Satisfies)
	}
	if !isRecorded {
		return slices.DeleteFunc(later, func(other string) bool { return !replaces(other) }), nil
	}
	dirs, err := h.generatedDirs(w)
	if err != nil {
		return nil, err
	}
	shipped := dpkg.Shipment{}
	if len(dirs) > 0 {
		shipped, err = once(w, "lists of packages", func() (dpkg.Shipment, error) { return db.ReadShipment(w.Host, nil) })
		if err != nil {
			return nil, err
		}
	}
	old.Version = h.Layers[0].To
	return slices.DeleteFunc(later, func(other string) bool {
		provides := slices.ContainsFunc(db.Packages[other].Provides, func(r dpkg.Relation) bool { return r.Name == name })
		shipsDir := slices.ContainsFunc(dirs, func(dir string) bool { return slices.Contains(shipped.Shippers[dir], other) })
		return !replaces(other) && !provides && !shipsDir
	}), nil
}

// CameAfter lists the packages that were installed or upgraded after golem installed one; none if it has no history of that.
func CameAfter(w *port.World, db *dpkg.Database, resource string) (later []string) {
	h := historyOf(w, resource)
	if !h.isOrigin() || len(h.Layers) == 0 {
		return nil
	}
	times := port.Remember(w, "times of packages", func() func() map[string]int64 {
		return sync.OnceValue(func() map[string]int64 { return view{w: w, db: db}.installTimes() })
	})()
	for _, other := range slices.Sorted(maps.Keys(times)) {
		if other != resource && times[other] >= beganOf(h.Layers) {
			later = append(later, other)
		}
	}
	return later
}

func (v view) installTimes() map[string]int64 {
	times := map[string]int64{}
	for _, resource := range v.db.Installed() {
		times[resource] = v.installTime(resource)
	}
	return times
}

// installTime returns when dpkg last installed a package, in nanoseconds; 0 if that is not known.
func (v view) installTime(resource string) int64 {
	for _, owner := range v.db.Packages[resource].Info() {
		if n, err := v.w.Lstat(dpkg.InfoFile{Owner: owner, Kind: "list"}.Path()); err == nil && n.Type == host.File {
			return n.Mtime
		}
	}
	return 0
}

// once returns what a world has read under a name, and reads it if it has not.
func once[T any](w *port.World, name string, read func() (T, error)) (T, error) {
	return port.Remember(w, name, func() func() (T, error) { return sync.OnceValues(read) })()
}

// generatedDirs returns the directories that a package created, and in which its scripts generated a file.
func (h *history) generatedDirs(w *port.World) (dirs []string, err error) {
	for i := range h.Layers {
		if err := h.Layers[i].Paths.Open(w.Blobs); err != nil {
			return nil, err
		}
	}
	made, paths := map[string]bool{}, pathsOf(h.Layers)
	for _, p := range paths {
		made[string(p.Path)] = made[string(p.Path)] || (p.Made() && p.After.Type == host.Dir)
	}
	for _, p := range paths {
		dir := path.Dir(string(p.Path))
		if isGenerated(&p) && made[dir] && !pathclass.ToolNotes.Has(dir) {
			dirs = append(dirs, dir)
		}
	}
	return slices.Compact(dirs), nil
}
