// Package notes remembers two events that no journal records, so that a rollback does not undo the wrong release: an
// apply that failed without a revision, and a rollback that missed a host (docs/design/rollbacks.md). Each note is a small JSON file.
package notes

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golem/reconcilers/host"
	"golem/state"
)

// A Store is a directory with notes.
type Store struct {
	dir, prefix string
	journal     string // if set, nothing is written unless this file exists
}

// BesideJournal returns the store of a host. Without a journal it stores nothing, as there is nothing to roll back.
func BesideJournal(journal string) Store {
	return Store{dir: journal + state.StatusSuffix, journal: journal}
}

// OfUser returns the store for runs with --on, in the user's state directory. A user without a home, as in many CI
// containers, gets files in the temporary directory, which count only for the current working directory.
func OfUser() Store {
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return Store{dir: filepath.Join(dir, "golem/notes")}
	}
	if home, err := os.Stat(os.Getenv("HOME")); err == nil && isOwn(home) {
		return Store{dir: filepath.Join(os.Getenv("HOME"), ".local/state/golem/notes")}
	}
	return Store{dir: os.TempDir(), prefix: "golem-" + shortHash(os.Geteuid(), realPath(".")) + "-"}
}

func isOwn(info fs.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(st.Uid) == os.Geteuid()
}

func shortHash(values ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, values...))
	return fmt.Sprintf("%x", sum[:8])
}

// realPath makes a path absolute and resolves its links, as far as that is possible.
func realPath(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return path
}

func (s Store) pathOf(kind string, key ...any) string {
	return filepath.Join(s.dir, s.prefix+kind+shortHash(key...))
}

func (s Store) write(path string, note any, at time.Time) error {
	if _, err := os.Stat(s.journal); s.journal != "" && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	return host.ReplaceFile(path, ".new-", func(tmp *os.File) error {
		return errors.Join(json.NewEncoder(tmp).Encode(note), os.Chtimes(tmp.Name(), at, at))
	})
}

func remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// A file is a stored note.
type file[T any] struct {
	note T
	path string
	at   time.Time
}

// readAll returns the user's notes of one kind. It skips a file that is unreadable or damaged, as after a crash.
func readAll[T any](s Store, kind string) (all []file[T]) {
	entries, _ := os.ReadDir(s.dir) // the directory is missing until the first note
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), s.prefix+kind) {
			continue
		}
		info, err := entry.Info()
		if err != nil || !isOwn(info) {
			continue
		}
		f := file[T]{path: filepath.Join(s.dir, entry.Name()), at: info.ModTime()}
		if text, err := os.ReadFile(f.path); err == nil && json.Unmarshal(text, &f.note) == nil {
			all = append(all, f)
		}
	}
	return all
}
