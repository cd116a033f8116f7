package scripts

import (
	"cmp"
	"errors"
	"maps"
	"path"
	"slices"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
)

// Successors returns the installed packages that superseded the given version of a package. A successor was installed
// later, outside golem. It replaces or provides the old package, or uses a file that the old package's scripts
// generated. Shipping the file's directory, or mentioning the file in a postinst, counts as using it.
func Successors(w *port.World, db *dpkg.Database, resource, version string) ([]string, error) {
	name, _ := db.Split(resource)
	old, h := &dpkg.Package{Name: name, State: dpkg.InstalledState(version)}, historyOf(w, resource)
	isRecorded := h.isOrigin() && len(h.Layers) > 0
	later := slices.DeleteFunc(CameAfter(w, db, resource), func(other string) bool { return historyOf(w, other).isOrigin() })
	if !isRecorded && !db.State(resource).Installed() {
		later = db.Installed() // the installation time was not recorded, so any package that replaces the removed one counts
	}
	if len(later) == 0 {
		return nil, nil
	}
	inventory, err := inventoryOf(w)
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
	files, err := h.generatedFiles(w)
	if err != nil {
		return nil, err
	}
	old.Version = h.Layers[0].To
	var successors []string
	for _, other := range later {
		provides := slices.ContainsFunc(db.Packages[other].Provides, func(r dpkg.Relation) bool { return r.Name == name })
		uses, err := usesOne(w, db.Packages[other], files)
		if err != nil {
			return nil, err
		}
		if replaces(other) || provides || uses {
			successors = append(successors, other)
		}
	}
	return successors, nil
}

// Replaced returns the names in an installed package's Replaces field.
func Replaced(w *port.World, p *dpkg.Package) (names []string, err error) {
	inventory, err := inventoryOf(w)
	for _, r := range cmp.Or(inventory[p.Name], p).Replaces {
		names = append(names, r.Name)
	}
	return names, err
}

func inventoryOf(w *port.World) (dpkg.Inventory, error) {
	return once(w, "inventory of packages", func() (dpkg.Inventory, error) { return dpkg.ReadInventory(w.Host) })
}

// usesOne reports whether a package ships the directory of any of files, or mentions any of them in its postinst.
func usesOne(w *port.World, p *dpkg.Package, files []string) (bool, error) {
	if len(files) == 0 {
		return false, nil
	}
	used, err := once(w, "paths used by "+p.Name+":"+p.Arch, func() (map[string]bool, error) {
		shipped, err := p.Info().Paths(w.Host)
		script, unread := p.Info().Script(w.Host, "postinst")
		own, _ := handwritten(script)
		used := map[string]bool{}
		for _, at := range shipped {
			used[at+"/"] = true
		}
		for _, at := range scriptPaths(own) {
			used[at] = true
		}
		return used, errors.Join(err, unread)
	})
	return slices.ContainsFunc(files, func(at string) bool { return used[at] || used[path.Dir(at)+"/"] }), err
}

// CameAfter lists the packages that were installed or upgraded after golem installed resource; nil if that was not recorded.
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

// once calls the given function on first use, and caches its result in w under the given name.
func once[T any](w *port.World, name string, read func() (T, error)) (T, error) {
	return port.Remember(w, name, func() func() (T, error) { return sync.OnceValues(read) })()
}

// generatedFiles returns the files that the scripts of a package generated in the directories which it created.
func (h *history) generatedFiles(w *port.World) (files []string, err error) {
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
		if at := string(p.Path); changeset.IsGenerated(&p) && made[path.Dir(at)] {
			files = append(files, at)
		}
	}
	return files, nil
}
