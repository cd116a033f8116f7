package fleet

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golem/plan"
	"golem/scrolls"
)

const maxPlanFileSize = 4 << 30

type planDownload struct {
	savedHost
	path string // temporary file, until all hosts' plans have arrived
	size int64

	mu          sync.Mutex
	sourceFiles map[string]bool
}

// preparePlanDownloads checks the path of --out before any host is contacted, and creates a temporary directory for the
// hosts' plans. The returned function removes that directory.
func (f *Fleet) preparePlanDownloads() (end func(), err error) {
	if err := CheckPlanPath(f.SaveTo); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "golem-plan-")
	if err != nil {
		return nil, fmt.Errorf("save the plan to %s: %w", f.SaveTo, err)
	}
	f.downloadDir = dir
	return func() { os.RemoveAll(dir) }, nil
}

// addPlanDownloads gives each of a host's targets a file in the directory of preparePlanDownloads, if there is one.
func (f *Fleet) addPlanDownloads(h *hostRun) {
	if f.downloadDir == "" {
		return
	}
	for i, t := range h.targets() {
		path := filepath.Join(f.downloadDir, fmt.Sprint(slices.Index(f.hosts, h), "-", i))
		t.planDownload = &planDownload{savedHost: savedHost{Name: t.Name}, path: path, sourceFiles: map[string]bool{}}
	}
}

func (s *planDownload) addSourceFile(path string) {
	if st, err := os.Stat(path); err == nil && st.Mode().IsRegular() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.sourceFiles[path] = true
	}
}

// addSourceDirectories records each source directory in place of its files, so that an added or removed file makes the
// plan stale, too.
func (s *planDownload) addSourceDirectories(files []scrolls.PackedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, file := range files {
		if st, err := os.Stat(file.Path); err == nil && st.IsDir() {
			maps.DeleteFunc(s.sourceFiles, func(path string, _ bool) bool { return strings.HasPrefix(path, file.Path+"/") })
			s.sourceFiles[file.Path] = true
		}
	}
}

func (s *planDownload) write(chunk []byte) error {
	flags := os.O_WRONLY | os.O_CREATE | os.O_APPEND
	if s.size == 0 {
		flags |= os.O_TRUNC // the host may have been planned before
	}
	if s.size += int64(len(chunk)); s.size > maxPlanFileSize {
		return errResponseTooLong
	}
	file, err := os.OpenFile(s.path, flags, 0o600)
	if err == nil {
		_, err = file.Write(chunk)
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		return fmt.Errorf("save the plan: %w", err)
	}
	return nil
}

// planOptions returns the JobOptions for golem plan, requesting the plan file for --out. Call it after packScroll.
func (f *Fleet) planOptions(t *target) JobOptions {
	s := t.planDownload
	if s == nil {
		return JobOptions{}
	}
	s.size = 0
	if t.scroll != nil {
		s.Commit, s.Sources = t.clone.Commit, toExactTexts(slices.Sorted(maps.Keys(s.sourceFiles)))
	}
	return JobOptions{SavePlan: true, Sources: f.digestOf(s.Sources)}
}

// savePlans writes the file of --out, if every host has a plan.
func (f *Fleet) savePlans() error {
	if slices.ContainsFunc(f.targets, (*target).hasFailed) {
		f.Screen.PrintMessage("nothing was saved, because not every host has a plan")
		return nil
	}
	hosts := convertEach(f.targets, func(t *target) savedHost {
		t.planDownload.Pins, t.planDownload.Scroll = t.firstOutcome.commits(), t.scrollName
		if t.isWaiting() {
			t.planDownload.WaitsFor = t.earlier
		}
		return t.planDownload.savedHost
	})
	plans := convertEach(f.targets, func(t *target) string { return t.planDownload.path })
	if err := writePlanFile(f.SaveTo, hosts, plans); err != nil {
		return fmt.Errorf("save the plan to %s: %w", f.SaveTo, err)
	}
	if f.Command.Format != Text {
		return nil
	}
	return f.Screen.Printer().Printf("Saved. To apply this plan, run: golem %s apply %s\n", plan.Printable(f.HostFlags), plan.Printable(f.SaveTo))
}

// withSavedPlan adds the host's saved plan to o, if the command names a plan file.
func (f *Fleet) withSavedPlan(t *target, o JobOptions) JobOptions {
	if h := t.saved; h != nil {
		o.SavedPlanName, o.Sources, t.origin.Commit = f.SavedPlan.name, f.digestOf(h.Sources), h.Commit
		o.Pins = h.Pins
	}
	return o
}

// digestOf returns one hash over local files. It returns "" if paths is empty or a file cannot be read.
func (f *Fleet) digestOf(paths []scrolls.ExactText) string {
	if len(paths) == 0 {
		return ""
	}
	digest := sha256.New()
	for _, path := range paths {
		hash := memoize(&f.fileHashes, string(path), func() string { return hashFile(string(path)) })
		if hash == "" {
			return ""
		}
		digest.Write([]byte(hash))
	}
	return fmt.Sprintf("%x", digest.Sum(nil))
}

// hashFile returns the raw SHA-256 of a regular file or of a directory's tar, or "" if path cannot be read.
func hashFile(path string) string {
	if st, err := os.Stat(path); err != nil || (!st.Mode().IsRegular() && !st.IsDir()) {
		return ""
	}
	file, err := scrolls.OpenContent(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return ""
	}
	return string(hash.Sum(nil))
}
