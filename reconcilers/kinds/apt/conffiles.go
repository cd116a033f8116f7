package apt

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// lookAtFiles returns the current state of conffiles, their .dpkg-dist siblings and their parent directories. A
// directory precedes its contents.
func lookAtFiles(w *port.World, paths []string) ([]replace.PathNode, error) {
	names := map[string]bool{}
	for _, p := range paths {
		names[p], names[p+scripts.DistSuffix] = true, true
		for _, dir := range host.Ancestors(p) {
			if !host.Protected[dir] {
				names[dir] = true
			}
		}
	}
	var files []replace.PathNode
	for _, p := range slices.Sorted(maps.Keys(names)) {
		at, err := w.Resolve(p, false)
		if err != nil {
			continue // golem refuses to follow this path's symlinks, so it never writes there
		}
		n, err := w.Host.Observe(w.Dirs, at.Real, 0)
		if err != nil {
			return nil, err
		}
		isParent := slices.ContainsFunc(paths, func(file string) bool { return host.Beneath(file, p) })
		isRestorable := replace.Keepable(n.Type) || n.Type == host.Absent
		if isParent {
			isRestorable = n.Type == host.Dir
		}
		if !isRestorable {
			continue
		}
		n.Links, n.Mount = 0, false
		files = append(files, replace.PathNode{Path: at.Real, Node: n})
	}
	return files, nil
}

// isAsShipped reports whether a file on the host still has the bytes that the package shipped.
func isAsShipped(w *port.World, p *dpkg.Package, path string) bool {
	if p == nil {
		return false
	}
	for _, c := range p.Conffiles {
		if at, err := w.Resolve(c.Path, false); err == nil && at.Real == path {
			sum, err := dpkg.MD5(w.Host, path)
			return err == nil && sum == c.MD5
		}
	}
	return strings.HasSuffix(path, scripts.DistSuffix)
}

// has reports whether files contains a path.
func has(files []replace.PathNode, path string) bool {
	return slices.ContainsFunc(files, func(f replace.PathNode) bool { return f.Path == path })
}

// planConffiles fills e.After with the conffiles to restore or delete after a package is removed or downgraded. The
// last two arguments are the package's state and conffiles from before golem first changed it.
func planConffiles(w *port.World, p *dpkg.Package, e *txn.Effect, found dpkg.State, before []replace.PathNode) error {
	was := map[string]host.Node{}
	for _, f := range before {
		was[f.Path] = f.Node
	}
	files, err := lookAtFiles(w, p.ConffilePaths())
	if err != nil {
		return err
	}
	for _, f := range files {
		old, known := was[f.Path]
		declared := w.Owners(f.Path).Any(port.ByGlyph | port.ByArchiveFile)
		mustSurvive := declared || (known && old.Type != host.Absent)
		isRestorable := known && f.Node.Type != host.Dir && !declared
		switch {
		case e.Purge && f.Node.Type != host.Absent && mustSurvive:
			e.After = append(e.After, f) // a declared or preexisting file must survive the purge
		case e.Purge || !isRestorable:
		case strings.HasSuffix(f.Path, scripts.DistSuffix):
			if old.Type == host.Absent && f.Node.Type != host.Absent {
				e.After = append(e.After, replace.PathNode{Path: f.Path, Node: old})
			}
		case found.Status == dpkg.ConfigFiles && !e.To.Installed() && isAsShipped(w, p, f.Path):
			e.After = append(e.After, replace.PathNode{Path: f.Path, Node: old})
		}
	}
	e.After = append(e.After, dirsOf(files, e.After)...)
	if found.Installed() && e.To.Installed() {
		for _, f := range before {
			if strings.HasSuffix(f.Path, scripts.DistSuffix) && f.Node.Type == host.Absent && !has(e.After, f.Path) {
				e.After = append(e.After, f)
			}
		}
	}
	slices.SortStableFunc(e.After, func(a, b replace.PathNode) int { return cmp.Compare(a.Path, b.Path) })
	return nil
}

// dirsOf returns the directories in the first list that contain a file of the second. dpkg may remove them with the
// package, so golem has to recreate them.
func dirsOf(looked, files []replace.PathNode) []replace.PathNode {
	var dirs []replace.PathNode
	for _, d := range looked {
		holds := func(f replace.PathNode) bool { return f.Node.Type != host.Absent && host.Beneath(f.Path, d.Path) }
		if d.Node.Type == host.Dir && slices.ContainsFunc(files, holds) && !has(files, d.Path) {
			dirs = append(dirs, d)
		}
	}
	return dirs
}

// changedConffiles returns backup entries for the edited conffiles that a purge would delete.
func changedConffiles(w *port.World, p *dpkg.Package, e *txn.Effect) ([]state.Kept, error) {
	if !e.Purge || p == nil {
		return nil, nil
	}
	files, err := lookAtFiles(w, p.ConffilePaths())
	if err != nil {
		return nil, err
	}
	var keeps []state.Kept
	for _, f := range files {
		if !has(e.After, f.Path) && f.Node.Type == host.File && !isAsShipped(w, p, f.Path) {
			keeps = append(keeps, port.KeptNote(f.Path, f.Node, "changed by hand, and purged with "+p.Name))
		}
	}
	return keeps, nil
}
