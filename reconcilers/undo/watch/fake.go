package watch

import (
	"errors"
	"os"

	"golem/reconcilers/host"
)

// In tests, a fake program runs inside golem's own process, where no seccomp filter applies. It announces its changes
// instead, and they are logged by the same rules.

// fakesKey is the key in Host.Cache that marks a test host whose fake programs report their own file changes.
const fakesKey = "watched stand-ins"

// TrustFakes makes Probe accept a test host whose Exec runs its programs through RunFake.
func TrustFakes(h *host.Host) { host.Remember(&h.Cache, fakesKey, func() bool { return true }) }

// An Announcement is a change that a fake program is about to make.
type Announcement struct {
	Path, Author string
	// IsDir is true if the path is a directory, or becomes one.
	IsDir bool
}

// RunFake runs a test's fake implementation of the command c. The fake must call announce before each change, and skip
// the change on an error. If c was started by Run, announce logs the path's old state.
func RunFake(c host.Command, run func(announce func(Announcement) error) error) (err error) {
	s, watched := c.Cage.(*session)
	if !watched {
		return run(func(Announcement) error { return nil })
	}
	if err := s.endEarlier(); err != nil {
		return err
	}
	if err := s.recordAhead(); err != nil {
		return err
	}
	r, err := openRecorder(s.order)
	if err != nil {
		return err
	}
	// Tests simulate a killed golem with a panic. The real process that writes the log would survive, so complete the log.
	defer func() { err = errors.Join(err, r.end(), r.log.Close()) }()
	return run(r.announced)
}

func (r *recorder) announced(a Announcement) error {
	full := r.outside(a.Path)
	_, missing := os.Lstat(full)
	at, watched := r.inside(full)
	if !watched || r.isPlainWork(at, missing != nil && !a.IsDir, func() string { return a.Author }) {
		return nil
	}
	err := r.original(at, a.Author)
	if err != nil {
		r.gap(err.Error())
	}
	if r.Strict {
		return err
	}
	return nil
}
