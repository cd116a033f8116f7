package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// The directory of the stored program also has, under these prefixes, what a far end needs for a while. The far end
// that uses an entry holds its lock, so that the next one can remove what a killed one left.
const (
	filesPrefix   = "files-"   // a directory with the files of a scroll, by their hashes
	outcomePrefix = "outcome-" // the outcome of an order, by its ticket
	newPrefix     = "new-"     // anything that is not whole yet
)

const (
	keptPrograms = 3         // so that people with different versions do not send theirs each time
	keptFor      = time.Hour // an outcome that nobody fetched
)

// A store is that directory.
type store struct {
	dir      string
	files    *os.File // the open directory of this far end's files; nil until one arrives
	filesDir string
	arrived  map[string]bool
	writing  *os.File
	err      error // of the first file that could not be stored
	outcomes []string
}

// openStore removes what earlier far ends left. What cannot be removed now is tried again by the next one.
func openStore(dir string) *store {
	entries, _ := os.ReadDir(dir)
	var programs []fs.FileInfo
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			continue
		}
		name, old := entry.Name(), time.Since(info.ModTime()) > keptFor
		switch {
		case strings.HasPrefix(name, programPrefix):
			programs = append(programs, info)
		case strings.HasPrefix(name, filesPrefix), old && (strings.HasPrefix(name, outcomePrefix) || strings.HasPrefix(name, newPrefix)):
			removeUnused(filepath.Join(dir, name))
		}
	}
	slices.SortFunc(programs, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	self, _ := os.Executable()
	for _, old := range programs[min(len(programs), keptPrograms):] {
		if old.Name() != filepath.Base(self) {
			os.Remove(filepath.Join(dir, old.Name()))
		}
	}
	return &store{dir: dir, arrived: map[string]bool{}}
}

func tryLock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

func removeUnused(path string) {
	if f, err := os.Open(path); err == nil {
		if tryLock(f) == nil {
			os.RemoveAll(path)
		}
		f.Close()
	}
}

// makeFilesDir makes the directory under its name only once it is locked.
func (s *store) makeFilesDir() error {
	fresh, err := os.MkdirTemp(s.dir, newPrefix)
	if err != nil {
		return err
	}
	s.filesDir = fresh
	if s.files, err = os.Open(fresh); err != nil {
		return err
	}
	name := filepath.Join(s.dir, filesPrefix+strings.TrimPrefix(filepath.Base(fresh), newPrefix))
	if err = tryLock(s.files); err == nil {
		err = os.Rename(fresh, name)
	}
	if err == nil {
		s.filesDir = name
	}
	return err
}

func (s *store) beginFile(hash string) {
	if s.endFiles() == nil && s.files == nil {
		s.err = s.makeFilesDir()
	}
	if s.err == nil {
		s.arrived[hash] = true
		s.writing, s.err = os.OpenFile(s.locate(hash), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	}
}

func (s *store) writeFile(data []byte) {
	if s.err == nil {
		_, s.err = s.writing.Write(data)
	}
}

// endFiles returns an error unless all files that arrived are stored.
func (s *store) endFiles() error {
	if s.writing != nil {
		s.err, s.writing = errors.Join(s.err, s.writing.Close()), nil
	}
	if at, ok := errors.AsType[*fs.PathError](s.err); ok {
		return fmt.Errorf("store the scroll's files in %s: %w", s.dir, at.Err)
	}
	return s.err
}

// locate returns the path of a file by its hash; "" if it was not sent, because the journal has it.
func (s *store) locate(hash string) string {
	if !s.arrived[hash] {
		return ""
	}
	return filepath.Join(s.filesDir, filepath.Base(hash))
}

// planName stands for a plan file, where the scroll's files have their hashes.
const planName = "plan"

// planFile returns the path of the plan file that was sent, or is to be written.
func (s *store) planFile() (string, error) {
	if s.files == nil {
		if err := s.makeFilesDir(); err != nil {
			return "", fmt.Errorf("store the plan in %s: %w", s.dir, err)
		}
	}
	return filepath.Abs(filepath.Join(s.filesDir, planName))
}

// close removes the scroll's files.
func (s *store) close() {
	if s.filesDir != "" {
		os.RemoveAll(s.filesDir)
		s.files.Close()
	}
}

func (s *store) outcomePath(ticket string) string {
	return filepath.Join(s.dir, outcomePrefix+filepath.Base(ticket))
}

// reserveOutcome marks an order as running, until keep has its outcome. It is a spare copy: on a full disk the run goes on without.
func (s *store) reserveOutcome(ticket string) (keep func(*Outcome)) {
	if ticket == "" {
		return func(*Outcome) {}
	}
	f, err := os.OpenFile(s.outcomePath(ticket), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return func(*Outcome) {}
	}
	s.outcomes = append(s.outcomes, f.Name())
	_ = syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
	return func(o *Outcome) {
		_ = json.NewEncoder(f).Encode(o)
		f.Close()
	}
}

// awaitOutcome waits for the end of another far end's order. It returns nil if that one died, or never got the order.
func (s *store) awaitOutcome(ctx context.Context, ticket string, gone <-chan struct{}) *Outcome {
	f, err := os.Open(s.outcomePath(ticket))
	if err != nil {
		return nil
	}
	defer f.Close()
	for errors.Is(tryLock(f), syscall.EWOULDBLOCK) {
		select {
		case <-time.After(activityEvery):
		case <-ctx.Done():
			return nil
		case <-gone:
			return nil
		}
	}
	s.outcomes = append(s.outcomes, f.Name())
	var o Outcome
	if json.NewDecoder(io.LimitReader(f, maxFrame)).Decode(&o) != nil {
		return nil
	}
	return &o
}

// dropOutcomes removes the outcomes that have arrived.
func (s *store) dropOutcomes() {
	for _, path := range s.outcomes {
		os.Remove(path)
	}
	s.outcomes = nil
}
