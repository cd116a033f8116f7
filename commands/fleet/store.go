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
	"time"

	"golem/internal/flock"
)

// Name prefixes of the temporary files and directories beside the uploaded binary. A remote golem locks them while they
// are in use, so that a later process can recognize and remove the leftovers of a killed one.
const (
	filesPrefix   = "files-"   // a directory with a scroll's files, named by hash
	outcomePrefix = "outcome-" // a job's stored Outcome, named by its OutcomeID
	tempPrefix    = "new-"     // a file or directory that is still being created
)

const (
	maxStoredPrograms = 3         // binaries kept, so that users of different versions need not upload each time
	outcomeRetention  = time.Hour // how long an outcome file is kept if nobody fetches it
)

// An uploadDir manages the remote golem's files in the directory of its binary.
type uploadDir struct {
	dir           string
	filesLock     *os.File // filesDir, open and locked; nil until a file arrives
	filesDir      string
	receivedFiles map[string]bool
	currentFile   *os.File
	err           error // the first error in storing a file
	outcomePaths  []string
}

// openStore returns the uploadDir for dir, after a best-effort removal of old binaries and unused temporary files.
func openStore(dir string) *uploadDir {
	entries, _ := os.ReadDir(dir)
	var programs []fs.FileInfo
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			continue
		}
		name, old := entry.Name(), time.Since(info.ModTime()) > outcomeRetention
		switch {
		case strings.HasPrefix(name, programPrefix):
			programs = append(programs, info)
		case strings.HasPrefix(name, filesPrefix), old && (strings.HasPrefix(name, outcomePrefix) || strings.HasPrefix(name, tempPrefix)):
			removeIfUnlocked(filepath.Join(dir, name))
		}
	}
	slices.SortFunc(programs, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	self, _ := os.Executable()
	for _, old := range programs[min(len(programs), maxStoredPrograms):] {
		if old.Name() != filepath.Base(self) {
			os.Remove(filepath.Join(dir, old.Name()))
		}
	}
	return &uploadDir{dir: dir, receivedFiles: map[string]bool{}}
}

func removeIfUnlocked(path string) {
	if f, err := os.Open(path); err == nil {
		if flock.Try(f) == nil {
			os.RemoveAll(path)
		}
		f.Close()
	}
}

// makeFilesDir creates the directory for uploads. It locks the directory before giving it its final name, so that
// another process cannot remove it as unused.
func (s *uploadDir) makeFilesDir() error {
	fresh, err := os.MkdirTemp(s.dir, tempPrefix)
	if err != nil {
		return err
	}
	s.filesDir = fresh
	if s.filesLock, err = os.Open(fresh); err != nil {
		return err
	}
	name := filepath.Join(s.dir, filesPrefix+strings.TrimPrefix(filepath.Base(fresh), tempPrefix))
	if err = flock.Try(s.filesLock); err == nil {
		err = os.Rename(fresh, name)
	}
	if err == nil {
		s.filesDir = name
	}
	return err
}

func (s *uploadDir) beginFile(hash string) {
	if s.finishUploads() == nil && s.filesLock == nil {
		s.err = s.makeFilesDir()
	}
	if s.err == nil {
		s.receivedFiles[hash] = true
		s.currentFile, s.err = os.OpenFile(s.pathOf(hash), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	}
}

func (s *uploadDir) writeFile(data []byte) {
	if s.err == nil {
		_, s.err = s.currentFile.Write(data)
	}
}

// finishUploads closes the current file, and returns an error if any received file could not be stored.
func (s *uploadDir) finishUploads() error {
	if s.currentFile != nil {
		s.err, s.currentFile = errors.Join(s.err, s.currentFile.Close()), nil
	}
	if at, ok := errors.AsType[*fs.PathError](s.err); ok {
		return fmt.Errorf("store the scroll's files in %s: %w", s.dir, at.Err)
	}
	return s.err
}

// pathOf returns the path of the uploaded file with the given hash. It returns "" for a file that was not uploaded
// because the journal already has it.
func (s *uploadDir) pathOf(hash string) string {
	if !s.receivedFiles[hash] {
		return ""
	}
	return filepath.Join(s.filesDir, filepath.Base(hash))
}

// planFileName is the name of the plan file among the uploads, which are otherwise named by hash.
const planFileName = "plan"

// planFile returns the path of the plan file that was sent, or is to be written.
func (s *uploadDir) planFile() (string, error) {
	if s.filesLock == nil {
		if err := s.makeFilesDir(); err != nil {
			return "", fmt.Errorf("store the plan in %s: %w", s.dir, err)
		}
	}
	return filepath.Abs(filepath.Join(s.filesDir, planFileName))
}

// close removes the uploaded files and their directory.
func (s *uploadDir) close() {
	if s.filesDir != "" {
		os.RemoveAll(s.filesDir)
		s.filesLock.Close()
	}
}

func (s *uploadDir) outcomePath(ticket string) string {
	return filepath.Join(s.dir, outcomePrefix+filepath.Base(ticket))
}

// reserveOutcome creates and locks a job's outcome file; ticket is the job's OutcomeID. The returned function writes
// and unlocks the file. Errors like a full disk are ignored, since the file matters only if the connection is lost.
func (s *uploadDir) reserveOutcome(ticket string) (keep func(*Outcome)) {
	if ticket == "" {
		return func(*Outcome) {}
	}
	f, err := os.OpenFile(s.outcomePath(ticket), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return func(*Outcome) {}
	}
	s.outcomePaths = append(s.outcomePaths, f.Name())
	_ = flock.Lock(f)
	return func(o *Outcome) {
		_ = json.NewEncoder(f).Encode(o)
		f.Close()
	}
}

// awaitOutcome waits for another process to finish the job whose OutcomeID is ticket, and returns its outcome. It
// returns nil if that process died or never received the job, if ctx is cancelled, or if the gone channel closes.
func (s *uploadDir) awaitOutcome(ctx context.Context, ticket string, gone <-chan struct{}) *Outcome {
	f, err := os.Open(s.outcomePath(ticket))
	if err != nil {
		return nil
	}
	defer f.Close()
	for errors.Is(flock.Try(f), flock.ErrHeld) {
		select {
		case <-time.After(activityInterval):
		case <-ctx.Done():
			return nil
		case <-gone:
			return nil
		}
	}
	s.outcomePaths = append(s.outcomePaths, f.Name())
	var o Outcome
	if json.NewDecoder(io.LimitReader(f, maxFrameSize)).Decode(&o) != nil {
		return nil
	}
	return &o
}

// removeOutcomes deletes the outcome files, once the local golem has received their content.
func (s *uploadDir) removeOutcomes() {
	for _, path := range s.outcomePaths {
		os.Remove(path)
	}
	s.outcomePaths = nil
}
