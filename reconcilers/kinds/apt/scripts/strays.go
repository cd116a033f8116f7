package scripts

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// straysOf returns the paths that systemd and the services of a package created for it (see changeset.Program).
func (s *survey) straysOf(resource string) ([]changeset.Path, error) {
	layers := s.histories[resource].Layers
	p := changeset.Program{
		Files: s.shipped.Paths[resource], Units: s.shipped.units[resource], Users: map[int]bool{}, Since: beganOf(layers),
		Explains: func(at string) bool {
			return s.shipped.Has(at) || s.changed[at] || pathclass.ToolOwned.Has(at)
		},
		IsForeign: func(name string) bool { return name != resource && s.isInstalled(name) && s.histories[name] == nil },
	}
	p.Name, _ = s.db.Split(resource)
	for _, account := range accountsOf(s.w, compose(s.w, pathsOf(layers))) {
		if uid, exists := s.w.Host.Names().Users[account.Name]; exists && !account.Group {
			p.Users[uid] = true
		}
	}
	links, err := linksTo(s.w, p.Units)
	if err != nil {
		return nil, err
	}
	return p.Strays(s.w, links...)
}

// linksTo returns the symlinks that enable the given units, and the .wants directories that contain nothing else.
func linksTo(w *port.World, units []string) ([]string, error) {
	if len(units) == 0 {
		return nil, nil
	}
	links, err := unitLinks(w.Host)
	var all, dirs []string
	shared := map[string]bool{systemd.Dir: true}
	for at, n := range links {
		if slices.ContainsFunc(units, func(file string) bool { return path.Base(file) == path.Base(string(n.Target)) }) {
			all, dirs = append(all, at), append(dirs, path.Dir(at))
		} else {
			shared[path.Dir(at)] = true
		}
	}
	return append(all, slices.DeleteFunc(dirs, func(dir string) bool { return shared[dir] })...), err
}

// unitLinks returns the symlinks that enable or mask units, and the .wants directories.
func unitLinks(h *host.Host) (map[string]host.Node, error) {
	all := map[string]host.Node{}
	d := h.NewDirs()
	defer d.Close()
	return all, host.Walk(d, systemd.Dir, func(at string, n host.Node) (err error) {
		switch {
		case at == systemd.Dir:
		case n.Type == host.Link, n.Type == host.Dir && systemd.IsWantDir(path.Base(at)):
			all[at], err = h.Observe(d, at, 0)
		default:
			err = fs.SkipDir
		}
		return err
	})
}

// logNamedLinks logs the symlinks that enable or mask units, if they changed since the given snapshot. systemd writes
// them itself, so intercepting apt misses them. Only units that a script of the transaction mentions are included.
func (v view) logNamedLinks(log state.LogName, before map[string]host.Node, effects []txn.Effect) error {
	after, err := unitLinks(v.w.Host)
	if err != nil {
		return err
	}
	var changes []watch.Change
	authors := map[string]string{}
	for _, at := range changedLinks(before, after) {
		was, is := nodeOrNothing(before, at), nodeOrNothing(after, at)
		if was.Type != host.Dir && is.Type != host.Dir {
			if authors[at], err = namerOf(v.w.Host, v.db, effects, path.Base(at)); err != nil {
				return err
			}
		}
		if authors[at] != "" {
			authors[path.Dir(at)] = authors[at]
			changes = append(changes, watch.Change{Path: at, Author: authors[at], Before: was, After: is})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	file, err := v.w.Logs().Begin(log)
	if err != nil {
		return err
	}
	return watch.Append(file, changes)
}

// changedLinks lists the paths that differ, each directory after its links.
func changedLinks(before, after map[string]host.Node) []string {
	var all []string
	for _, side := range []map[string]host.Node{before, after} {
		for at := range side {
			if !nodeOrNothing(before, at).SameContent(nodeOrNothing(after, at)) {
				all = append(all, at)
			}
		}
	}
	slices.SortFunc(all, func(a, b string) int { return changeset.Compare(b, a) })
	return slices.Compact(all)
}

func nodeOrNothing(nodes map[string]host.Node, at string) host.Node {
	if n, ok := nodes[at]; ok {
		return n
	}
	return host.Nothing()
}

// namerOf returns the package of a transaction whose installation scripts name a unit; "" for none.
func namerOf(h *host.Host, db *dpkg.Database, effects []txn.Effect, unit string) (string, error) {
	for _, e := range effects {
		p := db.Packages[e.Resource]
		if p == nil || !e.To.Installed() {
			continue
		}
		for _, name := range []string{"preinst", "postinst"} {
			script, err := p.Info().Script(h, name)
			if err != nil {
				return "", err
			}
			if mentions(script, unit) || mentions(script, strings.TrimSuffix(unit, ".service")) {
				return p.Name, nil
			}
		}
	}
	return "", nil
}

// mentions reports whether a text has a name as a whole word.
func mentions(text, name string) bool {
	return slices.Contains(strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \t\n\"'=;:()", r) }), name)
}
