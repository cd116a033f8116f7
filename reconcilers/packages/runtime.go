package packages

import (
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/pathclass"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/port"
)

// A removal script often deletes what the package's services created: logs, sockets, and their directories. Those are younger
// than the installation, and no originals.

// addEmptiedDirs adds to the changes of each package that goes the young directories that held only runtime files which its
// script deleted. They count as created by the script.
func (o *observed) addEmptiedDirs(l *watch.Log, by map[string][]watch.Change) error {
	number := 0
	for _, c := range l.Changes {
		number = max(number, c.Number)
	}
	for _, e := range o.tx.effects {
		h := o.histories[e.Resource]
		if e.To.Installed() || h == nil || !h.Origin || len(h.Layers) == 0 {
			continue
		}
		known := changeset.Index(pathsOf(h.Layers))
		for _, c := range by[e.Resource] {
			dir := path.Dir(c.Path)
			if c.Author == "" || !isRuntimeFile(c) || c.After.Type != host.Absent || known[dir] != nil || !o.isUnclaimed(dir) {
				continue
			}
			known[dir] = &changeset.Path{}
			n, err := changeset.Look(o.w.Host, o.w.Dirs, dir)
			if err != nil {
				return err
			}
			if n.Type != host.Dir || n.Mount || watch.Born(o.w.Host, dir) < beganOf(h.Layers) {
				continue
			}
			if names, err := o.w.Host.ReadDir(dir); err != nil {
				return err
			} else if number++; len(names) == 0 {
				by[e.Resource] = append(by[e.Resource], watch.Change{Path: dir, Author: c.Author, Number: number, Before: host.Nothing(), After: n})
			}
		}
	}
	return nil
}

// isRuntimeFile reports whether a change is about a log, a cache or a socket.
func isRuntimeFile(c watch.Change) bool {
	return pathclass.IsPassing(c.Path) && c.Before.Type != host.Absent || c.Before.Type == host.Special
}

// isUnclaimed reports whether a path belongs to no package of the transaction, and to no glyph.
func (o *observed) isUnclaimed(at string) bool {
	return !host.Protected[at] && !o.before.Has(at) && !o.w.Owners(at).Any(port.ByGlyph|port.ByArchiveFile|port.AsParent)
}

// withoutRuntimeFiles returns the changes of a removal without the deletions of young logs, caches and sockets. It backs the logs up.
func (o *observed) withoutRuntimeFiles(h *history, changes []watch.Change) ([]watch.Change, error) {
	r := &reversal{store: o.store, keep: port.KeeperFor(o.store, o.out.Step)}
	known, dropped := changeset.Index(pathsOf(h.Layers)), map[string]bool{}
	for _, s := range spansOf(changes) {
		if !isRuntimeFile(s.Change) || s.After.Type != host.Absent || s.Born < beganOf(h.Layers) || known[s.Path] != nil || !o.isUnclaimed(s.Path) {
			continue
		}
		if err := r.backUp(s, nil); err != nil {
			return nil, err
		}
		dropped[s.Path] = true
	}
	return slices.DeleteFunc(slices.Clone(changes), func(c watch.Change) bool { return dropped[c.Path] }), nil
}
