package notes

import "time"

const missedRollbackKind = "missed-rollback-"

// A MissedRollback is a rollback with --on that did not succeed on all its hosts.
type MissedRollback struct {
	Scroll  string    `json:"scroll"`
	Flags   []string  `json:"flags,omitempty"` // --target and --exclude
	Started time.Time `json:"started"`
	Missed  []string  `json:"missed"` // the names of the hosts

	// These fields describe the undone release, by one host's run.
	Released time.Time `json:"released"`
	Commit   string    `json:"commit,omitempty"`
	Digest   string    `json:"digest,omitempty"`
}

// MissedRollbacks returns the rollbacks that are not finished.
func (s Store) MissedRollbacks() (all []MissedRollback) {
	for _, f := range readAll[MissedRollback](s, missedRollbackKind) {
		all = append(all, f.note)
	}
	return all
}

// RecordRollback stores a rollback's note, or removes the note if no host is missing any more.
func (s Store) RecordRollback(r MissedRollback) error {
	path := s.pathOf(missedRollbackKind, r.Started.UnixNano())
	if len(r.Missed) == 0 {
		return remove(path)
	}
	return s.write(path, r, r.Started)
}
