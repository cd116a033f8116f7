package state

import "slices"

// A CommitRange describes the move of a git checkout from one commit to another.
type CommitRange struct {
	Path string `json:"path"`
	From string `json:"from,omitempty"` // "" for a new checkout
	To   string `json:"to"`
	// Added has the commits that only To contains, and Removed those that only From contains.
	Added   CommitList `json:"added,omitzero"`
	Removed CommitList `json:"removed,omitzero"`
	// Error says why both lists are empty, if golem could not read the commits.
	Error string `json:"error,omitempty"`
}

// A CommitList counts commits, and names the newest.
type CommitList struct {
	Count  int      `json:"count"`
	Newest []Commit `json:"newest"`
}

// A Commit is a git commit.
type Commit struct {
	ID      string `json:"id"`
	Subject string `json:"subject"`
}

// Redacted returns a copy of r with redact applied to each text.
func (r CommitRange) Redacted(redact func(string) string) CommitRange {
	r.Path, r.From, r.To, r.Error = redact(r.Path), redact(r.From), redact(r.To), redact(r.Error)
	for _, list := range []*CommitList{&r.Added, &r.Removed} {
		list.Newest = slices.Clone(list.Newest)
		for i, c := range list.Newest {
			list.Newest[i] = Commit{redact(c.ID), redact(c.Subject)}
		}
	}
	return r
}
