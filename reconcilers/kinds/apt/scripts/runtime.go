package scripts

import (
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A removal script often deletes the logs, sockets and directories that the package's services created. These are newer
// than the installation, so an undo must not restore them.

// addEmptiedDirs finds directories that are newer than a removed package, and are empty since its script deleted their
// runtime files. It records them as created by the script, so that the undo removes them.
func (t *transaction) addEmptiedDirs(log *watch.Log, by byPackage) error {
	number := 0
	for _, c := range log.Changes {
		number = max(number, c.Number)
	}
	for _, e := range t.tx.Effects {
		h := t.histories[e.Resource]
		if e.To.Installed() || !h.isOrigin() || len(h.Layers) == 0 {
			continue
		}
		known := changeset.Index(pathsOf(h.Layers))
		for _, c := range by[e.Resource] {
			dir := path.Dir(c.Path)
			isCandidate := known[dir] == nil && t.isUnclaimed(dir)
			if c.Author == "" || !deletesRuntimeFile(c) || !isCandidate {
				continue
			}
			known[dir] = &changeset.Path{}
			n, err := changeset.Look(t.w.Host, t.w.Dirs, dir)
			if err != nil {
				return err
			}
			if n.Type != host.Dir || n.Mount || watch.Born(t.w.Host, dir) < beganOf(h.Layers) {
				continue
			}
			names, err := t.w.Host.ReadDir(dir)
			if err != nil {
				return err
			}
			number++
			if len(names) == 0 {
				made := watch.Change{Path: dir, Author: c.Author, Number: number, Before: host.Nothing(), After: n}
				by[e.Resource] = append(by[e.Resource], made)
			}
		}
	}
	return nil
}

// deletesRuntimeFile reports whether a change deletes a log, a cache or a socket.
func deletesRuntimeFile(c watch.Change) bool {
	isRuntimeFile := (pathclass.IsPassing(c.Path) && c.Before.Type != host.Absent) || c.Before.Type == host.Special
	return isRuntimeFile && c.After.Type == host.Absent
}

// isUnclaimed reports whether a path belongs to no package of the transaction, and to no glyph.
func (t *transaction) isUnclaimed(at string) bool {
	return !host.Protected[at] && !t.before.Has(at) && !t.w.Owners(at).Any(port.ByGlyph|port.ByArchiveFile|port.AsParent)
}

// withoutRuntimeFiles filters out the deletions of logs, caches and sockets that are newer than the installation. It
// backs up the logs.
func (t *transaction) withoutRuntimeFiles(h *history, changes []watch.Change) ([]watch.Change, error) {
	known, dropped := changeset.Index(pathsOf(h.Layers)), map[string]bool{}
	for _, s := range spansOf(changes) {
		cameLater := s.Born >= beganOf(h.Layers) && known[s.Path] == nil
		if !deletesRuntimeFile(s.Change) || !cameLater || !t.isUnclaimed(s.Path) {
			continue
		}
		if err := t.backUp(s, nil); err != nil {
			return nil, err
		}
		dropped[s.Path] = true
	}
	return slices.DeleteFunc(slices.Clone(changes), func(c watch.Change) bool { return dropped[c.Path] }), nil
}
