package plan

import (
	"errors"
	"maps"
	"reflect"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// findEditedGlyphs finds the glyphs whose declaration differs from the journal's. If any glyph was edited, added or
// removed, the plan cannot be cached, so tracing of the host's reads is turned off.
func (pl *planner) findEditedGlyphs() {
	for i, g := range pl.newVersions {
		if g == nil || pl.plan.IsShared(g.Key) {
			continue
		}
		if was := &pl.snap.Applied[i]; was.Leaf != g.Leaf || !sameDeclaration(was.Glyph, g) {
			putLazy(&pl.editedGlyphs, g.Key, g)
		}
	}
	resummed := slices.ContainsFunc(pl.sortedSharedKeys(), func(k *sharedKey) bool { return !SameShares(k.Was, k.finalGlyph) })
	if len(pl.editedGlyphs) > 0 || resummed || len(pl.sourcePositions) != len(pl.applied) {
		pl.World.Host.Trace.Lose(errors.New("the scroll has changed"))
	}
}

// listJournalUpdates counts the glyphs that need no change on the host, and adds the edited ones to Plan.Updates.
func (pl *planner) listJournalUpdates() {
	pl.findNewClaims()
	pl.describeHolderChanges()
	pl.classifySharedKeys()
	pl.describeNewSources()
	for key := range pl.plan.unchangedKeys {
		pl.plan.unchangedCount++
		if g := pl.editedGlyphs[key]; g != nil {
			pl.plan.Updates = append(pl.plan.Updates, Update{Key: key, Leaf: g.Leaf, Glyph: g})
		}
	}
	slices.SortFunc(pl.plan.Updates, func(a, b Update) int { return pl.compareSourceOrder(a.Key, b.Key) })
}

// sameDeclaration reports whether two glyphs have the same attributes, lifecycle options and sensitivity.
func sameDeclaration(a, b *scrolls.Glyph) bool {
	areTreatedAlike := a.Protect == b.Protect && a.OnUndeclare == b.OnUndeclare && sameSensitivity(a, b)
	return areTreatedAlike && (port.WrittenAlike(a.Attrs, b.Attrs) || reflect.DeepEqual(withoutSourcePaths(a.Attrs), withoutSourcePaths(b.Attrs)))
}

// sameSensitivity reports whether both glyphs hide the same values. A stored glyph that hides a whole map or text
// matches a declared one that hides just parts of it: older versions of golem could not hide parts, and upgrading golem
// must not rewrite records.
func sameSensitivity(stored, declared *scrolls.Glyph) bool {
	sameEntries := stored.SecretEntries == nil || maps.EqualFunc(stored.SecretEntries, declared.SecretEntries, slices.Equal)
	sameMasks := len(stored.Masked) == 0 || maps.Equal(stored.Masked, declared.Masked)
	sameArguments := slices.Equal(stored.Secret, declared.Secret) &&
		!slices.ContainsFunc(stored.Secret, func(attr string) bool { return stored.IsSensitive(attr) != declared.IsSensitive(attr) })
	return sameArguments && sameEntries && sameMasks
}

// withoutSourcePaths returns a copy of attrs in which each reference to a local file is reduced to its hash, and whether it is private.
func withoutSourcePaths(attrs scrolls.Attrs) scrolls.Attrs {
	c := maps.Clone(attrs)
	for name, value := range c {
		if ref, ok := value.(map[string]any); ok && ref["sha256"] != nil {
			c[name] = [2]any{ref["sha256"], ref[scrolls.SourceIsClosed] == true || ref[scrolls.SourceHasKey] == true}
		}
	}
	return c
}
