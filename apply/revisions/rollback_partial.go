package revisions

import (
	"slices"

	"golem/scrolls"
	"golem/state"
)

// This file finds the changes that rollbacks with --target or --exclude have undone (docs/design/rollbacks.md).

// A glyphChange is a change of a glyph's declaration, or of the commit, version or image that the glyph follows.
type glyphChange struct {
	key           scrolls.Key
	leaf          string
	followsSource bool
}

// restoredKeys maps each key that partial rollbacks have changed to the oldest revision that they restored for it.
type restoredKeys map[scrolls.Key]int

func (restored restoredKeys) add(revs List, rollback *state.Revision) error {
	_, changes, err := revs.readChanges(rollback)
	for _, c := range changes {
		if to, isKnown := restored[c.key]; !isKnown || rollback.Run.Target < to {
			restored[c.key] = rollback.Run.Target
		}
	}
	return err
}

// hasUndone reports whether the key was rolled back beyond the given revision.
func (restored restoredKeys) hasUndone(key scrolls.Key, revision int) bool {
	return restored[key] > 0 && restored[key] < revision
}

func (restored restoredKeys) hasUndoneAll(changes []glyphChange, revision int) bool {
	return len(changes) > 0 && !slices.ContainsFunc(changes, func(c glyphChange) bool { return !restored.hasUndone(c.key, revision) })
}

// KeysRolledBackBeyond returns the keys that partial rollbacks have taken further back than the revision to. A plain
// rollback to that revision excludes them, or it would bring their undone release back.
func KeysRolledBackBeyond(h HistoryReader, lineage string, to int) (keys []string, err error) {
	all, err := h.Revisions(lineage)
	revs, restored := List{h, all}, restoredKeys{}
	for at := revs.Newest(); at > to && err == nil; at-- {
		at, err = revs.followRollbacks(at)
		if rev := revs.Get(at); err == nil && at > to && IsLimitedRollback(rev) {
			err = restored.add(revs, rev)
		}
	}
	if err != nil || len(restored) == 0 {
		return nil, err
	}
	for _, number := range []int{to, revs.Newest()} { // --exclude takes only keys that one of these declares
		rev, err := h.Revision(lineage, number)
		if err != nil {
			return nil, err
		}
		for key := range ContentIDs(rev) {
			if restored.hasUndone(key, to) {
				keys = append(keys, string(key))
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

// IsLimitedRollback reports whether rev, which may be nil, is a rollback with --target or --exclude.
func IsLimitedRollback(rev *state.Revision) bool {
	return rev != nil && rev.Run.Command == state.CommandRollback && rev.Run.Checkout.Partial
}

// keepsNewerSource reports whether a limited rollback left out a glyph that has moved to a new commit, version or image
// since the rollback's target. The declarations do not show that.
func (r List) keepsNewerSource(rollback *state.Revision) (bool, error) {
	restored := restoredKeys{}
	if err := restored.add(r, rollback); err != nil {
		return false, err
	}
	for _, rev := range r.All {
		if rev.Number <= rollback.Run.Target || rev.Number >= rollback.Number {
			continue
		}
		_, changes, err := r.readChanges(rev)
		if err != nil || slices.ContainsFunc(changes, func(c glyphChange) bool { return c.followsSource && restored[c.key] == 0 }) {
			return true, err
		}
	}
	return false, nil
}
