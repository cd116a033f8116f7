package status

import (
	"cmp"
	"slices"
	"strings"

	"golem/state"
)

// A Match identifies the git commit whose version of a scroll is fully applied on a host (docs/design/rollbacks.md).
type Match struct {
	Commit   string `json:"commit"`   // ends in "-dirty" if there were uncommitted changes; empty if no commit matches
	Revision int    `json:"revision"` // the scroll's newest revision when the match was recorded
	Ancestry
}

// An Ancestry is the recent history of a commit. It lets golem order commits that the local clone lacks.
type Ancestry struct {
	Ancestors string `json:"ancestors,omitempty"` // abbreviated commit IDs (AncestorLength), separated by spaces
	Time      int64  `json:"time,omitempty"`      // the commit's time, in Unix seconds
	// CutAt is the time of the oldest listed commit if Ancestors is incomplete, and otherwise 0.
	CutAt int64 `json:"cut_at,omitempty"`
}

// AncestorLength is the length of the abbreviated ids in Ancestry.Ancestors.
const AncestorLength = 12

// HasAncestor reports whether the commit is among the listed ancestors.
func (a Ancestry) HasAncestor(commit string) bool {
	return len(commit) >= AncestorLength && strings.Contains(a.Ancestors, commit[:AncestorLength])
}

// Advance returns the Match to record after applying next.Commit left the scroll's declarations unchanged. Normally
// that is next. If next.Commit is empty, is m.Commit with uncommitted changes, or may be older than m.Commit, Advance
// returns m with its Revision updated.
func (m Match) Advance(next Match) Match {
	mayBeAncestor := m.HasAncestor(next.Commit) || (next.Time < m.CutAt && !next.HasAncestor(m.Commit))
	if next.Commit == "" || next.Commit == m.Commit+"-dirty" || mayBeAncestor {
		m.Revision = next.Revision
		return m
	}
	return next
}

// A RevisionLister is a state.Reader or a state.Journal.
type RevisionLister interface {
	Names() (*state.Snapshot, error)
	Revisions(lineage string) ([]*state.Revision, error)
}

// ReadMatch returns the git commit whose version of the scroll is fully applied now. path is the journal's path.
func ReadMatch(path string, journal RevisionLister, scroll string) (Match, error) {
	stamped := cmp.Or(ReadStamp(path, scroll), &Stamp{}).Match
	if snap, err := journal.Names(); err != nil || stamped.Revision == snap.Revision(scroll) {
		return stamped, err
	}
	all, err := journal.Revisions(scroll)
	return MatchAfterRevisions(stamped, all), err
}

// MatchAfterRevisions returns the git commit that a scroll matches after the given revisions, oldest first. The stamped
// Match, read from the scroll's Stamp, stays valid until a later revision changes the scroll. After a partial change,
// the result is the zero Match.
func MatchAfterRevisions(stamped Match, revisions []*state.Revision) Match {
	var rollback *state.Revision
	for _, rev := range slices.Backward(revisions) {
		if rollback != nil && rev.Number > rollback.Run.Target {
			continue
		}
		rollback = nil
		isWhole := rev.Outcome == state.Settled && !rev.Run.Checkout.Partial
		switch {
		case rev.Number == stamped.Revision:
			return stamped
		case rev.Run.Command == state.CommandReturn, rev.Run.GoesBack() && isWhole:
			rollback = rev
		case rev.Run.Command == "apply" && isWhole:
			return Match{Commit: rev.Run.Checkout.Commit}
		case rev.ChangesScroll():
			return Match{}
		}
	}
	if rollback != nil { // the revision that the rollback restored was pruned from the journal
		return Match{Commit: rollback.Run.Checkout.Commit}
	}
	return Match{}
}
