package revisions

import (
	"cmp"
	"maps"
	"slices"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A rollback or a destroy has no scrolls to read, so this file outlines the host's other scrolls from the journal.

// An Undo places a rollback or a destroy among those of the host's other scrolls.
type Undo struct {
	Order  []string // the scrolls that the command undoes, in that order; empty if it undoes only one
	Undoes string   // the id of the run that is rolled back, or "" for a plain destroy and a rollback to a given revision
}

// A ListReader is a state.Reader or a state.Journal.
type ListReader interface {
	HistoryReader
	HandOversAfter(lineage string, revision int) ([]state.HandOver, error)
	Meta(name string) (string, error)
}

// List returns the host's scrolls for the undo of a lineage, or nil if no other scroll has to do with that undo. target is nil
// for a destroy. Each key that the lineage has been handed since the target goes back to its giver, and each key that the
// lineage has given away comes back.
func (u Undo) List(journal ListReader, snap *state.Snapshot, lineage string, target *Target) (*scrolls.List, error) {
	if len(snap.Lineages) < 2 || lineage == port.UpgradeLineage {
		return nil, nil
	}
	var handOvers []state.HandOver
	var err error
	if target != nil || u.Undoes != "" {
		if handOvers, err = journal.HandOversAfter(lineage, cmp.Or(target, &Target{}).Revision); err != nil {
			return nil, err
		}
	}
	names, err := u.members(journal, snap, lineage, handOvers)
	if err != nil || len(names) < 2 {
		return nil, err
	}
	list := &scrolls.List{}
	for _, name := range names {
		o := &scrolls.Outline{Name: name, IsInRun: true}
		if name != lineage {
			if o, err = u.outlineOf(journal, snap, name, target == nil && u.Undoes == ""); err != nil {
				return nil, err
			}
		} else if target != nil {
			target.followHandOvers(handOvers)
			o.Glyphs = plan.OutlineOf(target.Scroll).Glyphs
		}
		list.Scrolls = append(list.Scrolls, o)
	}
	reverseHandOvers(list, lineage, handOvers)
	return list, nil
}

// members returns the scrolls of the undo, the others of an inventory's list, and the partners of the hand-overs.
func (u Undo) members(journal ListReader, snap *state.Snapshot, lineage string, handOvers []state.HandOver) ([]string, error) {
	names := append(slices.Clone(u.Order), lineage)
	for _, h := range handOvers {
		names = append(names, h.From, h.To)
	}
	var listed []string
	for _, name := range slices.Sorted(maps.Keys(snap.Lineages)) {
		listing, err := state.ListingRow.Of(name).Text(journal)
		if err != nil {
			return nil, err
		}
		if listing != "" {
			listed = append(listed, name)
		}
	}
	if slices.Contains(listed, lineage) {
		names = append(names, listed...)
	}
	isSeen := map[string]bool{}
	return slices.DeleteFunc(names, func(name string) bool {
		was := isSeen[name]
		isSeen[name] = true
		return was
	}), nil
}

// outlineOf returns another scroll as it is after the undo.
func (u Undo) outlineOf(journal ListReader, snap *state.Snapshot, name string, isDestroy bool) (*scrolls.Outline, error) {
	o := &scrolls.Outline{Name: name, IsInRun: slices.Contains(u.Order, name)}
	if o.IsInRun && isDestroy {
		return o, nil
	}
	if o.IsInRun {
		revs, err := journal.Revisions(name)
		if err != nil {
			return nil, err
		}
		if at := slices.IndexFunc(revs, func(rev *state.Revision) bool { return rev.Run.Origin.Run == u.Undoes }); at >= 0 && u.Undoes != "" {
			return o, addDeclared(journal, o, revs[:at])
		}
		o.IsInRun = false
	}
	for _, a := range snap.Applied {
		for _, share := range a.Glyph.SharesIn(a.Leaf) {
			if a.Lineage == name && share.IsOwn() {
				o.Glyphs = append(o.Glyphs, plan.OutlineGlyph(share.Glyph, share.Leaf))
			}
		}
	}
	return o, nil
}

// addDeclared gives an outline the glyphs of the last of some revisions, if there is one.
func addDeclared(journal ListReader, o *scrolls.Outline, revs []*state.Revision) error {
	if len(revs) == 0 {
		return nil
	}
	rev, err := journal.Revision(o.Name, revs[len(revs)-1].Number)
	if err != nil {
		return err
	}
	s, err := scrollFromRevision(rev)
	if err == nil {
		o.Glyphs = plan.OutlineOf(s).Glyphs
	}
	return err
}

// followHandOvers sets moved_from on the glyphs that another scroll has taken over under a new key.
func (t *Target) followHandOvers(handOvers []state.HandOver) {
	for _, h := range handOvers {
		isRename := h.NewKey != "" && h.NewKey.Kind() == h.Key.Kind() && port.KindOf(h.Key.Kind()).Renames
		if h.From != t.Scroll.Name || !isRename {
			continue
		}
		for _, g := range t.Scroll.Glyphs() {
			if g.Key == h.Key {
				g.FormerKeys = append(slices.Clip(g.FormerKeys), h.NewKey)
			}
		}
	}
}

// reverseHandOvers edits the outlines of the scrolls that the undo leaves out, so that a lineage's hand-overs go the other way.
func reverseHandOvers(list *scrolls.List, lineage string, handOvers []state.HandOver) {
	given, isSeen := map[scrolls.Key]bool{}, map[scrolls.Key]bool{}
	for _, h := range handOvers {
		if h.IsEdit || isSeen[h.Key] { // the first hand-over tells who had the key
			continue
		}
		isSeen[h.Key], isSeen[h.NewKey] = true, true
		if giver := list.Find(h.From); h.From == lineage {
			given[h.Key], given[h.NewKey] = true, true
		} else if !slices.ContainsFunc(giver.Glyphs, func(g scrolls.OutlinedGlyph) bool { return g.Key == h.Key && h.NewKey == "" }) {
			giver.Glyphs = append(giver.Glyphs, scrolls.OutlinedGlyph{Key: h.Key, Leaf: h.FromLeaf, FormerKeys: []scrolls.Key{h.NewKey}})
		}
	}
	for _, o := range list.Scrolls {
		if !o.IsInRun {
			o.Glyphs = slices.DeleteFunc(o.Glyphs, func(g scrolls.OutlinedGlyph) bool { return given[g.Key] })
		}
	}
}
