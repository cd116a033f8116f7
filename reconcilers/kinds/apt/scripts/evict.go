package scripts

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// dataReason is the reason shown for backups of purged data.
const dataReason = "data of a purged package"

// evict moves packages' data directories to the backups, one backup per directory. It first writes all backups to disk
// and records them for an undo, and only then deletes the data.
func (s *survey) evict(store port.Store, step *state.Step, data []changeset.Data, forUndo bool) (trees []tree, err error) {
	var saved []state.Kept
	for _, d := range data {
		if promiseOf(s.w.Host).unsaved[d.Path] {
			continue
		}
		k, err := s.backUpData(store, step, d)
		if err != nil {
			return nil, phrases.WrapWithHint(fmt.Errorf("back up the data in %s: %w; nothing was purged", host.Quoted(d.Path), err),
				"make room on the journal's disk, or remove the package without purge = true")
		}
		moved := tree{Path: host.Bytes(d.Path), Backup: k.Blob, Size: d.Size}
		if err := json.Unmarshal(k.Node, &moved.Node); err != nil {
			return nil, fmt.Errorf("read the backup of %s: %w", host.Quoted(d.Path), err)
		}
		moved.Node.Blob = ""
		saved, trees = append(saved, k), append(trees, moved)
	}
	if len(saved) > 0 && !forUndo {
		if err := store.NoteUndo(step.ID, string(host.Encode(saved))); err != nil {
			return nil, err
		}
	}
	for _, d := range data {
		if err := s.removeData(d.Path); err != nil {
			return nil, err
		}
	}
	return trees, nil
}

// backUpData backs up a directory or file as one entry. For a directory that was replaced by a symlink, it backs up only
// the symlink.
func (s *survey) backUpData(store port.Store, step *state.Step, d changeset.Data) (state.Kept, error) {
	if d.LeadsTo == "" {
		return port.KeepTree(s.w, store, step, d.Path, dataReason)
	}
	link, err := changeset.Look(s.w.Host, s.w.Dirs, d.Path)
	if err != nil {
		return state.Kept{}, err
	}
	k := port.KeptNote(d.Path, link, dataReason)
	k.Run = step.Run
	return k, store.Keep(k, nil)
}

// removeData empties a directory, except for paths that packages ship or glyphs manage. The directory itself is removed
// later, when the package's script changes are undone.
func (s *survey) removeData(top string) error {
	dirs := s.w.Host.NewDirs()
	defer dirs.Close()
	var all []string
	err := host.Walk(dirs, top, func(at string, n host.Node) error {
		if n.Type == host.Dir && s.w.Owners(at).Any(port.ByCheckout) && s.w.Needed(at) {
			return fs.SkipDir
		}
		isLostAndFound := path.Base(at) == "lost+found" && !s.inMade(at)
		dirStays := n.Type == host.Dir && (at == top || isLostAndFound)
		isMovedDir := n.Type == host.Link && (at == top || s.made[at])
		isDpkgs := s.shipped.Has(at) && !isMovedDir
		if !isDpkgs && !s.w.WillManage(at) && !dirStays {
			all = append(all, at)
		}
		return nil
	})
	for _, at := range slices.Backward(all) {
		if err == nil {
			err = host.Remove(dirs, at)
		}
	}
	return host.Wrap(err, "remove the data in", top)
}

// restoreEvicted restores the data that a step moved to the backups, and returns its directories.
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

// Abort implements Session. It restores the data directories that were moved to the backups, because their packages
// remain installed.
func (t *watcher) Abort() error {
	for _, data := range t.evicted {
		backup := state.Kept{Path: string(data.Path), Node: host.Encode(data.Node), Blob: data.Backup}
		if err := port.RefillTree(t.w.Host, t.w.Blobs, &backup); err != nil {
			return fmt.Errorf("restore the data in %s from the backups: %w", host.Quoted(backup.Path), err)
		}
	}
	return nil
}
