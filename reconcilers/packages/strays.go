package packages

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/scrolls/pattern"
)

// Nobody watches a package's services, nor systemd, which enables them. A stray is a path that they created outside the
// package's directories. It counts as the package's if it is younger than the installation, and if the package names it, one
// of its accounts owns it, or it is a log, cache or runtime file that is called like one of its services.

var (
	// passingDirs hold logs, caches and runtime files, which services call like themselves.
	passingDirs = []string{"/run", "/run/lock", "/var/log", "/var/cache"}
	// stateDirs hold what may be data. A name proves too little there.
	stateDirs = []string{"/var/lib", "/var/spool"}
)

// runtimeFile matches the pid files and sockets in a unit's settings. Another program's socket is not called like the unit.
var runtimeFile = pattern.Of(`(?:^|[\s="])(?:/var)?(/run/[\w.+-]+\.(?:pid|sock|socket))\b`)

// straysOf returns the strays of a package, as paths that it made.
func (s *survey) straysOf(resource string) ([]changeset.Path, error) {
	h, units := s.histories[resource], unitFiles(s.shipped.paths[resource])
	named, err := s.namedPaths(resource, units)
	if err != nil {
		return nil, err
	}
	alike, err := s.alikePaths(resource, units)
	if err != nil {
		return nil, err
	}
	links, err := linksTo(s.w, units)
	if err != nil {
		return nil, err
	}
	var strays []changeset.Path
	for _, at := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(named, alike, links)))) {
		if s.shipped.has(at) || s.changed[at] || host.Protected[at] || changeset.Within(at, toolFiles()...) || s.w.HasPathRecord(at) ||
			changeset.Within(at, s.w.Host.OwnFiles...) || watch.Born(s.w.Host, at) < beganOf(h.Layers) {
			continue
		}
		n, err := changeset.Look(s.w.Host, s.w.Dirs, at)
		if err != nil {
			return nil, err
		}
		if n.Type == host.File && changeset.IsLog(at) {
			n = host.WithContent(n, nil) // its lines came later, so they go to the backups
		}
		if n.Type != host.Absent && !n.Mount {
			strays = append(strays, changeset.Path{Path: host.Bytes(at), Before: host.Nothing(), After: n, Temp: swap.TempName()})
		}
	}
	return strays, nil
}

// unitFiles returns the unit files among some paths.
func unitFiles(paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(at string) bool {
		return !slices.Contains(host.UnitDirs, path.Dir(at)) || systemd.Suffix(path.Base(at)) == ""
	})
}

// namedPaths returns the paths that a package's units and its rules for logrotate name.
func (s *survey) namedPaths(resource string, units []string) ([]string, error) {
	var patterns []string
	for _, file := range units {
		for line := range strings.Lines(port.ReadSmall(s.w.Host, file)) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			patterns = append(patterns, systemd.CreatedDirs(key, value)...)
			for _, m := range runtimeFile().FindAllStringSubmatch(value, -1) {
				if key == "PIDFile" || strings.HasPrefix(key, "Listen") || strings.HasPrefix(path.Base(m[1]), strings.TrimSuffix(path.Base(file), path.Ext(file))) {
					patterns = append(patterns, m[1])
				}
			}
		}
	}
	for _, file := range s.shipped.paths[resource] {
		if !host.Beneath(file, "/etc/logrotate.d") {
			continue
		}
		for line := range strings.Lines(port.ReadSmall(s.w.Host, file)) {
			for word := range strings.FieldsSeq(line) {
				if word = strings.Trim(word, `"{`); strings.HasPrefix(line, "/") && path.Dir(word) == "/var/log" {
					patterns = append(patterns, word, word+".[0-9]*")
				}
			}
		}
	}
	var all []string
	for _, glob := range patterns {
		names, err := s.w.Host.ReadDir(path.Dir(glob))
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if matches, _ := filepath.Match(path.Base(glob), name); matches { // a bad pattern matches nothing
				all = append(all, path.Join(path.Dir(glob), name))
			}
		}
	}
	return all, nil
}

// alikePaths returns the paths that are called like a service of the package, or that one of its users owns.
func (s *survey) alikePaths(resource string, units []string) ([]string, error) {
	var names []string
	for _, file := range units {
		names = append(names, strings.TrimSuffix(strings.TrimSuffix(path.Base(file), path.Ext(file)), "@"))
	}
	if name, _ := s.db.split(resource); len(units) > 0 {
		names = append(names, name)
		for _, file := range s.shipped.paths[resource] {
			if path.Base(path.Dir(file)) == "sbin" {
				names = append(names, path.Base(file))
			}
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name != resource && s.onHost(name) != nil && s.histories[name] == nil })
	owners := map[int]bool{}
	if p := changeset.Index(compose(s.w, pathsOf(s.histories[resource].Layers)))["/etc/passwd"]; p != nil {
		for _, line := range changeset.NewAccounts(s.w, p) {
			if uid, ok := s.w.Host.Names().Users[line[strings.LastIndexByte(line, ' ')+1:]]; ok {
				owners[uid] = true
			}
		}
	}
	var all []string
	for _, dir := range slices.Concat(passingDirs, stateDirs) {
		if len(names)+len(owners) == 0 {
			break
		}
		entries, err := s.w.Host.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			n, err := s.w.Lstat(path.Join(dir, entry))
			if err != nil {
				return nil, err
			}
			isAlike := func(name string) bool {
				return strings.HasPrefix(entry+".", name+".") || strings.HasPrefix(entry+".", name+"d.")
			}
			if owners[n.UID] || slices.Contains(passingDirs, dir) && slices.ContainsFunc(names, isAlike) {
				all = append(all, path.Join(dir, entry))
			}
		}
	}
	return all, nil
}

// linksTo returns the links that enable some units, and the directories of wants that hold only those.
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

// unitLinks returns the links that enable and mask units, and the directories of wants.
func unitLinks(h *host.Host) (map[string]host.Node, error) {
	all := map[string]host.Node{}
	d := h.NewDirs()
	defer d.Close()
	for dirs := []string{systemd.Dir}; len(dirs) > 0; dirs = dirs[1:] {
		names, err := h.ReadDir(dirs[0])
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			at := path.Join(dirs[0], name)
			n, err := h.Observe(d, at, 0)
			if err != nil {
				return nil, err
			}
			if n.Type == host.Dir && systemd.IsWantDir(name) {
				all[at], dirs = n, append(dirs, at)
			} else if n.Type == host.Link {
				all[at] = n
			}
		}
	}
	return all, nil
}

// noteNamedLinks adds to the log the links that systemd changed since before, for units that a script of the transaction
// names. Links of other units are somebody else's work.
func (v view) noteNamedLinks(before map[string]host.Node, effects []effect) error {
	after, err := unitLinks(v.w.Host)
	if err != nil {
		return err
	}
	db, err := readDpkg(v.ctx, v.w.Host)
	if err != nil {
		return err
	}
	var changes []watch.Change
	authors := map[string]string{}
	for _, at := range changedLinks(before, after) {
		was, is := nodeOrNothing(before, at), nodeOrNothing(after, at)
		if was.Type != host.Dir && is.Type != host.Dir {
			if authors[at], err = namerOf(v.w.Host, db, effects, path.Base(at)); err != nil {
				return err
			}
		}
		if authors[at] != "" {
			authors[path.Dir(at)] = authors[at]
			changes = append(changes, watch.Change{Path: at, Author: authors[at], Before: was, After: is})
		}
	}
	return watch.Append(v.watcher.log, changes)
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
func namerOf(h *host.Host, db *Database, effects []effect, unit string) (string, error) {
	for _, e := range effects {
		p := db.Packages[e.Resource]
		if p == nil || !e.To.Installed() {
			continue
		}
		for _, name := range []string{"preinst", "postinst"} {
			script, err := p.info(h, name)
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
