package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/plan"
	"golem/state"
)

// An Origin says where an applied scroll came from. With --on, a host sends it along with its status JSON.
type Origin struct {
	Source   string         `json:"Source"` // the scroll's path
	Checkout state.Checkout `json:"Checkout"`
	Releases Releases       `json:"Releases"`
	// WasListed is true if an inventory's list has given the scroll to the host.
	WasListed bool `json:"WasListed,omitempty"`
	Ancestry       // the history of Scroll.MatchesCommit
}

// MarkBehind compares each scroll's commit across hosts. It adds a Behind problem if another host has a newer commit,
// or else a Differs problem if the order of the commits is unknown. isAncestor queries the local git clone.
func MarkBehind(hosts []*Host, isAncestor func(older, newer string) bool) {
	distinct := map[string][]Scroll{} // by scroll name, one entry per distinct commit and ancestry
	for _, h := range hosts {
		for _, s := range h.Scrolls {
			isListed := slices.ContainsFunc(distinct[s.Name], func(other Scroll) bool {
				return other.lastCommit() == s.lastCommit() && other.Origin.Ancestry == s.Origin.Ancestry
			})
			if s.lastCommit() != "" && !isListed {
				distinct[s.Name] = append(distinct[s.Name], s)
			}
		}
	}
	precedes := func(a, b Scroll) bool {
		return b.Origin.HasAncestor(a.lastCommit()) || isAncestor(a.lastCommit(), b.lastCommit())
	}
	for _, h := range hosts {
		for _, s := range h.Scrolls {
			if s.isStray { // no apply brings it up to date
				continue
			}
			wanted := slices.DeleteFunc(slices.Clone(distinct[s.Name]), Scroll.hasMissedRollback)
			if p := compareWithOthers(s, wanted, precedes); p != nil {
				h.Problems = append(h.Problems, *p)
			} else if p := compareWithOthers(s, distinct[s.Name], precedes); p != nil {
				p.Text, p.Next, p.isOnlyInJSON = p.Text+", which was rolled back", correctFirst, true
				h.Problems = append(h.Problems, *p)
			}
		}
		h.sortProblems()
	}
}

// compareWithOthers returns a Behind or a Differs problem of s, or nil.
func compareWithOthers(s Scroll, others []Scroll, precedes func(a, b Scroll) bool) *Problem {
	own, newest, unrelated := s.lastCommit(), s, ""
	for _, other := range others {
		switch {
		case own == "" || other.lastCommit() == own:
		case precedes(newest, other):
			newest = other
		case !precedes(other, s):
			unrelated = other.lastCommit()
		}
	}
	if newer := newest.lastCommit(); newer != own {
		text := fmt.Sprintf("it has commit %s, and another host the newer %s", plan.ShortCommit(own), plan.ShortCommit(newer))
		return &Problem{Kind: Behind, Scroll: s.Name, Text: text, Next: "golem plan"}
	}
	if unrelated != "" {
		text := fmt.Sprintf("golem cannot tell whether commit %s is older than another host's %s", plan.ShortCommit(own), plan.ShortCommit(unrelated))
		return &Problem{Kind: Differs, Scroll: s.Name, Text: text, Next: "golem status --expect HEAD"}
	}
	return nil
}

// lastCommit returns the fully applied commit, or else the partly applied one, without "-dirty".
func (s Scroll) lastCommit() string {
	return strings.TrimSuffix(cmp.Or(s.MatchesCommit, s.Commit), "-dirty")
}

// AddMissingScroll adds the problem of a host that lacks the inventory's scroll at path.
func (h *Host) AddMissingScroll(path string) {
	h.AddProblem(NotApplied, "", fmt.Sprintf("the host lacks the inventory's scroll %q", path), "golem plan")
}

// NameStrays adds a note on each scroll that the inventory does not give to the host. Call it once the others are marked as
// assigned. Unless the host has a list, it names only the scrolls that a list has given. lacksScroll means that the host
// lacks one of the inventory's scrolls.
func (h *Host) NameStrays(hasList, lacksScroll bool) {
	for i, s := range h.Scrolls {
		if !s.IsAssigned && (hasList || s.Origin.WasListed) {
			h.Scrolls[i].isStray = true
			next := "golem destroy --name " + s.Name
			if lacksScroll { // the scroll may only have a new name
				next = "golem plan"
			}
			h.AddProblem(Note, s.Name, "the inventory does not list it for the host", next)
		}
	}
}

// AddUnknownScroll adds a note on an inventory's scroll whose name golem cannot read.
func (h *Host) AddUnknownScroll(path string) {
	h.AddProblem(Note, "", "golem cannot tell whether the host has the scroll "+path+", which does not load here", "golem plan")
}

// Expect adds a problem and clears h.OK for each scroll that differs from the given, possibly abbreviated, commit. It
// checks the first non-empty set of: the scrolls assigned by the inventory, the scrolls applied from git, all scrolls.
// A note names each other scroll.
func (h *Host) Expect(commit string, isAncestor func(older, newer string) bool) {
	compared := slices.DeleteFunc(slices.Clone(h.Scrolls), func(s Scroll) bool { return !s.IsAssigned })
	if len(compared) == 0 {
		compared = slices.DeleteFunc(slices.Clone(h.Scrolls), func(s Scroll) bool { return s.lastCommit() == "" })
	}
	if len(compared) == 0 {
		compared = h.Scrolls
	}
	if len(compared) == 0 && !h.isOutdated() {
		h.AddProblem(NotApplied, "", "the host has no scroll", "golem plan")
	}
	for i, s := range h.Scrolls {
		if !slices.ContainsFunc(compared, func(other Scroll) bool { return other.Name == s.Name }) {
			why := "it was not applied from a git clone"
			if compared[0].IsAssigned {
				why = "the inventory does not name it for the host"
			}
			h.Scrolls[i].isNotCompared = true
			h.AddProblem(Note, s.Name, "not compared, because "+why, "")
		}
	}
	for _, s := range compared {
		kind, text := Differs, "it matches commit "+plan.ShortCommit(s.MatchesCommit)
		switch {
		case s.lastCommit() == "":
			text = "it has no commit, since it was not applied from a git clone"
		case s.MatchesCommit == "":
			text = "it has only a part of commit " + plan.ShortCommit(s.Commit)
		case s.MatchesCommit != s.lastCommit():
			text = "it has commit " + plan.ShortCommit(s.lastCommit()) + " with uncommitted changes"
		case strings.HasPrefix(s.MatchesCommit, commit):
			continue
		case isAncestor(s.MatchesCommit, commit):
			kind = Behind
		}
		text, next := text+"; expected "+plan.ShortCommit(commit), "golem plan"
		if s.isUndoneAnywhere(commit) {
			text, next = text+", which was rolled back", correctFirst
		}
		h.AddProblem(kind, s.Name, text, next)
	}
	h.sortProblems()
	h.OK = h.OK && !h.isOutdated()
}

// isOutdated reports whether the host lacks a scroll or a commit that it should have.
func (h *Host) isOutdated() bool {
	return slices.ContainsFunc(h.Problems, func(p Problem) bool { return p.Kind.isOutdated() })
}
