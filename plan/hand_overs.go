package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/plan/layout"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A key that one scroll of a host drops, and another one declares, is handed over: only the journal changes. Each plan of the run
// begins with the journal as it is after all hand-overs, and the first run journals them (docs/design/lists.md).

// AfterHandOvers returns the snapshot that the scrolls of a list are planned from. list may be nil.
func AfterHandOvers(snap *state.Snapshot, list *scrolls.List) *state.Snapshot {
	if list == nil || len(list.Scrolls) < 2 {
		return snap
	}
	for { // a key that several scrolls share takes a round for each of them
		all := make([]*standing, len(list.Scrolls))
		for i, o := range list.Scrolls {
			all[i] = newStanding(o, snap)
		}
		var found []state.HandOver
		isTaken := keysAwaitingUndo(snap)
		for _, giver := range all {
			for _, a := range giver.dropped {
				if h := cmp.Or(handOverOf(a, giver, all), jointRemoval(a, giver, all, snap)); h != nil && !isTaken[a.Key] {
					found, isTaken[a.Key] = append(found, *h), true
				}
			}
		}
		if len(found) == 0 {
			return snap.After(jointEdits(snap, all))
		}
		snap = snap.After(found)
	}
}

// jointRemoval hands a shared key that all its scrolls drop to the one that removes it, so that only one plan has the removal.
// That is the first scroll for a path, whose next content the same write brings, and otherwise the last, since the others may need the key.
func jointRemoval(a *state.Applied, giver *standing, all []*standing, snap *state.Snapshot) *state.HandOver {
	if !a.Glyph.HasForeignShare() {
		return nil
	}
	holders := slices.DeleteFunc(slices.Clone(all), func(s *standing) bool { return s.held[a.Key] == nil })
	keeps := func(s *standing) bool { return !s.IsInRun || s.IsUnread || s.declared[a.Key] != nil }
	if len(holders) < len(snap.Holders(*a)) || slices.ContainsFunc(holders, keeps) {
		return nil
	}
	heir := holders[len(holders)-1]
	if a.Sort == port.PathSort {
		heir = holders[0]
	}
	if heir == giver {
		return nil
	}
	return &state.HandOver{Key: a.Key, From: giver.Name, To: heir.Name, FromLeaf: a.Leaf, Leaf: a.Leaf}
}

// keysAwaitingUndo returns the keys of the steps that a recovery has to undo first.
func keysAwaitingUndo(snap *state.Snapshot) map[scrolls.Key]bool {
	keys := map[scrolls.Key]bool{}
	for _, s := range slices.Concat(snap.Owed, cmp.Or(snap.Dead, &state.Dead{}).Steps) {
		for _, part := range s.Glyphs {
			keys[part.Key] = true
		}
	}
	return keys
}

// handOverOf returns the hand-over of a key that a scroll drops, or nil if no other scroll takes the key.
func handOverOf(a *state.Applied, giver *standing, all []*standing) *state.HandOver {
	if giver.successorOf(a) != nil || giver.replacementOf(a) != nil {
		return nil
	}
	for _, heir := range all {
		isEitherInRun := giver.IsInRun || heir.IsInRun
		mayTake := len(heir.Glyphs) > 0 && heir.held[a.Key] == nil
		if heir == giver || !mayTake || !isEitherInRun {
			continue
		}
		g := cmp.Or(heir.successorOf(a), heir.replacementOf(a))
		if g == nil {
			continue
		}
		h := &state.HandOver{Key: a.Key, From: giver.Name, To: heir.Name, FromLeaf: a.Leaf, Leaf: a.Leaf}
		if g.Key != a.Key {
			h.NewKey = g.Key
		} else if a.Glyph.Shares == nil {
			h.Leaf = g.Leaf
		}
		return h
	}
	return nil
}

// replacementOf returns the new declaration that takes the path of a managed glyph, like a link in place of a file, or nil.
func (s *standing) replacementOf(a *state.Applied) *scrolls.OutlinedGlyph {
	if a.Sort != port.PathSort || !port.FormOf(a.Glyph).IsBase() || a.Glyph.HasForeignShare() {
		return nil
	}
	parts := a.Key.Parts()
	for _, kind := range port.Kinds() {
		if kind.Sort != port.PathSort {
			continue
		}
		if key := scrolls.MakeKey(kind.Name, parts...); s.declared[key] != nil && s.held[key] == nil {
			return s.declared[key][0]
		}
	}
	return nil
}

// jointEdits finds the shared keys that two scrolls of the run edit alike. The earlier scroll makes the change for both.
func jointEdits(snap *state.Snapshot, all []*standing) (found []state.HandOver) {
	for i, later := range all {
		for j, g := range later.Glyphs {
			editsAlike := func(earlier *standing) bool {
				return earlier.IsInRun && slices.ContainsFunc(earlier.declared[g.Key], func(o *scrolls.OutlinedGlyph) bool { return o.CID == g.CID && !earlier.isApplied(o) })
			}
			at := slices.IndexFunc(all[:i], editsAlike)
			isEdited := at >= 0 && later.held[g.Key] != nil && !later.isApplied(&later.Glyphs[j])
			isListed := func(h state.HandOver) bool { return h.IsEdit && h.Key == g.Key && h.From == later.Name }
			if isEdited && later.IsInRun && !slices.ContainsFunc(slices.Concat(snap.HandOvers[later.Name], found), isListed) {
				found = append(found, state.HandOver{Key: g.Key, From: later.Name, To: all[at].Name, IsEdit: true})
			}
		}
	}
	return found
}

// A HandOverView is a key that comes from another scroll of the host, or goes to one.
type HandOverView struct {
	Key  string `json:"key"`
	From string `json:"from"`
	To   string `json:"to"`
	// IsEdit means that both scrolls keep the key, and To changes it for both.
	IsEdit bool `json:"edit,omitempty"`
}

// loadList compares the host's other scrolls with the journal, and lists the hand-overs of this scroll.
func (pl *planner) loadList() {
	for _, o := range pl.List.Others(pl.Lineage) {
		pl.plan.others = append(pl.plan.others, newStanding(o, pl.Snapshot))
	}
	pl.plan.NewHandOvers = pl.Snapshot.NewHandOvers
	for _, h := range pl.Snapshot.HandOvers[pl.Lineage] {
		pl.plan.HandOvers = append(pl.plan.HandOvers, HandOverView{validUTF8(string(h.Key)), h.From, h.To, h.IsEdit})
	}
}

// other returns another scroll of the host's list, or nil.
func (p *Plan) other(name string) *standing {
	if at := slices.IndexFunc(p.others, func(s *standing) bool { return s.Name == name }); at >= 0 {
		return p.others[at]
	}
	return nil
}

// isEditedJointly reports whether an earlier scroll of the run changes a key for this one, too.
func (p *Plan) isEditedJointly(key scrolls.Key) bool {
	return slices.ContainsFunc(p.HandOvers, func(h HandOverView) bool { return h.IsEdit && h.Key == string(key) })
}

// joinsEarlierScroll reports whether the scroll begins to declare a key in the same way as an earlier scroll of the run.
func (pl *planner) joinsEarlierScroll(g *scrolls.Glyph, own *standing) bool {
	earlier, _ := pl.List.Around(pl.Lineage)
	return own.held[g.Key] == nil && slices.ContainsFunc(earlier, func(o *scrolls.Outline) bool {
		return slices.ContainsFunc(pl.plan.other(o.Name).declared[g.Key], func(other *scrolls.OutlinedGlyph) bool { return other.CID == port.CID(g) })
	})
}

// findJointKeys lists the keys that an earlier scroll of the run adds or edits for this one, too.
func (pl *planner) findJointKeys() {
	if len(pl.plan.others) == 0 {
		return
	}
	own := newStanding(&scrolls.Outline{Name: pl.Lineage}, pl.Snapshot)
	for _, g := range pl.allGlyphs {
		if pl.plan.isEditedJointly(g.Key) || pl.joinsEarlierScroll(g, own) {
			putLazy(&pl.plan.jointKeys, g.Key, true)
		}
	}
}

// isJoint reports whether a turn has only keys that an earlier scroll adds or edits. That scroll's plan has the change.
func (p *Plan) isJoint(t *port.Turn) bool {
	keys := slices.Clone(t.Noops)
	for _, c := range t.Changes {
		keys = append(keys, c.Key)
	}
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(key scrolls.Key) bool { return !p.jointKeys[key] })
}

// withoutJointEdits returns the scroll with the applied declaration of each key that an earlier scroll is about to change, so
// that only the plan of that scroll has the change.
func (pl *planner) withoutJointEdits() *scrolls.Scroll {
	if !pl.FollowsPlans || !slices.ContainsFunc(pl.plan.HandOvers, func(h HandOverView) bool { return h.IsEdit }) {
		return pl.Scroll
	}
	held := newStanding(&scrolls.Outline{Name: pl.Lineage}, pl.Snapshot).held
	return withGlyphs(pl.Scroll, func(g *scrolls.Glyph) *scrolls.Glyph {
		if a := held[g.Key]; a != nil && pl.plan.isEditedJointly(g.Key) {
			applied := *a.Glyph.SharesIn(a.Leaf)[0].Glyph
			applied.Leaf, applied.At = g.Leaf, g.At
			return &applied
		}
		return g
	})
}

// refuseUnsureRemovals refuses to remove a glyph while another scroll of the host cannot be read, since the glyph may have moved there.
func (pl *planner) refuseUnsureRemovals() {
	at := slices.IndexFunc(pl.plan.others, func(s *standing) bool { return s.IsUnread })
	if at < 0 {
		return
	}
	for c := range pl.plan.EachChange {
		if name := pl.plan.others[at].Name; c.Op == state.Remove {
			pl.problems.add(phrases.WithHint(fmt.Sprintf("remove %s: it may have moved to the scroll %s, which has a mistake", c.Key, name),
				"correct that scroll first; golem validate shows the mistake"))
			return
		}
	}
}

// writeHandOvers writes a section for each other scroll and direction.
func (out *Printer) writeHandOvers(b *strings.Builder, name string, all []HandOverView) {
	var titles []string
	keys := map[string][]string{}
	for _, h := range all {
		title := "Taken over from the scroll " + h.From + ", as it is on the host"
		switch {
		case h.IsEdit:
			title = "Shared with the scroll " + h.To + ", which changes it for both"
		case h.From == name:
			title = "Handed over to the scroll " + h.To + ", as it is on the host"
		}
		if keys[title] == nil {
			titles = append(titles, title)
		}
		keys[title] = append(keys[title], h.Key)
	}
	for _, title := range titles {
		shown := keys[title]
		if !out.style.Verbose {
			shown = truncateList(shown)
		}
		rows := make([]string, len(shown))
		for i, key := range shown {
			rows[i] = out.row(key, "")
		}
		layout.Section(b, out.Bold(out.width.WrapParagraph(Printable(title))), rows)
	}
}
