package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file saves the regular file in a command's `creates` before an `undo` or a new version runs, and restores it when golem
// rolls that change back. Running the old version again is not enough: it would make another key.

// savedReason is the reason of such a backup.
const savedReason = "made by a command; saved before its undo or new version ran"

// createdFiles returns the real paths of the files to save for g, which may be nil: the regular file in `creates`, and its public
// key beside it, since ssh rejects a private key beside another one's. An empty file has nothing to lose.
func createdFiles(w *port.World, g *scrolls.Glyph) (paths []string, _ error) {
	if g == nil || argumentsOf(g.Attrs).creates == "" {
		return nil, nil
	}
	at, err := w.Resolve(argumentsOf(g.Attrs).creates, false)
	if errors.As(err, new(*links.RefusedError)) || host.NoDir(err) {
		return nil, nil // golem reads no file through a link that another user controls
	}
	if err != nil {
		return nil, err
	}
	for _, p := range []string{at.Real, at.Real + ".pub"} {
		n, err := w.Dirs.Look(p)
		if err != nil || n.Type != host.File || n.Size == 0 {
			return paths, err
		}
		paths = append(paths, p)
	}
	return paths, nil
}

// filesAtRisk returns the created files that a change's programs may delete or overwrite.
func filesAtRisk(w *port.World, t *port.Turn, c change) (paths []string, err error) {
	isRun := c.To.runs && c.To.way != restoring && c.To.way != triggering
	endsOldVersion := len(t.Drop) > 0 || t.Retires || isRun
	isReplaced := endsOldVersion && c.To.way == replacing
	if old := t.OnlyLayer(); old != nil && hasUndo(old.Glyph) && isReplaced {
		if paths, err = createdFiles(w, old.Glyph); err != nil {
			return nil, err
		}
	}
	if !isRun || c.To.way == repairing {
		return paths, nil
	}
	more, err := createdFiles(w, c.Glyph)
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(paths, more)))), err
}

// backupPath returns the name of a created file among the backups.
func backupPath(g *scrolls.Glyph, p string) string { return port.ArgText(g, "creates", p) }

// announceBackups lists the files at risk in the plan, unless the undo of the old version has saved them.
func announceBackups(w *port.World, t *port.Turn, c change) error {
	if isRetired(t.Request) {
		return nil
	}
	paths, err := filesAtRisk(w, t, c)
	for _, p := range paths {
		if !slices.ContainsFunc(slices.Concat(t.Displaces, t.BacksUp), func(k state.Kept) bool { return k.Path == p }) {
			t.BacksUp = append(t.BacksUp, state.Kept{Path: backupPath(c.Glyph, p), Reason: savedReason})
		}
	}
	return err
}

// foreseeUndo lets the rest of a plan assume that a removed command's `undo` deletes the regular file in `creates`. The file then
// keeps neither its directory nor a package's configuration. If the file outlasts the undo, the apply keeps both.
func foreseeUndo(w *port.World, t *port.Turn, c change) error {
	undoesOwnWork := t.Removes() && hasUndo(c.Glyph) && !captures(c.Glyph) && c.From.Ran != "" && !wasDoneBefore(t.Record)
	if w.Applying || !undoesOwnWork {
		return nil
	}
	paths, err := createdFiles(w, c.Glyph)
	if len(paths) > 0 && !w.HasPathRecord(paths[0]) && !w.WillManage(paths[0]) {
		w.SetPlanned(paths[0], host.Nothing())
	}
	return err
}

// storeFiles copies files into the journal. Another program may be writing them, so each node describes the copy.
func storeFiles(w *port.World, store port.Store, paths []string) (all []replace.PathNode, _ error) {
	for _, p := range paths {
		n, err := w.Host.Observe(w.Dirs, p, 0)
		if err != nil {
			return nil, err
		}
		f, err := w.Host.OpenAt(p)
		if err != nil {
			return nil, err
		}
		n.Hash, err = store.PutStream(f)
		if err == nil {
			n.Size, err = f.Seek(0, io.SeekCurrent)
		}
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, host.Wrap(err, "keep", p)
		}
		all = append(all, replace.PathNode{Path: p, Node: host.Stored(n)})
	}
	return all, nil
}

// saveCreated stores the files at risk as backups, and in the step's undo data.
func saveCreated(w *port.World, store port.Store, t *port.Turn, c *change) error {
	w.Forget()
	paths, err := filesAtRisk(w, t, *c)
	if err == nil {
		c.From.Saved, err = storeFiles(w, store, paths)
	}
	for _, f := range c.From.Saved {
		if !slices.ContainsFunc(t.Displaces, func(k state.Kept) bool { return k.Path == f.Path }) {
			t.Displaces = append(t.Displaces, port.KeptNote(backupPath(c.Glyph, f.Path), f.Node, savedReason))
		}
	}
	return err
}

// backUpCreated keeps the files in g's `creates` as backups before a step is undone. It skips a file whose content the step has saved.
func backUpCreated(w *port.World, store port.Store, m change, g *scrolls.Glyph) error {
	paths, err := createdFiles(w, g)
	if err != nil {
		return err
	}
	files, err := storeFiles(w, store, paths)
	for _, f := range files {
		isSaved := slices.ContainsFunc(m.To.Saved, func(saved replace.PathNode) bool { return saved.Node.Hash == f.Node.Hash })
		if !isSaved {
			err = errors.Join(err, port.KeeperFor(store, m.Step)(backupPath(g, f.Path), f.Node, savedReason, nil))
		}
	}
	return err
}

// restoreCreated puts saved files in place of those that a command has just made. It leaves a database with a write-ahead log,
// which would not fit the saved file.
func restoreCreated(ctx context.Context, w *port.World, store port.Store, s *state.Step, files []replace.PathNode) error {
	if len(files) == 0 {
		return nil
	}
	if isOpen, err := hasLog(w, files); err != nil || isOpen {
		return err
	}
	w.Forget()
	return w.PutFiles(ctx, port.KeeperFor(store, s), files, func(p string, _ host.Node) bool { return p == files[0].Path })
}

// hasLog reports whether the first of the files is an SQLite database in use.
func hasLog(w *port.World, files []replace.PathNode) (bool, error) {
	return exists(w.Host, files[0].Path+"-wal")
}

// hashOfCreated returns the hash of the first file, or "" if it is no regular file.
func hashOfCreated(w *port.World, files []replace.PathNode) (string, error) {
	n, err := w.Host.Observe(w.Dirs, files[0].Path, 0)
	return n.Hash, err
}

// noteResult records the content in which a run has left the file that its step saved.
func noteResult(w *port.World, m change) (err error) {
	if len(m.From.Saved) == 0 {
		return nil
	}
	w.Forget()
	left := m.To
	if left.Result, err = hashOfCreated(w, m.From.Saved); err == nil {
		m.Step.After.After = host.Encode(left)
	}
	return err
}

// planRestoreOfCreated lets a rollback restore the files that the first undone change of the command has saved. If no `undo`
// clears the way, it does so only while the file is as golem's last run left it: anything newer is somebody's data.
func planRestoreOfCreated(w *port.World, v view, to *target, isUndoneFirst bool) error {
	var saved []replace.PathNode
	var last State
	for _, s := range w.StepsSince(Sort, v.Resource) {
		var before State
		if s.Status != state.Done || len(s.Inverse) == 0 {
			continue
		}
		err := json.Unmarshal(s.Inverse, &before)
		if err == nil && len(before.Saved) > 0 && s.After != nil {
			last = State{}
			err = json.Unmarshal(s.After.After, &last)
		}
		if err != nil {
			return fmt.Errorf("read an earlier change of %s: %w", v.Glyph.Key, err)
		}
		if saved == nil && before.Ran == runID(v.Glyph) {
			saved = before.Saved
		}
	}
	saved = ownFiles(w, v.Glyph, saved)
	if len(saved) == 0 {
		return nil
	}
	now, err := hashOfCreated(w, saved)
	if err != nil {
		return err
	}
	isOpen, err := hasLog(w, saved)
	if hasNoData := isUndoneFirst || now == "" || now == last.Result; hasNoData && !isOpen {
		to.To.restores = saved
		to.AddNote("then restores " + backupPath(v.Glyph, host.Quoted(saved[0].Path)) + " from the journal")
	}
	return err
}

// ownFiles returns those of the saved files that belong to g's `creates`. Change sets restore the files of a captured command.
func ownFiles(w *port.World, g *scrolls.Glyph, saved []replace.PathNode) []replace.PathNode {
	if hasPlainCreates := g != nil && !captures(g) && argumentsOf(g.Attrs).creates != ""; len(saved) == 0 || !hasPlainCreates {
		return nil
	}
	at, err := w.Resolve(argumentsOf(g.Attrs).creates, false)
	return slices.DeleteFunc(slices.Clone(saved), func(f replace.PathNode) bool {
		return err != nil || (f.Path != at.Real && f.Path != at.Real+".pub") // a path that no longer resolves leaves only the backup
	})
}
