package history

import (
	"slices"

	"golem/scrolls"
	"golem/state"
)

// An attempt is a release that took a checkpoint, and then failed or was undone. Its migration may still be in the data.
// Attempts form a row, which a successful release or a restore ends. The first checkpoint of a row is the way back.

// keptReleases is the number of a glyph's successful releases whose checkpoints always stay.
const keptReleases = 2

// HasSucceeded reports whether the leaf that took a checkpoint succeeded, and golem did not roll its run back by itself.
// A run that the journal lacks counts as a success.
func (h *History) HasSucceeded(c *Checkpoint) bool {
	rev, next := h.revision(c.Revision), h.revision(c.Revision+1)
	if rev == nil || !h.IsKnown(c) {
		return true
	}
	if next != nil && IsAutoRollback(next) {
		return false
	}
	outcomeOf := func(c *Checkpoint) state.LeafOutcome {
		if at := slices.IndexFunc(rev.Leaves, func(l state.LeafOutcome) bool { return l.Leaf == c.Leaf }); at >= 0 {
			return rev.Leaves[at]
		}
		return state.LeafOutcome{}
	}
	own := outcomeOf(c)
	if own.Outcome != state.Settled || len(own.Worse) == 0 {
		return own.Outcome == state.Settled
	}
	// Each changed leaf lists all broken checks. Another leaf's failed migration explains them.
	return slices.ContainsFunc(h.TakenWith(c), func(other *Checkpoint) bool { return outcomeOf(other).Outcome != state.Settled })
}

// IsAutoRollback reports whether a revision is a rollback that golem started itself, because of a failed check, a
// missing confirmation or --rollback-all.
func IsAutoRollback(rev *state.Revision) bool {
	origin := rev.Run.Origin
	return rev.Run.Command == state.CommandReturn || (origin.Undoes != "" && origin.Undoes == origin.Run)
}

// isInPlaceAt reports whether a revision still has the release that took a checkpoint. A rollback may also bring it back.
func (h *History) isInPlaceAt(c *Checkpoint, number int) bool {
	// The plain rollback of an upgrade has no target. It shows in a later upgrade from the same version.
	repeatsUpgrade := func(later *Checkpoint) bool {
		return later.Version == c.Version && later.Revision > c.Revision && later.Revision <= number+1
	}
	if c.Version != "" && slices.ContainsFunc(h.ofReleases(c.Key), repeatsUpgrade) {
		return false
	}
	for number > c.Revision {
		if rev := h.revision(number); rev != nil && rollsBack(rev, c.Leaf) {
			number = min(rev.Run.Target, number-1)
		} else {
			number--
		}
	}
	return number == c.Revision
}

// rollsBack reports whether a revision has brought a leaf to the state of its Run.Target.
func rollsBack(rev *state.Revision, leaf string) bool {
	if rev.Run.Command != state.CommandRollback {
		return rev.Run.GoesBack()
	}
	at := slices.IndexFunc(rev.Leaves, func(l state.LeafOutcome) bool { return l.Leaf == leaf })
	if at < 0 {
		return !rev.Run.Checkout.Partial
	}
	return rev.Leaves[at].Outcome == state.Settled || rev.Leaves[at].Outcome == "kept"
}

// restoredBy returns the newest of the journal's revisions that has restored a checkpoint, or 0.
func (h *History) restoredBy(c *Checkpoint) int {
	if h.hasRun(c.RestoredBy, c.RestoreStarted) {
		return c.RestoredBy
	}
	return 0
}

// LastRestore returns the newest revision before some number that has replaced a glyph's data, or 0.
func (h *History) LastRestore(key scrolls.Key, before int) (last int) {
	for _, c := range h.Checkpoints {
		if c.Key != key {
			continue
		}
		if by := h.restoredBy(c); by < before {
			last = max(last, by)
		}
		if c.IsDisplaced && c.Revision < before && h.IsKnown(c) {
			last = max(last, c.Revision)
		}
	}
	return last
}

// RestoredLastBy returns the revision that has restored a checkpoint, or 0 if other data may have replaced it since.
func (h *History) RestoredLastBy(c *Checkpoint) int {
	by := h.restoredBy(c)
	isOfLaterLostRun := func(other *Checkpoint) bool {
		isLater := other.Revision > by && other.TakenAt.After(c.RestoreStarted)
		return other.Key == c.Key && isLater && !h.IsKnown(other)
	}
	if by < h.LastRestore(c.Key, h.newest()+1) || slices.ContainsFunc(h.Checkpoints, isOfLaterLostRun) {
		return 0
	}
	return by
}

// ofReleases returns the checkpoints that the journal's releases took of a glyph, oldest first.
func (h *History) ofReleases(key scrolls.Key) []*Checkpoint {
	return h.Matching(func(c *Checkpoint) bool { return c.Key == key && !c.IsDisplaced && h.IsKnown(c) })
}

// rowBefore returns the checkpoints of the row of attempts that is open before a revision, oldest first. A restore that was
// undone, as after its failure, has brought the same data back, and so ends no row.
func (h *History) rowBefore(key scrolls.Key, revision int) (row []*Checkpoint) {
	own, end := h.ofReleases(key), revision
	for {
		restore := h.LastRestore(key, end)
		for _, c := range slices.Backward(own) {
			switch {
			case c.Revision >= end || c.Revision <= restore:
			case h.HasSucceeded(c) && h.isInPlaceAt(c, revision-1):
				return row
			default:
				row = slices.Insert(row, 0, c)
			}
		}
		returned := h.Matching(func(c *Checkpoint) bool {
			isEarlierData := c.Key == key && c.IsDisplaced && c.Revision < restore
			return isEarlierData && h.IsKnown(c) && h.restoredBy(c) == restore
		})
		if len(returned) == 0 {
			return row
		}
		end = returned[0].Revision
	}
}

// FirstAttempt returns the first checkpoint of the row of attempts that leads to c, or c itself.
func (h *History) FirstAttempt(c *Checkpoint) *Checkpoint {
	if c.IsDisplaced || !h.IsKnown(c) {
		return c
	}
	return append(h.rowBefore(c.Key, c.Revision), c)[0]
}

// OpenRows returns, for each glyph whose present data may be newer than its code, the checkpoints of its row of attempts.
func (h *History) OpenRows() (rows [][]*Checkpoint) {
	for _, key := range h.keys() {
		if row := h.rowBefore(key, h.newest()+1); len(row) > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}

func (h *History) keys() (keys []scrolls.Key) {
	for _, c := range h.Checkpoints {
		if !slices.Contains(keys, c.Key) {
			keys = append(keys, c.Key)
		}
	}
	return keys
}

// Extras returns the checkpoints that golem may delete, oldest first. The others are displaced data, those of each glyph's last
// two successful releases, the first and newest failure of each row since, and each one that a printed command names.
func (h *History) Extras() []*Checkpoint {
	isNeeded := map[*Checkpoint]bool{}
	for _, row := range h.OpenRows() {
		isNeeded[row[0]] = true
	}
	for _, key := range h.keys() {
		own := h.Matching(func(c *Checkpoint) bool { return c.Key == key && !c.IsDisplaced })
		laterSuccesses := 0
		for i, c := range slices.Backward(own) {
			isNewest := i == len(own)-1
			if isNewest {
				isNeeded[h.FirstAttempt(c)] = true
			}
			isRecent := laterSuccesses < keptReleases && (isNewest || !h.isInnerFailure(c, own[i+1]))
			isJustRestored := h.RestoredLastBy(c) > own[len(own)-1].Revision
			isNeeded[c] = isNeeded[c] || isRecent || isJustRestored
			if h.IsKnown(c) && h.HasSucceeded(c) {
				laterSuccesses++
			}
		}
	}
	return h.Matching(func(c *Checkpoint) bool { return !c.IsDisplaced && !isNeeded[c] })
}

// isInnerFailure reports whether a checkpoint lies between two failures of its row. next is the glyph's next checkpoint.
func (h *History) isInnerFailure(c, next *Checkpoint) bool {
	if h.HasSucceeded(c) || h.HasSucceeded(next) {
		return false
	}
	row := h.rowBefore(c.Key, next.Revision)
	at := slices.Index(row, c)
	return at > 0 && !h.HasSucceeded(row[at-1])
}
