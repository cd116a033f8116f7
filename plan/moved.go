package plan

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// The key of a command includes the path of its module (scrolls.Kind.Local). This file recognises a command that has
// only moved into, out of or between modules, so that it is neither undone nor run again (docs/design/commands.md).

// A localGlyph is a glyph of a kind with Kind.Local, together with its leaf.
type localGlyph struct {
	*scrolls.Glyph
	leaf string
}

func isLocal(g *scrolls.Glyph) bool {
	kind := port.KindOf(g.Kind)
	return kind != nil && kind.Local
}

// names returns the names that the glyph may have within its module. The journal does not store a module's path, but
// that is the path of the glyph's leaf, or of a scroll around the leaf.
func (g localGlyph) names() []string {
	name := g.Key.Parts()[0]
	all := []string{name}
	for module := g.leaf; module != "" && g.Attrs["global"] != true; module = parentLeaf(module) {
		if own, ok := strings.CutPrefix(name, module+"/"); ok {
			all = append(all, own)
		}
	}
	return all
}

func (g localGlyph) hasContentOf(other localGlyph) bool {
	return g.Kind == other.Kind && port.CID(g.Glyph) == port.CID(other.Glyph)
}

// isTwinOf reports whether two glyphs differ only in the path of their module.
func (g localGlyph) isTwinOf(other localGlyph) bool {
	names := other.names()
	return slices.ContainsFunc(g.names(), func(name string) bool { return slices.Contains(names, name) }) && g.hasContentOf(other)
}

func (g localGlyph) twinsIn(all []localGlyph) []localGlyph {
	return slices.DeleteFunc(slices.Clone(all), func(other localGlyph) bool { return !g.isTwinOf(other) })
}

// followMoves returns s with MovedFrom set on each new glyph that is the only twin of a removed one, and has no other
// twin. It does not modify s.
func followMoves(s *scrolls.Scroll, lineage string, snap *state.Snapshot) *scrolls.Scroll {
	managed := managedLocalGlyphs(lineage, snap)
	if len(managed) == 0 {
		return s
	}
	added, removed := compareLocalGlyphs(s, managed)
	movedFrom := map[scrolls.Key]scrolls.Key{}
	for _, old := range removed {
		if next := old.twinsIn(added); len(next) == 1 && len(next[0].twinsIn(removed)) == 1 {
			movedFrom[next[0].Key] = old.Key
		}
	}
	if len(movedFrom) == 0 {
		return s
	}
	return withMoves(s, func(g *scrolls.Glyph) scrolls.Key { return movedFrom[g.Key] })
}

// managedLocalGlyphs returns the lineage's local glyphs by key, as they are once an interrupted run is undone.
func managedLocalGlyphs(lineage string, snap *state.Snapshot) map[scrolls.Key]localGlyph {
	var all map[scrolls.Key]localGlyph
	for i := range snap.Applied {
		if a := &snap.Applied[i]; a.Lineage == lineage && isLocal(a.Glyph) {
			putLazy(&all, a.Key, localGlyph{a.Glyph, a.Leaf})
		}
	}
	if snap.Dead == nil || snap.Dead.Run.Lineage != lineage {
		return all
	}
	for _, step := range slices.Backward(snap.Dead.Steps) {
		for _, part := range step.Glyphs {
			if part.Old == nil || part.Old.Key != part.Key {
				delete(all, part.Key)
			} else if _, isKnown := all[part.Key]; !isKnown && isLocal(part.Old) {
				putLazy(&all, part.Key, localGlyph{part.Old, moduleLeafOf(part.Key)})
			}
		}
	}
	return all
}

// moduleLeafOf returns a stand-in for the leaf of a key whose real leaf is unknown: any part before a slash may be the
// module's path.
func moduleLeafOf(key scrolls.Key) string { return parentLeaf(key.Parts()[0]) }

// compareLocalGlyphs returns the local glyphs that are new in s, and the managed ones that s neither declares nor names
// in moved_from.
func compareLocalGlyphs(s *scrolls.Scroll, managed map[scrolls.Key]localGlyph) (added, removed []localGlyph) {
	isKept, isUnsure := map[scrolls.Key]bool{}, map[string]bool{}
	for _, leaf := range s.Leaves {
		isUnsure[leaf.Path] = leaf.Unsure
		for _, key := range leaf.Held {
			isKept[key] = true
		}
		for _, g := range leaf.Glyphs {
			if !isLocal(g) {
				continue
			}
			isNew := managed[g.Key].Glyph == nil && managed[g.MovedFrom].Glyph == nil
			if isNew && !isKept[g.Key] { // several leaves may declare one key
				added = append(added, localGlyph{g, leaf.Path})
			}
			isKept[g.Key], isKept[g.MovedFrom] = true, true
		}
	}
	for key, old := range managed {
		if !isKept[key] && !isUnsure[old.leaf] {
			removed = append(removed, old)
		}
	}
	return added, removed
}

// A rename is a local glyph that the run removes, and a new one with the same content under another key.
type rename struct{ from, to localGlyph }

func (pl *planner) findRenames() (all []rename) {
	if pl.Back != nil || len(pl.applied) == 0 { // the scroll of a rollback cannot be edited
		return nil
	}
	var added, removed []localGlyph
	changedHost := func(key scrolls.Key) bool { return pl.applied[key] != nil && pl.applied[key].Changed }
	for c := range pl.plan.EachChange {
		if g := pl.plan.InForce(c.Key); c.Op == state.Install && g != nil && isLocal(g) {
			added = append(added, localGlyph{g, c.Leaf})
		} else if was := pl.applied[c.Key]; c.Op == state.Remove && changedHost(c.Key) && isLocal(was.Glyph) {
			removed = append(removed, localGlyph{was.Glyph, was.Leaf})
		}
	}
	for _, g := range added {
		if at := slices.IndexFunc(removed, g.hasContentOf); at >= 0 {
			all = append(all, rename{removed[at], g})
			removed = slices.Delete(removed, at, at+1)
		}
	}
	return all
}

// suggestMovedFrom warns of each rename.
func (pl *planner) suggestMovedFrom() {
	for _, r := range pl.findRenames() {
		pl.plan.Warnings = append(pl.plan.Warnings, Warning{r.to.leaf, string(r.to.Key), "moved_from", fmt.Sprintf(
			"It does the same as %s, which leaves the scroll. If you only renamed it, write moved_from = %[1]q, so that golem "+
				"neither undoes it nor runs it again.", r.from.Key)})
	}
}

// refuseRenames returns a Refusal for each side of a rename that would destroy the old glyph's result.
func (pl *planner) refuseRenames() (refused []error) {
	for _, r := range pl.findRenames() {
		harmsOfRename := port.KindOf(r.to.Kind).HarmsOfRename
		if harmsOfRename == nil {
			continue
		}
		for _, h := range harmsOfRename(r.from.Glyph, r.to.Glyph) {
			refusal := newRefusal(pl.Scroll, pl.plan.secrets, r.to.Glyph, h)
			if refused = append(refused, refusal); r.from.leaf != r.to.leaf {
				ofOld := *refusal
				ofOld.Key, ofOld.Where = r.from.Key, "in the block of "+string(r.to.Key)
				refused = append(refused, &ofOld)
			}
		}
	}
	return refused
}
