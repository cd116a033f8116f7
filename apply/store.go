package apply

import (
	"fmt"
	"io"
	"os"

	"golem/reconcilers/host"
	"golem/state"
)

// A store adapts the journal to port.Store, in which reconcilers save file contents.
type store struct {
	*state.Journal
	host    *host.Host
	backups *[]state.Kept // Keep appends each backup that it makes
}

// Put implements port.Store.
func (s *store) Put(data []byte) (string, error) { return s.PutBytes(data) }

// PutFile implements port.Store.
func (s *store) PutFile(f *os.File, want string) (string, error) {
	hash, _, err := s.Journal.PutFile(f, want)
	return hash, err
}

// PutStream implements port.Store.
func (s *store) PutStream(src io.Reader) (string, error) {
	hash, _, err := s.Journal.PutStream(src)
	return hash, err
}

// Keep implements port.Store. When it returns, the backup is on disk.
func (s *store) Keep(k state.Kept, open func() (*os.File, error)) error {
	if open != nil {
		f, err := open()
		if err != nil {
			return fmt.Errorf("keep %s: %w", k.Path, err)
		}
		defer f.Close()
		if k.Blob, k.Size, err = s.Journal.PutFile(f, k.Blob); err != nil {
			return fmt.Errorf("keep %s: %w", k.Path, err)
		}
	}
	if err := s.Do(func(tx *state.Tx) error { return tx.Keep(&k) }); err != nil {
		return err
	}
	*s.backups = append(*s.backups, k)
	return nil
}

// NoteUndo implements port.Store. It syncs the host first, because the text may record an undo as finished.
func (s *store) NoteUndo(step int64, note string) error {
	if err := s.host.Sync(); err != nil {
		return err
	}
	return s.Do(func(tx *state.Tx) error { return tx.NoteUndo(step, note) })
}

// A metaReader reads the journal's meta table.
type metaReader interface {
	Meta(name string) (string, error)
}
