package scripts

import (
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
)

// This file has the rules for undoing an upgrade, whose scripts may have migrated data.

// firstDowngraded returns the index in h.Layers of the oldest upgrade that the version change e reverts, or -1.
// After upgrades from 1 to 2 and from 2 to 3, a downgrade to 1 gives the index of the upgrade from 1 to 2.
func firstDowngraded(h *history, e txn.Effect) int {
	if h == nil || !e.From.Installed() || !e.To.Installed() {
		return -1
	}
	if h.Origin && dpkg.CompareVersions(e.To.Version, e.From.Version) >= 0 {
		return -1
	}
	return h.layerFrom(e.To.Version, e.From.Version)
}

// forDowngrade adapts the rules for undoing an upgrade. A data directory is left entirely unchanged, because restoring
// one old file among newer ones would make it inconsistent.
func (s *survey) forDowngrade(r changeset.Rules, earlier []layer) changeset.Rules {
	r.Mode, r.Since = changeset.Downgrade, 0
	generated := changeset.Index(compose(s.w, pathsOf(earlier)))
	r.Explains = func(at string) bool {
		if changeset.IsSystem(at) {
			return true
		}
		if generated[at] == nil {
			return s.shipped.Has(at)
		}
		n, err := changeset.Look(s.w.Host, s.w.Dirs, at)
		return err == nil && generated[at].After.SameContent(n)
	}
	return r
}

// withState adds to the undo rules the directories like /var/lib/app in which an upgrade changed files. If a changed
// file had content that no package script had generated, its directory is marked as user data, which an undo keeps.
func (s *survey) withState(r changeset.Rules, set []changeset.Path, earlier []layer) changeset.Rules {
	generated := changeset.Index(compose(s.w, pathsOf(earlier)))
	home := dpkg.RealDir(s.w.Host, "/home")
	for _, p := range set {
		dir, was := stateDirOf(string(p.Path), home), generated[string(p.Path)]
		if dir == "" {
			continue
		}
		r.Dirs = append(r.Dirs, dir)
		wasGenerated := was != nil && was.After.SameContent(p.Before)
		if p.Before.Type == host.File && p.Before.Size > 0 && !wasGenerated {
			r.Data = append(r.Data, dir)
		}
	}
	return r
}

// stateDirOf returns the program's state directory that contains a path, like /var/lib/app, or "". home is the resolved
// path of /home.
func stateDirOf(at, home string) string {
	if !changeset.Within(at, "/var", "/srv", home) || pathclass.IsPassing(at) || pathclass.ToolNotes.Has(at) {
		return ""
	}
	for _, dir := range host.Ancestors(at) {
		if path.Dir(dir) == home {
			return dir
		}
	}
	return topDirOf(at)
}

// topDirOf returns a path's topmost ancestor that is not a system directory (host.Protected), or "".
func topDirOf(at string) string {
	for _, dir := range slices.Backward(host.Ancestors(at)) {
		if !host.Protected[dir] {
			return dir
		}
	}
	return ""
}
