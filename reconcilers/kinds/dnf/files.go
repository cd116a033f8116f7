package dnf

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

func (s *survey) sorted() (all []file) {
	for _, path := range slices.Sorted(maps.Keys(s.files)) {
		all = append(all, s.files[path])
	}
	return all
}

// saved returns a path's state to restore.
func (s *survey) saved(path string) (host.Node, bool) {
	if s.restores != nil {
		for _, f := range s.restores.Files {
			if f.Path == path {
				return f.Node, true
			}
		}
	}
	return host.Node{}, false
}

// staysInPlace reports whether golem keeps a file as it is now: because a glyph manages it, or because somebody has
// edited the configuration of a package that only gets its earlier version back.
func (s *survey) staysInPlace(f file) bool {
	if f.Node.Type != host.File && f.Node.Type != host.Link {
		return false
	}
	isNewerEdit := f.role == config && f.isEdited() && len(s.To) > 0
	restoresOriginal := s.restores != nil && !s.isUndo
	return f.isManaged || (isNewerEdit && restoresOriginal)
}

// displaced returns the files whose content would be nowhere on the host after the change.
func (s *survey) displaced() []file {
	return slices.DeleteFunc(s.sorted(), func(f file) bool {
		saved, isSaved := s.saved(f.Path)
		original, _ := s.saved(withoutSuffix(f.Path))
		switch {
		case !f.isEdited() || s.staysInPlace(f) || f.Node.SameContent(saved):
			return true
		case f.role == beside && s.restores != nil:
			movesBack := f.Node.SameContent(original) && !s.staysInPlace(s.files[withoutSuffix(f.Path)])
			return !isSaved || movesBack
		case f.role == beside: // rpm overwrites an older copy
			return !s.files[withoutSuffix(f.Path)].isEdited()
		}
		return f.role == config && s.restores == nil
	})
}

func withoutSuffix(path string) string {
	return strings.TrimSuffix(strings.TrimSuffix(strings.TrimSuffix(path, savedSuffix), newSuffix), origSuffix)
}

func (s *survey) backupReason() string {
	return "edited or generated, and the change of the package " + s.Name + " replaces or deletes it"
}

// movedAside returns the edited files that rpm may replace in a change of version.
func (s *survey) movedAside() []file {
	return slices.DeleteFunc(s.sorted(), func(f file) bool {
		changesVersion := len(s.To) > 0 && s.restores == nil
		isEditedByHand := f.isEdited() && !f.isManaged
		return !changesVersion || !f.isReplaced || !isEditedByHand
	})
}

// store saves the files in the journal, and returns them for a snapshot.
func (s *survey) store(store port.Store) ([]replace.PathNode, error) {
	var all []replace.PathNode
	for _, f := range s.sorted() {
		all = append(all, f.PathNode)
	}
	return all, s.w.StoreFiles(store, all)
}

// backUp saves the displaced files to the backups.
func (s *survey) backUp(keep replace.Keeper) error {
	for _, f := range s.displaced() {
		if err := keep(f.Path, f.Node, s.backupReason(), func() (*os.File, error) { return s.w.Host.OpenAt(f.Path) }); err != nil {
			return err
		}
	}
	return nil
}

// targets returns the state for each path that golem corrects after the transaction.
func (s *survey) targets() (map[string]host.Node, error) {
	to := map[string]host.Node{}
	if s.restores != nil {
		for _, f := range s.restores.Files {
			// rpm itself deletes the files of a package that goes, unless another package ships them, too.
			// It also deletes a %ghost file, unless the version that stays lists it.
			now, isSeen := s.files[f.Path]
			isLeftToRPM := f.Node.Type == host.Absent && (len(s.To) == 0 || now.isGhost) && roleBySuffix(f.Path) != beside
			if isSeen && !now.isManaged && !isLeftToRPM {
				to[f.Path] = f.Node
			}
		}
	}
	for _, f := range s.sorted() {
		if !s.staysInPlace(f) {
			continue
		}
		now, err := s.w.Host.Observe(s.w.Dirs, f.Path, host.MaxEditSize)
		if err != nil {
			return nil, err
		}
		if to[f.Path] = f.Node; now.SameContent(f.Node) {
			continue
		}
		for _, copied := range []string{f.Path + savedSuffix, f.Path + origSuffix} {
			if _, isRestored := to[copied]; !isRestored && s.files[copied].Node.Type == host.Absent {
				to[copied] = host.Nothing()
			}
		}
		if f.isManaged && now.Type == host.File { // as for %config(noreplace), so that the glyph's original follows the package
			to[f.Path+newSuffix] = now
		}
	}
	return to, nil
}

// correct writes the targets. It reports whether it changed the content of a file that a service may have read.
func (s *survey) correct(ctx context.Context, keep replace.Keeper) (changesConfig bool, _ error) {
	to, err := s.targets()
	if err != nil {
		return false, err
	}
	var files []replace.PathNode
	var emptied []string
	for _, path := range slices.Sorted(maps.Keys(to)) {
		now, err := s.w.Host.Observe(s.w.Dirs, path, 0)
		if err != nil {
			return false, err
		}
		if host.Differs(now, to[path]) == "" {
			continue
		}
		files = append(files, replace.PathNode{Path: path, Node: to[path]})
		changesConfig = changesConfig || (roleBySuffix(path) != beside && now.Type != host.Dir && !now.SameContent(to[path]))
		if to[path].Type == host.Absent {
			emptied = append(emptied, host.Ancestors(path)...)
		}
	}
	// backUp has saved the surveyed paths' content from before the transaction, and the packages have brought all other content.
	isSurveyed := func(path string, _ host.Node) bool { return s.files[path].Path != "" }
	if err := s.w.PutFiles(ctx, keep, files, isSurveyed); err != nil {
		return false, err
	}
	return changesConfig, errors.Join(s.removeEmptied(emptied), s.restoreDirs(ctx, keep))
}

// restoreDirs gives the host's directories their owner and mode back, once their package is gone.
func (s *survey) restoreDirs(ctx context.Context, keep replace.Keeper) error {
	if s.restores == nil || len(s.To) > 0 {
		return nil
	}
	b := replace.NewBatch(s.w.Host, s.w.Blobs, keep, len(s.restores.Dirs))
	defer b.Close()
	for _, dir := range s.restores.Dirs {
		n, err := s.w.Lstat(dir.Path)
		isManagedSince := !s.isUndo && isManaged(s.w, dir.Path)
		if err == nil && n.Type == host.Dir && !isManagedSince {
			err = b.Put(ctx, dir.Path, replace.TempNameOf(dir.Path), func(r *replace.Replacement) {
				r.To.Mode, r.To.UID, r.To.GID = dir.Node.Mode, dir.Node.UID, dir.Node.GID
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// removeEmptied removes the package's directories that rpm had to leave for a copy of a configuration file.
func (s *survey) removeEmptied(dirs []string) error {
	slices.Sort(dirs)
	for _, dir := range slices.Backward(slices.Compact(dirs)) {
		if saved, _ := s.saved(dir); saved.Type == host.Absent && len(s.To) == 0 {
			if err := host.Remove(s.w.Dirs, dir); err != nil {
				return err
			}
		}
	}
	return nil
}
