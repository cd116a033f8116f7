package state

import (
	"fmt"
	"os"
	"path/filepath"
)

func pinnedBinaryPath(path string) string { return path + ".golem" }

// Path returns the path of the database file.
func (j *Journal) Path() string { return j.path }

// Pin copies a program beside the journal, and returns the copy's path. The copy can run after the original is removed.
func (j *Journal) Pin(program string) (string, error) {
	to := pinnedBinaryPath(j.path)
	return to, wrap(translateError(j.path, j.pin(program, to)), "pin %s", program)
}

func (j *Journal) pin(program, to string) error {
	if err := j.opts.injectFault("pin"); err != nil {
		return err
	}
	fresh := to + ".new"
	if err := removeIfExists(fresh); err != nil {
		return err
	}
	dst, err := copyFile(program, fresh)
	if err != nil {
		return err
	}
	defer dst.Close()
	if err := dst.Chmod(0o700); err != nil {
		return err
	}
	return renameDurably(dst, to, j.opts, "pin")
}

// Pinned reports whether Pin has left a copy, even an incomplete one.
func (s *store) Pinned() bool {
	for _, name := range []string{pinnedBinaryPath(s.path), pinnedBinaryPath(s.path) + ".new"} {
		if _, err := os.Lstat(name); err == nil {
			return true
		}
	}
	return false
}

// Unpin removes the copy that Pin made, if there is one.
func (j *Journal) Unpin() error {
	if err := j.opts.injectFault("unpin"); err != nil {
		return err
	}
	if err := removeIfExists(pinnedBinaryPath(j.path), pinnedBinaryPath(j.path)+".new"); err != nil {
		return fmt.Errorf("unpin golem: %w", err)
	}
	return syncPath(filepath.Dir(j.path))
}

// Standing reports whether a run has a step that neither failed nor was undone.
func (tx *Tx) Standing(run int64) (bool, error) {
	n, err := tx.c.queryInt(`SELECT count(*) FROM steps s WHERE s.run = ?
		AND NOT EXISTS (SELECT 1 FROM step_ends e WHERE e.step = s.id AND e.status IN ('failed', 'reversed'))`, run)
	return n > 0, err
}
