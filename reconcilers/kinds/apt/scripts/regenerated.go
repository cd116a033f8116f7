package scripts

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/original"
	"golem/reconcilers/undo/watch"
)

// A removal script often runs a tool that regenerates a shared file, like PAM's stack or a certificate bundle. If others
// have also changed that file, only the tool knows the right content, so the undo keeps the tool's output.

// A rewrite classifies, for the undo, the files that removal scripts rewrote.
type rewrite struct {
	// regenerated holds the files that the undo leaves unchanged.
	regenerated map[string]bool
	// untouched holds the new content of the files that nobody else had changed. The undo restores their originals.
	untouched map[string]host.Node
	// rest is keyed by shared files from which a removal script deleted only its own package's lines. The values are the
	// changes in which other removed packages added lines. golem still has to undo those.
	rest map[string][]changeset.Path
	// whole has the same keys as the field rest. Each value merges all removed packages' changes to that file into one.
	whole map[string]*changeset.Path
}

// findRewrites finds the files that both the installation and the removal scripts changed, and decides how to undo each.
func (r *reversal) findRewrites(log *watch.Log) (rewrite, error) {
	found := rewrite{map[string]bool{}, map[string]host.Node{}, map[string][]changeset.Path{}, map[string]*changeset.Path{}}
	own := changeset.Index(r.set)
	for _, s := range spansOf(log.Changes) {
		p := own[s.Path]
		if gaveBack, err := r.restoredUpgradedFile(s, p); err != nil {
			return found, err
		} else if gaveBack {
			found.regenerated[s.Path] = true
			continue
		}
		isRewritten := s.Before.Type == host.File && s.After.Type == host.File && !changeset.IsTable(s.Path)
		if p == nil || !isRewritten || r.isRemovedWhole(p) {
			continue
		}
		byGroup := !slices.ContainsFunc(s.parts, func(c watch.Change) bool { return !r.isAuthor(c.Author) })
		changedOnlyForGroup := s.Before.SameContent(p.After) && (byGroup || r.isAlone)
		if changedOnlyForGroup && !r.isInterleaved(p) {
			found.untouched[s.Path] = withoutSource(s.After)
			continue
		}
		if changeset.OnlyAdds(r.w, s.Path, s.Before, s.After) {
			continue
		}
		onlyDeletes := changeset.OnlyAdds(r.w, s.Path, s.After, s.Before)
		if rest := compose(r.w, r.additionsOfOthers(s)); byGroup && onlyDeletes && len(rest) > 0 {
			whole := *p // copy it, because applyTo deletes p from its slice
			found.rest[s.Path], found.whole[s.Path] = rest, &whole
		} else {
			found.regenerated[s.Path] = true
		}
	}
	return found, nil
}

// restoredUpgradedFile reports whether a removal script put back a newer version of the file than golem had saved.
// Example: package A diverts a file of B, B is upgraded, and removing A moves B's new file into place.
// p is the change to the file that was recorded at installation, or nil.
func (r *reversal) restoredUpgradedFile(s *span, p *changeset.Path) (bool, error) {
	if p == nil || p.Made() || s.After.Type != host.File {
		return false, nil
	}
	a, err := p.Today(r.w, s.After)
	isUpgraded := r.db.Packages[a.Package] != nil && r.installTime(a.Package) >= r.since
	return a.Fate == original.Replaced && isUpgraded && !s.After.SameContent(p.Before), err
}

// applyTo updates the changes to undo, so that they account for the files that removal scripts rewrote.
func (f rewrite) applyTo(set []changeset.Path) []changeset.Path {
	set = slices.DeleteFunc(set, func(p changeset.Path) bool { return f.rest[string(p.Path)] != nil })
	for i := range set {
		if n, ok := f.untouched[string(set[i].Path)]; ok {
			set[i].After = n
		}
	}
	for _, paths := range f.rest {
		set = append(set, paths...)
	}
	changeset.Sort(set)
	return set
}

// isAuthor reports whether a package name from the log of file changes refers to one of the packages being undone.
func (r *reversal) isAuthor(author string) bool {
	for resource := range r.group {
		if name, _ := r.db.Split(resource); name == author {
			return true
		}
	}
	return false
}

// additionsOfOthers returns the changes in which the packages being undone added lines to a file, except for packages
// whose removal scripts edited that file.
func (r *reversal) additionsOfOthers(s *span) (paths []changeset.Path) {
	for resource := range r.group {
		name, _ := r.db.Split(resource)
		if slices.ContainsFunc(s.parts, func(c watch.Change) bool { return c.Author == name }) {
			continue
		}
		for _, p := range r.sets[resource] {
			if string(p.Path) == s.Path && changeset.OnlyAdds(r.w, s.Path, p.Before, p.After) {
				paths = append(paths, p)
			}
		}
	}
	return paths
}

// isRemovedWhole reports whether a file is configuration that the scripts of purged packages generated for themselves.
func (r *reversal) isRemovedWhole(p *changeset.Path) bool {
	return r.rules.Packages.GoesWhole(p) && !r.w.HasPathRecord(string(p.Path))
}

func withoutSource(n host.Node) host.Node {
	n.Src, n.Data = nil, nil
	return n
}
