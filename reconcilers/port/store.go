package port

import (
	"context"
	"fmt"
	"os"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/state"
)

// StoreNode stores a regular file's content in the journal, and ignores other nodes. It takes the content from memory
// (n.Data), from a local source file (n.Local), or else from the given path on the host.
func (w *World) StoreNode(store Store, path string, n host.Node) error {
	switch {
	case n.Type != host.File || (n.Blob != "" && n.Data == nil):
		return nil
	case n.Data != nil:
		_, err := store.Put(n.Data)
		return host.Wrap(err, "keep", path)
	case n.Local != "":
		return StoreLocal(store, n.Local, n.Hash)
	}
	f, err := w.Host.OpenAt(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = store.PutFile(f, n.Hash)
	return host.Wrap(err, "keep", path)
}

// StoreLocal stores a file from the machine that golem runs on in the journal. It fails if the hash does not match.
func StoreLocal(store Store, file, hash string) error {
	if st, err := os.Stat(file); err == nil && st.IsDir() {
		return storeDirectory(store, file, hash)
	}
	f, err := os.Open(file)
	if err != nil {
		return fmt.Errorf("read source: %w", err)
	}
	defer f.Close()
	_, err = store.PutFile(f, hash)
	return host.Wrap(err, "keep", file)
}

// StoreFiles stores the files' contents in the journal, and sets Blob in each node.
func (w *World) StoreFiles(store Store, files []replace.PathNode) error {
	for i := range files {
		if err := w.StoreNode(store, files[i].Path, files[i].Node); err != nil {
			return err
		}
		files[i].Node = host.Stored(files[i].Node)
	}
	return nil
}

// PutFiles brings each path to its given state. It backs up a replaced file unless known returns true for it.
// It never replaces a directory. It recreates missing parents, and removes the temporary files of a crashed earlier call.
func (w *World) PutFiles(ctx context.Context, keep replace.Keeper, files []replace.PathNode, known func(path string, n host.Node) bool) error {
	b := replace.NewBatch(w.Host, w.Blobs, keep, len(files))
	defer b.Close()
	b.Around = w.Around
	for _, f := range files {
		temp := replace.TempNameOf(f.Path)
		if err := b.ClearTemp(replace.Reversal{Path: f.Path, Before: f.Node, After: f.Node, Temp: temp}); err != nil {
			return err
		}
		err := b.Put(ctx, f.Path, temp, func(s *replace.Replacement) {
			if s.From.Type == host.Absent || (s.From.Type != host.Dir && f.Node.Type != host.Dir) {
				s.To = f.Node
			}
			if s.From.Type == host.File && s.Way() != replace.WayNone && known(f.Path, s.From) {
				s.Known = s.From.Hash
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// KeeperFor returns a function that saves backups in store while step is applied or undone.
// The backups are marked sensitive if step, or any of the changes applied with it (others), has a secret.
func KeeperFor(store Store, step *state.Step, others ...*Turn) replace.Keeper {
	hides := hasSecret(step) || slices.ContainsFunc(others, func(t *Turn) bool { return hasSecret(t.Step) })
	return func(path string, n host.Node, reason string, open func() (*os.File, error)) error {
		k := KeptNote(path, n, reason)
		k.Run = step.Run
		if hides {
			if err := markSecret(&k); err != nil {
				return err
			}
		}
		return store.Keep(k, open)
	}
}

// KeptNote returns the journal's entry for a backup of n.
func KeptNote(path string, n host.Node, reason string) state.Kept {
	n = host.Stored(n)
	return state.Kept{Path: path, Node: host.Encode(n), Blob: n.Blob, Size: n.Size, Reason: reason}
}
