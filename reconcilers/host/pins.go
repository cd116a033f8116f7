package host

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"sync"

	"golem/scrolls"
)

// This file lets a run on several hosts give all of them the same commit of a git branch (docs/design/rollouts.md).

// A PinRef identifies a branch or tag of a repository. It is a hash, because the repository's URL may be secret.
type PinRef string

// PinRefOf returns the Ref for a repository's URL and a version.
func PinRefOf(source, version string) PinRef {
	sum := sha256.Sum256([]byte(source + "\x00" + version))
	return PinRef(fmt.Sprintf("%x", sum[:12]))
}

// A Pin is the commit that a Ref stands for, with a glyph that follows the Ref.
type Pin struct {
	Commit string      `json:"commit"`
	Key    scrolls.Key `json:"key"`
}

// A Pins has the pins of a host, or of a run.
type Pins map[PinRef]Pin

// A PinRecorder gives one command its pins, and collects the commits that the command has used. A nil Recorder does neither.
type PinRecorder struct {
	given Pins

	mu   sync.Mutex // guards used
	used Pins
}

// NewPinRecorder returns a Recorder for a command that must use the given commits.
func NewPinRecorder(given Pins) *PinRecorder { return &PinRecorder{given: given, used: Pins{}} }

// Given returns the commit that the command must use for ref, or "". Another host may have chosen it, so check its form.
func (r *PinRecorder) Given(ref PinRef) string {
	if r == nil {
		return ""
	}
	return r.given[ref].Commit
}

// Record notes the commit that the command uses for ref.
func (r *PinRecorder) Record(ref PinRef, pin Pin) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used[ref] = pin
}

// Used returns the recorded commits.
func (r *PinRecorder) Used() Pins {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.used)
}
