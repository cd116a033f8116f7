package compose

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/archive"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// This file saves the files of a project's new version before an undo, and brings them back for a Redo.

// saveFiles saves the project's changed files, and the files that it needs of the other steps.
func (r *Redo) saveFiles(store port.Store) error {
	files := newView(r.w, r.done.To.Dir)
	loaded, err := files.presentFiles(r.done.To.invocation)
	if err != nil {
		return err
	}
	var paths []string
	for _, f := range r.done.Files {
		paths = append(paths, string(f.Path))
	}
	for _, s := range r.others {
		isLoaded := slices.ContainsFunc(loaded.all(), func(file string) bool { return changeset.Within(file, s.Resource) })
		isInput := slices.Contains(inputSorts, s.Sort) && (isLoaded || r.done.To.reads(s.Resource))
		// A tree's step after the project's may be the one that failed, halfway.
		isUnfinishedTree := s.Sort != port.PathSort && s.ID > r.step.ID && s.Status != state.Done
		if !isInput || len(s.Glyphs) == 0 || isUnfinishedTree {
			continue
		}
		changed, err := pathsChangedBy(s, files)
		if err != nil {
			return err
		}
		if len(changed) > 0 || movesCheckout(s) {
			paths, r.note.Steps = append(paths, changed...), append(r.note.Steps, s.ID)
		}
	}
	for _, file := range paths {
		for _, p := range append(host.Ancestors(file), file) {
			n, err := files.look(p)
			if err == nil {
				err = r.w.StoreNode(store, p, n)
			}
			if err != nil {
				return err
			}
			r.note.Paths[p] = host.Stored(n)
		}
	}
	return nil
}

// pathsChangedBy lists the paths that differ from their state before a step. A glyph's removed directory does not count,
// since its undo also brings back the contents.
func pathsChangedBy(s *state.Step, files *view) (changed []string, _ error) {
	all, err := pathsBefore(s)
	if err != nil {
		return nil, err
	}
	for p, before := range all {
		now, err := files.look(p)
		if err != nil {
			return nil, err
		}
		isRemovedDir := s.Sort == port.PathSort && before.Type == host.Dir && now.Type != host.Dir
		if host.Differs(now, before) != "" && !isRemovedDir {
			changed = append(changed, p)
		}
	}
	return changed, nil
}

// pathsBefore returns the earlier state of the paths of a file's or an archive's step.
func pathsBefore(s *state.Step) (map[string]host.Node, error) {
	switch {
	case s.Sort == port.PathSort:
		return map[string]host.Node{s.Resource: nodeBefore(s)}, nil
	case s.Sort == port.ArchiveSort && updatesTree(s):
		return archive.PathsBefore(s)
	}
	return nil, nil
}

// nodeBefore returns a path's state before its step, or an absent node if the step did not record that.
func nodeBefore(s *state.Step) host.Node {
	before := host.Nothing()
	if json.Unmarshal(s.Inverse, &before) != nil {
		return host.Nothing()
	}
	return before.Whole()
}

// updatesTree reports whether a step changes a checkout or an archive that is declared before and after it.
func updatesTree(s *state.Step) bool { return s.Before != nil && s.After != nil && len(s.Inverse) > 0 }

func movesCheckout(s *state.Step) bool { return s.Sort == port.GitSort && updatesTree(s) }

// redoCheckouts moves the checkouts to their new commits again. It undoes the opposite of each step, and so needs no new plan.
func (r *Redo) redoCheckouts(ctx context.Context, store port.Store) error {
	for _, s := range r.others {
		if !movesCheckout(s) || !slices.Contains(r.note.Steps, s.ID) {
			continue
		}
		opposite := *s
		opposite.Inverse, opposite.Expect = s.Expect, s.Inverse
		if err := port.TypeOf(port.GitSort).Undo(ctx, r.w, store, &opposite); err != nil {
			return err
		}
	}
	return nil
}

// fileChanges compares the saved paths with the host.
func (r *Redo) fileChanges(store port.Store) (changes []fileChange, _ error) {
	undone := map[string]host.Node{} // the state in which the undo leaves each path
	for _, f := range r.done.Files {
		undone[string(f.Path)] = f.Before
	}
	for _, s := range slices.Backward(r.others) {
		if slices.Contains(r.note.Steps, s.ID) {
			before, err := pathsBefore(s)
			if err != nil {
				return nil, err
			}
			maps.Copy(undone, before)
		}
	}
	for _, p := range slices.Sorted(maps.Keys(r.note.Paths)) {
		want := r.note.Paths[p].Whole()
		now, err := r.w.Host.Observe(r.w.Dirs, p, 0)
		if err != nil {
			return nil, err
		}
		before, wasUndone := undone[p]
		isMissingDir := want.Type == host.Dir && now.Type == host.Absent
		if (!wasUndone && !isMissingDir) || host.Differs(now, want) == "" {
			continue
		}
		if now.SameContent(before) { // that content is golem's own, and needs no backup once the journal has it
			if err := r.w.StoreNode(store, p, now); err != nil {
				return nil, err
			}
			now = host.Stored(now)
		}
		changes = append(changes, fileChange{Path: host.Bytes(p), Before: now, After: want})
	}
	return changes, nil
}
