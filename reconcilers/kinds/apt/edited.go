package apt

import (
	"encoding/json"
	"errors"
	"io/fs"

	"golem/internal/parallel"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// editedFiles returns backups of a package's edited files, if the change e replaces or deletes them. It detects edits
// by dpkg's checksums. dpkg itself protects only configuration files.
func editedFiles(w *port.World, p *dpkg.Package, e *txn.Effect) ([]state.Kept, error) {
	if p == nil || !e.ReplacesFiles() {
		return nil, nil
	}
	sums, err := p.Info().Checksums(w.Host)
	if err != nil || len(sums) == 0 {
		return nil, err
	}
	owned, err := p.OwnedPaths(w.Host)
	if err != nil {
		return nil, err
	}
	var files []dpkg.Checksum // by real path
	for _, sum := range sums {
		if !owned[sum.Path] {
			continue
		}
		at, err := w.Resolve(sum.Path, false)
		if err != nil {
			continue // golem refuses to follow this path's symlinks
		}
		if _, planned := w.Planned(at.Real); planned && !w.Applying {
			continue // golem will have written it
		}
		if n, err := w.Lstat(at.Real); err != nil {
			return nil, err
		} else if n.Type == host.File {
			files = append(files, dpkg.Checksum{Path: at.Real, MD5: sum.MD5})
		}
	}
	changed, err := changedFiles(w, files)
	if err != nil {
		return nil, err
	}
	var backups []state.Kept
	for _, path := range changed {
		n, err := editedFile(w, path)
		if err != nil {
			return nil, err
		}
		if n != nil {
			backups = append(backups, port.KeptNote(path, *n, "changed since "+p.Name+" was installed"))
		}
	}
	return backups, nil
}

// changedFiles returns the paths of the files that no longer have their checksums.
func changedFiles(w *port.World, files []dpkg.Checksum) (changed []string, err error) {
	differs := make([]bool, len(files))
	err = parallel.Chunks(len(files), func(from, to int) error {
		for i := from; i < to; i++ {
			now, err := dpkg.MD5(w.Host, files[i].Path)
			if errors.Is(err, fs.ErrPermission) && !w.Applying {
				continue // a plan must also work without root
			}
			if err != nil {
				return err
			}
			differs[i] = now != files[i].MD5
		}
		return nil
	})
	for i, file := range files {
		if differs[i] {
			changed = append(changed, file.Path)
		}
	}
	return changed, err
}

// editedFile returns the changed file at path, or nil if golem wrote it.
func editedFile(w *port.World, path string) (*host.Node, error) {
	n, err := w.Host.Observe(w.Dirs, path, 0)
	if record := w.Record(port.PathSort, path); err == nil && record != nil {
		var left port.PathAfter
		if err := json.Unmarshal(record.After, &left); err != nil || left.Node.Hash == n.Hash { // golem wrote it
			return nil, host.Wrap(err, "read the record of", path)
		}
	}
	return &n, err
}

// storeBackups stores in the journal the edited files that the transaction overwrites or deletes.
func (t *turn) storeBackups(store port.Store) error {
	for _, k := range t.keeps {
		if err := t.w.StoreNode(store, k.Path, host.Node{Type: host.File, Hash: k.Blob}); err != nil {
			return err
		}
	}
	return nil
}
