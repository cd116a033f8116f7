package packages

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/port"
	"golem/state"
)

// dataReason is why data is in the backups.
const dataReason = "data of a purged package"

// evict moves data to the backups, each directory as one entry. It deletes nothing before all backups are on the disk, and
// before the step's undo can find them.
func (s *survey) evict(store port.Store, step *state.Step, data []changeset.Data, forUndo bool) error {
	var saved []state.Kept
	for _, d := range data {
		if promiseOf(s.w.Host).unsaved[d.Path] {
			continue
		}
		k, err := port.KeepTree(s.w, store, step, d.Path, dataReason)
		if err != nil {
			return port.WithHint(fmt.Sprintf("back up the data in %s: %v; nothing was purged", host.Quoted(d.Path), err),
				"make room on the journal's disk, or remove the package without purge = true")
		}
		saved = append(saved, k)
	}
	if len(saved) > 0 && !forUndo {
		if err := store.NoteUndo(step.ID, string(host.Encode(saved))); err != nil {
			return err
		}
	}
	for _, d := range data {
		if err := s.removeData(d.Path); err != nil {
			return err
		}
	}
	return nil
}

// removeData empties a directory, except for the paths of dpkg and of glyphs. The undo of the change set removes the rest.
func (s *survey) removeData(top string) error {
	h := s.w.Host
	var all []string
	err := filepath.WalkDir(filepath.Join(h.Root, top), func(full string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		at := top + full[len(filepath.Join(h.Root, top)):]
		if s.w.Record("git", at) != nil && s.w.Needed(at) && entry.IsDir() {
			return fs.SkipDir
		}
		if !s.shipped.Has(at) && !s.w.WillManage(at) && (!entry.IsDir() || at != top && (s.inMade(at) || entry.Name() != "lost+found")) {
			all = append(all, at)
		}
		return nil
	})
	dirs := h.NewDirs()
	defer dirs.Close()
	for _, at := range slices.Backward(all) {
		if err == nil {
			err = removePath(h, dirs, at)
		}
	}
	return host.Wrap(err, "remove the data in", top)
}

// removePath removes a file or an empty directory, and follows no link on the way to it.
func removePath(h *host.Host, dirs *host.Dirs, at string) error {
	dir, name := host.Split(at)
	fd, err := dirs.Fd(dir)
	if err == nil {
		err = h.MayChange("unlink", at)
	}
	if err == nil {
		if err = unix.Unlinkat(fd, name, 0); errors.Is(err, unix.EISDIR) {
			err = unix.Unlinkat(fd, name, unix.AT_REMOVEDIR)
		}
	}
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, unix.ENOTEMPTY) || errors.Is(err, unix.EBUSY) {
		return nil // a glyph's file or a mount keeps it
	}
	return host.Wrap(err, "remove", at)
}

// restoreEvicted brings the data back that a step moved to the backups, and returns its directories.
func restoreEvicted(w *port.World, store port.Store, step *state.Step) ([]string, error) {
	note, err := store.UndoNote(step.ID)
	if err != nil || note == "" {
		return nil, err
	}
	var saved []state.Kept
	if err := json.Unmarshal([]byte(note), &saved); err != nil {
		return nil, fmt.Errorf("read which data went to the backups: %w", err)
	}
	var dirs []string
	for i := range saved {
		if err := port.RefillTree(w.Host, w.Blobs, &saved[i]); err != nil {
			return nil, err
		}
		dirs = append(dirs, saved[i].Path)
	}
	return dirs, nil
}
