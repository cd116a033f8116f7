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
	"strconv"
	"sync"

	"golem/plan"
	"golem/scrolls"
)

// maxSavedPlan bounds one host's plan file.
const maxSavedPlan = 4 << 30

// A saving is one host's plan file on its way to this machine.
type saving struct {
	savedHost
	path string // where it waits for the others
	size int64

	mu    sync.Mutex
	noted map[string]bool
}

// beginSaving checks that the file of --out may be written, before any host is reached. end removes the hosts' own files.
func (f *Fleet) beginSaving() (end func(), err error) {
	if st, err := os.Lstat(f.SaveTo); err == nil && !(st.Mode().IsRegular() && plan.IsSaved(f.SaveTo)) {
		return nil, fmt.Errorf("save the plan to %s: something else is there already, and stays", f.SaveTo)
	}
	if _, err := os.Stat(filepath.Dir(f.SaveTo)); err != nil {
		return nil, fmt.Errorf("save the plan to %s: %w", f.SaveTo, errors.Unwrap(err))
	}
	dir, err := os.MkdirTemp("", "golem-plan-")
	if err != nil {
		return nil, fmt.Errorf("save the plan to %s: %w", f.SaveTo, err)
	}
	for i, p := range f.parts {
		p.saving = &saving{savedHost: savedHost{Name: p.Name}, path: filepath.Join(dir, strconv.Itoa(i)), noted: map[string]bool{}}
	}
	return func() { os.RemoveAll(dir) }, nil
}

func (s *saving) note(path string) {
	if st, err := os.Stat(path); err == nil && st.Mode().IsRegular() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.noted[path] = true
	}
}

func (s *saving) write(chunk []byte) error {
	if s.size += int64(len(chunk)); s.size > maxSavedPlan {
		return errEndless
	}
	file, err := os.OpenFile(s.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err == nil {
		_, err = file.Write(chunk)
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		return fmt.Errorf("save the plan: %w", err)
	}
	return nil
}

// orderToSave returns the order of a plan, whose scroll is loaded. With --out, it asks for the plan file.
func (f *Fleet) orderToSave(p *part) Order {
	s := p.saving
	if s == nil {
		return Order{}
	}
	if p.scroll != nil {
		s.Commit, s.Sources = p.clone.Commit, exact(slices.Sorted(maps.Keys(s.noted)))
	}
	return Order{Save: true, Sources: f.digestOf(s.Sources)}
}

// save writes the file of --out, if every host has a plan.
func (f *Fleet) save() error {
	if slices.ContainsFunc(f.parts, (*part).failed) {
		f.Screen.Say("nothing was saved, because not every host has a plan")
		return nil
	}
	var hosts []savedHost
	var plans []string
	for _, p := range f.parts {
		hosts, plans = append(hosts, p.saving.savedHost), append(plans, p.saving.path)
	}
	if err := writePlanFile(f.SaveTo, hosts, plans); err != nil {
		return fmt.Errorf("save the plan to %s: %w", f.SaveTo, err)
	}
	if f.Command.Format != Text {
		return nil
	}
	return f.Screen.Printer().Printf("Saved. To apply this plan, run: golem %s apply %s\n", plan.Printable(f.Naming), plan.Printable(f.SaveTo))
}

// withSaved gives an order the host's plan of the file that the command names, if it names one.
func (f *Fleet) withSaved(p *part, o Order) Order {
	if f.Saved != nil {
		h := f.Saved.of(p.Name)
		o.Saved, o.Sources, p.origin.Commit = f.Saved.name, f.digestOf(h.Sources), h.Commit
	}
	return o
}

// digestOf returns a hash over files of this machine; "" if there are none, or one cannot be read.
func (f *Fleet) digestOf(paths []scrolls.ExactText) string {
	if len(paths) == 0 {
		return ""
	}
	digest := sha256.New()
	for _, path := range paths {
		hash := once(f, &f.hashes, string(path), func() string { return hashFile(string(path)) })
		if hash == "" {
			return ""
		}
		digest.Write([]byte(hash))
	}
	return fmt.Sprintf("%x", digest.Sum(nil))
}

// hashFile returns "" unless the path is a regular file that can be read.
func hashFile(path string) string {
	if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() {
		return ""
	}
	file, err := os.Open(path)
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
