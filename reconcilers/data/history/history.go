// Package history reads the checkpoints together with the journal, and has the one rule for which of them matter
// (docs/design/checkpoints.md). Retention, the printed commands and `golem rollback --data` all ask here.
//
//   - checkpoint.go has the stored description of a checkpoint, and the Store.
//   - history.go matches the checkpoints with the revisions.
//   - attempts.go has the rule: the rows of attempts, and the checkpoints that golem must keep.
//   - retention.go deletes the other checkpoints.
//   - shared.go finds the data that two leaves use.
//
// The law is in reconcilers/data/checkpoint/enginetest.
package history

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"golem/state"
)

// A Journal is a state.Reader or a state.Journal.
type Journal interface {
	Outline() (*state.Snapshot, error)
	Revisions(lineage string) ([]*state.Revision, error)
}

// A History has one scroll's checkpoints and revisions, both oldest first.
type History struct {
	Scroll      string
	Checkpoints []*Checkpoint
	// Revisions ends with the unfinished run, if the scroll has one.
	Revisions []*state.Revision
}

// ReadAll returns the history of each scroll that has checkpoints. Without a checkpoint, it does not read the journal.
func ReadAll(journal Journal, store Store) ([]*History, error) {
	checkpoints, err := store.List()
	if err != nil || len(checkpoints) == 0 {
		return nil, err
	}
	snap, err := journal.Outline()
	if err != nil {
		return nil, err
	}
	var all []*History
	for _, c := range checkpoints {
		if h := Find(all, c.Scroll); len(h.Checkpoints) > 0 {
			h.Checkpoints = append(h.Checkpoints, c)
			continue
		}
		h := &History{Scroll: c.Scroll, Checkpoints: []*Checkpoint{c}}
		if h.Revisions, err = journal.Revisions(c.Scroll); err != nil {
			return nil, err
		}
		if dead := snap.Dead; dead != nil && dead.Run.Lineage == c.Scroll {
			h.Revisions = append(h.Revisions, &state.Revision{Lineage: c.Scroll, Number: h.newest() + 1, Run: dead.Run, Leaves: dead.Leaves})
		}
		all = append(all, h)
	}
	return all, nil
}

// Find returns the history of a scroll. It is empty if the scroll has no checkpoints.
func Find(all []*History, scroll string) *History {
	if at := slices.IndexFunc(all, func(h *History) bool { return h.Scroll == scroll }); at >= 0 {
		return all[at]
	}
	return &History{Scroll: scroll}
}

// revision returns nil if the journal lacks the number.
func (h *History) revision(number int) *state.Revision {
	at, exists := slices.BinarySearchFunc(h.Revisions, number, func(rev *state.Revision, n int) int { return cmp.Compare(rev.Number, n) })
	if !exists {
		return nil
	}
	return h.Revisions[at]
}

func (h *History) newest() int {
	if len(h.Revisions) == 0 {
		return 0
	}
	return h.Revisions[len(h.Revisions)-1].Number
}

// Matching returns the checkpoints that pass a test, oldest first.
func (h *History) Matching(passes func(*Checkpoint) bool) []*Checkpoint {
	return slices.DeleteFunc(slices.Clone(h.Checkpoints), func(c *Checkpoint) bool { return !passes(c) })
}

// IsKnown reports whether a checkpoint's run is part of the journal's history, pruned or not. A journal that was restored from
// a backup lacks the later runs, and gives their numbers to new ones.
func (h *History) IsKnown(c *Checkpoint) bool {
	if rev := h.revision(c.Revision); rev != nil && c.RunStarted.IsZero() && !c.IsDisplaced {
		return !c.TakenAt.Before(rev.Run.Started)
	}
	return h.hasRun(c.Revision, c.RunStarted)
}

// hasRun reports whether a revision is that of the run that started at some time. Without a time, any rollback matches.
func (h *History) hasRun(number int, started time.Time) bool {
	switch rev := h.revision(number); {
	case rev == nil:
		return number > 0 && number < h.newest()
	case started.IsZero():
		return rev.Run.GoesBack()
	default:
		return rev.Run.Started.Equal(started)
	}
}

// TakenWith returns all checkpoints of the run that took c. A rollback restores them together.
func (h *History) TakenWith(c *Checkpoint) []*Checkpoint {
	return h.Matching(func(other *Checkpoint) bool {
		isSameRun := other.Revision == c.Revision && other.RunStarted.Equal(c.RunStarted)
		isAlike := other.IsDisplaced == c.IsDisplaced && h.IsKnown(other) == h.IsKnown(c)
		isSibling := isSameRun && isAlike && other.Key != c.Key
		return other == c || isSibling
	})
}

// TakenBy returns the checkpoints that the journal's revision took.
func (h *History) TakenBy(revision int) []*Checkpoint {
	for _, c := range slices.Backward(h.Checkpoints) {
		if c.Revision == revision && h.IsKnown(c) {
			return h.TakenWith(c)
		}
	}
	return nil
}

// Named returns the checkpoints that a value of --data-from selects: an id, or else a revision. If several runs have had that
// number, the journal's own run comes first, and then the newest.
func (h *History) Named(id string, revision int) []*Checkpoint {
	if own := h.TakenBy(revision); len(own) > 0 {
		return own
	}
	for _, c := range slices.Backward(h.Checkpoints) {
		if c.ID == id || c.Revision == revision {
			return h.TakenWith(c)
		}
	}
	return nil
}

// NameOf returns the value of --data-from for a checkpoint: its revision or, if that could mean another run, its id.
func (h *History) NameOf(c *Checkpoint) string {
	if slices.Contains(h.TakenBy(c.Revision), c) {
		return strconv.Itoa(c.Revision)
	}
	return c.ID
}

// CodeOf returns the revision that has the code for a checkpoint's data, or 0 if the journal has none.
func (h *History) CodeOf(c *Checkpoint) int {
	isKnown, code := h.IsKnown(c), h.revision(c.Code())
	switch {
	case c.Code() == 0 && isKnown && !h.HasSucceeded(c): // the first run has failed, and its undo has restored the code
		return c.Revision
	case code == nil:
		return 0
	case isKnown || code.Run.Started.Before(cmp.Or(c.RunStarted, c.TakenAt)):
		return code.Number
	}
	return 0
}

// KeepRevisions makes the journal's prunes keep the revisions that the checkpoints need. It returns the oldest of each scroll.
func KeepRevisions(journal *state.Journal, store Store) (map[string]int, error) {
	all, err := ReadAll(journal, store)
	oldest := map[string]int{}
	for _, h := range all {
		for _, c := range h.Checkpoints {
			needed := h.CodeOf(c)
			if needed == 0 && h.IsKnown(c) && h.revision(c.Revision) != nil {
				needed = c.Revision // it tells whether the release succeeded
			}
			if needed > 0 {
				oldest[h.Scroll] = min(needed, cmp.Or(oldest[h.Scroll], needed))
			}
		}
	}
	journal.KeepRevisionsFrom(oldest)
	return oldest, err
}
