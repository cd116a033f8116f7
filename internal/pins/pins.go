// Package pins lets a run on several hosts give all of them the same commit of a git branch (ADR 0196).
package pins

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"sync"

	"golem/scrolls"
)

// A Ref identifies a branch or tag of a repository. It is a hash, because the repository's URL may be secret.
type Ref string

// RefOf returns the Ref for a repository's URL and a version.
func RefOf(source, version string) Ref {
	sum := sha256.Sum256([]byte(source + "\x00" + version))
	return Ref(fmt.Sprintf("%x", sum[:12]))
}

// A Pin is the commit that a Ref stands for, with a glyph that follows the Ref.
type Pin struct {
	Commit string      `json:"commit"`
	Key    scrolls.Key `json:"key"`
}

// A Set has the pins of a host, or of a run.
type Set map[Ref]Pin

// A Recorder gives one command its pins, and collects the commits that the command has used. A nil Recorder does neither.
type Recorder struct {
	given Set

	mu   sync.Mutex // guards used
	used Set
}

// NewRecorder returns a Recorder for a command that must use the given commits.
func NewRecorder(given Set) *Recorder { return &Recorder{given: given, used: Set{}} }

// Given returns the commit that the command must use for ref, or "". Another host may have chosen it, so check its form.
func (r *Recorder) Given(ref Ref) string {
	if r == nil {
		return ""
	}
	return r.given[ref].Commit
}

// Record notes the commit that the command uses for ref.
func (r *Recorder) Record(ref Ref, pin Pin) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used[ref] = pin
}

// Used returns the recorded commits.
func (r *Recorder) Used() Set {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.used)
}
