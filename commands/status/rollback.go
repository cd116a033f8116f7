package status

import (
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/state"
)

// A Release identifies a change of a scroll across hosts. Each field may be empty.
type Release struct {
	Commit string `json:"Commit"`
	Run    string `json:"Run"`
}

func (r Release) isCommitted() bool { return r.Commit != "" && !strings.HasSuffix(r.Commit, "-dirty") }

func (r Release) describe() string {
	if r.Commit == "" {
		return "the last release"
	}
	return "commit " + plan.ShortCommit(r.Commit)
}

// Releases holds a scroll's current release on one host, and the releases that golem rollback has undone since.
type Releases struct {
	Current Release   `json:"Current"`
	Undone  []Release `json:"Undone"` // newest first
	// IsPartial is set if a rollback left a part out, so that some of the Undone releases may still be in place.
	IsPartial bool `json:"IsPartial"`
	// IsReverted is set if the host matches a descendant of an undone commit, as after git revert.
	IsReverted bool `json:"IsReverted"`
}

// ReadReleases derives the Releases from a scroll's revisions, oldest first, and its present Match.
func ReadReleases(revisions []*state.Revision, match Match) (r Releases) {
	var rollback *state.Revision
	for _, rev := range slices.Backward(revisions) {
		release := Release{rev.Run.Checkout.Commit, rev.Run.Origin.Run}
		isUndone := rollback != nil && rev.Number > rollback.Run.Target
		switch {
		case rev.Run.GoesBack():
			if !isUndone && (rev.Outcome == state.Settled || rev.ChangesScroll()) {
				rollback, r.IsPartial = rev, r.IsPartial || rev.Run.Checkout.Partial
			}
		case !rev.ChangesScroll():
		case !isUndone:
			r.Current = release
			return r
		case rev.Run.Command == "destroy": // no apply brings an undone destroy back
		case rollback.Run.Command == state.CommandRollback: // an automatic rollback shows as a failed run
			r.Undone = append(r.Undone, release)
			r.IsReverted = r.IsReverted || (match.Revision >= rollback.Number && match.HasAncestor(release.Commit))
		}
	}
	return r
}

// HasUndone reports whether the host has rolled back a release. A commit that the host still has, with other variables
// or versions, does not count.
func (r Releases) HasUndone(release Release) bool {
	isKnownByCommit := release.isCommitted() && !strings.HasPrefix(r.Current.Commit, release.Commit)
	return slices.ContainsFunc(r.Undone, func(undone Release) bool {
		hasCommit := isKnownByCommit && undone.isCommitted() && strings.HasPrefix(undone.Commit, release.Commit)
		return hasCommit || (release.Run != "" && undone.Run == release.Run)
	})
}

// A Rollback says that a host has rolled a release back, or still has a release that another host rolled back.
type Rollback struct {
	State  ProblemKind `json:"state"`            // RolledBack or MissedRollback
	Commit string      `json:"commit,omitempty"` // of the undone release
	Text   string      `json:"text"`
	Next   string      `json:"next"`
}

// correctFirst replaces a hint that would bring an undone release back.
const correctFirst = "revert or correct that change before the next apply"

// MarkRollbacks sets the Rollback of each scroll. Call it before MarkBehind and Expect.
func MarkRollbacks(hosts []*Host) {
	rolledBack := map[string][]Releases{} // by scroll name
	for _, h := range hosts {
		for _, s := range h.Scrolls {
			if len(s.Origin.Releases.Undone) > 0 {
				rolledBack[s.Name] = append(rolledBack[s.Name], s.Origin.Releases)
			}
		}
	}
	for _, h := range hosts {
		for i := range h.Scrolls {
			s := &h.Scrolls[i]
			s.rolledBack = rolledBack[s.Name]
			s.Rollback = s.findRollback()
		}
	}
}

func (s Scroll) findRollback() *Rollback {
	own, name := s.Origin.Releases, " --name "+host.CommandText([]string{s.Name})
	if i := slices.IndexFunc(s.rolledBack, func(other Releases) bool { return other.HasUndone(own.Current) }); i >= 0 {
		text, next := "it still has "+own.Current.describe()+", which another host rolled back", "golem rollback"+name
		if s.rolledBack[i].IsPartial {
			text, next = "another host rolled a part of the scroll back", "repeat that rollback here, with its --target or --exclude"
		} else if own.Current.isCommitted() {
			next += " --commit " + plan.ShortCommit(own.Current.Commit)
		}
		return &Rollback{MissedRollback, own.Current.Commit, text, next}
	}
	if len(own.Undone) == 0 || own.IsReverted {
		return nil
	}
	undone := own.Undone[len(own.Undone)-1]
	if own.IsPartial {
		return &Rollback{RolledBack, undone.Commit, "a part of the scroll was rolled back", correctFirst}
	}
	return &Rollback{RolledBack, undone.Commit, undone.describe() + " was rolled back", correctFirst}
}

func (s Scroll) hasMissedRollback() bool {
	return s.Rollback != nil && s.Rollback.State == MissedRollback
}

// isUndoneAnywhere reports whether any host has rolled back the given commit of the scroll.
func (s Scroll) isUndoneAnywhere(commit string) bool {
	return slices.ContainsFunc(s.rolledBack, func(r Releases) bool { return r.HasUndone(Release{Commit: commit}) })
}

// forText returns a copy of h whose problems include the rollbacks. In JSON, the problems keep their released kinds.
func (h *Host) forText() *Host {
	shown := *h
	shown.Problems = slices.DeleteFunc(slices.Clone(h.Problems), func(p Problem) bool { return p.isOnlyInJSON })
	for _, s := range h.Scrolls {
		if r := s.Rollback; r != nil {
			shown.AddProblem(r.State, s.Name, r.Text, r.Next)
		}
	}
	shown.sortProblems()
	return &shown
}
