package plan

import (
	"fmt"
	"slices"
	"strconv"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Several scrolls on a host may declare one key (docs/design/shared-keys.md). The plan treats the other scrolls' declarations like those
// of leaves that the run excludes: they are part of the merged glyph (shared.go). Only an outdated one changes.

// viewSharedKeys lists each key that this scroll shares, or is about to share, only once in the snapshot: as an applied
// glyph of this scroll. If the scroll newly declares the key, that glyph has only foreign shares.
func (pl *planner) viewSharedKeys() {
	if !slices.ContainsFunc(pl.snap.Applied, func(a state.Applied) bool { return a.Lineage != pl.Lineage }) {
		return
	}
	isDeclared, isListed := map[scrolls.Key]bool{}, map[scrolls.Key]bool{}
	for _, g := range pl.allGlyphs {
		isDeclared[g.Key] = true
	}
	for _, a := range pl.snap.Applied {
		isListed[a.Key] = isListed[a.Key] || a.Lineage == pl.Lineage
	}
	all := make([]state.Applied, 0, len(pl.snap.Applied))
	for _, a := range pl.snap.Applied {
		switch {
		case a.Lineage == pl.Lineage:
		case isListed[a.Key]:
			continue
		case isDeclared[a.Key] && port.KindOf(a.Glyph.Kind).SharedByScrolls:
			a = pl.snap.SeenBy(a, pl.Lineage)
		}
		all, isListed[a.Key] = append(all, a), true
	}
	pl.snap.Applied = all
}

// isOutdatedShare reports whether another scroll of the run has edited or dropped its declaration of a shared key.
func (pl *planner) isOutdatedShare(share scrolls.Share) bool {
	s := pl.plan.other(pl.snap.LineageOf(share))
	isUnrecorded := func(h state.HandOver) bool { return h.IsEdit && h.Key == share.Glyph.Key && h.To == pl.Lineage }
	if s != nil && pl.Back != nil && slices.ContainsFunc(pl.snap.HandOvers[s.Name], isUnrecorded) {
		return true // this scroll has edited the share, in a run that ended before the other's turn
	}
	return s != nil && s.IsInRun && !s.IsUnread &&
		!slices.ContainsFunc(s.declared[share.Glyph.Key], func(g *scrolls.OutlinedGlyph) bool { return g.CID == port.CID(share.Glyph) })
}

// rejectContradictedScrolls rejects the selected declarations that contradict those of another scroll.
func (pl *planner) rejectContradictedScrolls() {
	for _, k := range pl.sortedSharedKeys() {
		if k.Was.HasForeignShare() {
			pl.rejectContradiction(k)
		}
	}
}

// rejectContradiction reports the first contradiction in one key.
func (pl *planner) rejectContradiction(k *sharedKey) {
	for _, g := range pl.selection.Of(k.Declared) {
		for _, other := range k.Was.Shares {
			if !other.IsForeign() || k.IsOutdated(other) {
				continue
			}
			if attr, found := k.Contradiction(g, other.Glyph); found {
				pl.addDiagnostic(g, contradictionProblem(k, pl.snap.LineageOf(other), other.Leaf, attr), nil)
				return
			}
		}
	}
}

func contradictionProblem(k *sharedKey, lineage, leaf, attr string) scrolls.Problem {
	detail := fmt.Sprintf("%s is managed by the scroll %q, whose leaf %q declares it differently", k.key, lineage, leaf)
	if attr != "" {
		detail += " (" + attr + ")"
	}
	advice := "Write the same in both, or leave it out here."
	if k.Was.HasOwnShare() {
		advice = "To change it in both, apply both in one run from an inventory's scrolls. Or first release it there, which leaves the host as it is: " +
			host.CommandText([]string{"golem", "state", "forget", "--name", lineage, string(k.key)})
	}
	return scrolls.Problem{Attr: attr, Summary: "Key belongs to another scroll", Detail: detail + ". " + advice}
}

// rejectReplacingShared rejects a glyph that would take the place of a key that another scroll still declares, like a
// link in place of a file.
func (pl *planner) rejectReplacingShared() {
	for _, k := range pl.sortedSharedKeys() {
		if len(k.Declared) > 0 || !k.Was.HasForeignShare() || !port.Occupies(k.Was) {
			continue
		}
		for _, g := range pl.selectedGlyphs {
			isSameResource := pl.locations[g].Resource == k.applied.Resource && port.FormOf(g).Sort == k.applied.Sort
			if isSameResource && port.Occupies(g) {
				pl.addDiagnostic(g, scrolls.Problem{
					Summary: "Key belongs to another scroll",
					Detail:  fmt.Sprintf("This would replace %s, which is also managed by %s. Remove it there first.", k.key, pl.otherScrolls(k)),
				}, nil)
			}
		}
	}
}

// otherScrolls names the other scrolls that declare a key, like `the scroll "shop"`.
func (pl *planner) otherScrolls(k *sharedKey) string {
	var names []string
	for _, a := range pl.snap.Holders(*k.applied) {
		if a.Lineage != pl.Lineage {
			names = append(names, strconv.Quote(a.Lineage))
		}
	}
	if len(names) == 1 {
		return "the scroll " + names[0]
	}
	return "the scrolls " + phrases.AndList(names)
}

// HolderOp compares two versions of a key that another scroll declares. It returns Install if this scroll begins to
// declare the key, too, and Remove if it stops. In all other cases it returns "".
func HolderOp(before, after *scrolls.Glyph) state.Op {
	switch {
	case before == nil || !after.HasForeignShare() || before.HasOwnShare() == after.HasOwnShare():
		return ""
	case after.HasOwnShare():
		return state.Install
	}
	return state.Remove
}

// describeHolderChanges adds a change for each key that the scroll begins or stops to share with other scrolls.
func (pl *planner) describeHolderChanges() {
	for _, k := range pl.sortedSharedKeys() {
		for _, s := range k.shares {
			if op := HolderOp(s.glyphBefore, s.After); op != "" {
				s.describeHolderChange(op, pl.otherScrolls(k))
				pl.plan.changesHolders = true
			}
		}
	}
}

// describeHolderChange rewrites the reconciler's change, which compares two merged glyphs, as one of this scroll.
func (s *Share) describeHolderChange(op state.Op, others string) {
	t := s.Turn
	if !s.hasChange() {
		t.Changes = append(t.Changes, port.Change{Key: s.Key, Kind: s.After.Kind, Effect: port.EffectRecord})
	}
	c := &t.Changes[slices.IndexFunc(t.Changes, func(c port.Change) bool { return c.Key == s.Key })]
	effect, reason := port.EffectRecord, "shared with "+others
	if op == state.Remove {
		effect, reason = port.EffectForget, "stays for "+others
	}
	if c.Effect == port.EffectRecord {
		c.Effect, c.Reason, c.Cause = effect, reason, reason
	} else {
		c.Reason = port.JoinReasons(c.Reason, reason)
	}
	c.Op, c.There, c.SaysAdopted = op, op == state.Install, true
}

func sharingRule() string {
	var kinds []scrolls.Kind
	for _, kind := range port.Kinds() {
		kinds = append(kinds, kind.Kind)
	}
	return scrolls.SharingRule(kinds)
}
