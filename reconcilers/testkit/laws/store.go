package laws

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"golem/reconcilers/host"
	"golem/state"
)

// A Store is an in-memory port.Store. It maps hashes to blobs.
type Store map[string][]byte

// OpenBlob implements host.Blobs.
func (s Store) OpenBlob(hash string) (io.ReadCloser, int64, error) {
	data, ok := s[hash]
	if !ok {
		return nil, 0, fmt.Errorf("open blob %s: it was never put, or no JSON field \"blob\" kept it from prune", hash)
	}
	return io.NopCloser(bytes.NewReader(data)), int64(len(data)), nil
}

// Put implements port.Store.
func (s Store) Put(data []byte) (string, error) {
	n := host.FileNode(data)
	s[n.Hash] = data
	return n.Hash, nil
}

// PutFile implements port.Store.
func (s Store) PutFile(f *os.File, _ string) (string, error) { return s.PutStream(f) }

// PutStream implements port.Store.
func (s Store) PutStream(src io.Reader) (string, error) {
	data, err := io.ReadAll(src)
	if err != nil {
		return "", err
	}
	return s.Put(data)
}

// Keep implements port.Store.
func (s Store) Keep(_ state.Kept, open func() (*os.File, error)) error {
	if open == nil {
		return nil
	}
	f, err := open()
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = s.PutFile(f, "")
	return err
}

// NoteUndo implements port.Store.
func (s Store) NoteUndo(step int64, note string) error {
	s[undoNote(step)] = []byte(note)
	return nil
}

// UndoNote implements port.Store.
func (s Store) UndoNote(step int64) (string, error) { return string(s[undoNote(step)]), nil }

func undoNote(step int64) string { return fmt.Sprint("undo:", step) }

// prune simulates the pruning of the journal: it deletes every blob that step does not reference.
func (s Store) prune(step *state.Step) {
	kept := step.Blobs()
	maps.DeleteFunc(s, func(hash string, _ []byte) bool { return !slices.Contains(kept, hash) })
}
