package apply

import (
	"cmp"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Several scrolls may declare the same key (docs/design/shared-keys.md). When a scroll begins or stops to do so, the journal gets a step,
// even if the host does not change.

// labelSharedParts rewrites a step's changes to keys that other scrolls declare, as changes of this scroll. The
// reconciler took the old glyph from the record, where another scroll may have written it.
func (x *executor) labelSharedParts(step *state.Step) {
	for _, s := range x.plan.SharesOf(step.Leaf) {
		at := slices.IndexFunc(step.Glyphs, func(part state.StepGlyph) bool { return part.Key == s.Key })
		if current := x.shared.currentGlyph(s); at >= 0 && current.HasForeignShare() {
			part := &step.Glyphs[at]
			part.Old, part.Op = current, cmp.Or(plan.HolderOp(current, part.New), part.Op)
			if part.Op == state.Remove {
				part.Leaf = step.Leaf
			}
		}
	}
}

// prepareHolderChanges makes sure that updateShares can journal the keys that a leaf begins or stops to share with
// other scrolls. A failure fails the leaf; err comes from the journal.
func (x *executor) prepareHolderChanges(leaf string) (failure, err error) {
	for _, s := range x.plan.SharesOf(leaf) {
		if plan.HolderOp(x.shared.currentGlyph(s), x.shared.wanted[s]) == "" {
			continue
		}
		if blocked := x.checkNotBlocked(s.Turn); blocked != nil {
			return &stepError{s.Key, blocked}, nil
		}
		if err := x.ensureBegun(); err != nil {
			return nil, err
		}
		if unread := x.storeSources(x.shared.wanted[s]); unread != nil {
			return &stepError{s.Key, unread}, nil
		}
	}
	return nil, nil
}

// storeSources saves a glyph's source files for a rollback. The other scroll may have written the same content inline.
func (x *executor) storeSources(g *scrolls.Glyph) error {
	for attr, file := range g.Files {
		if err := port.StoreLocal(x.store, file, port.Str(port.Fields(g.Attrs[attr]), "sha256")); err != nil {
			return err
		}
	}
	return nil
}

func LineagesOf(holders []state.Applied) string {
	var names []string
	for _, a := range holders {
		names = append(names, host.Quoted(a.Lineage))
	}
	return phrases.AndList(names)
}

// OwedOf lists the steps on a key that earlier runs failed to undo, oldest first.
func OwedOf(snap *state.Snapshot, key scrolls.Key) []*state.Step {
	return slices.DeleteFunc(slices.Clone(snap.Owed), func(s *state.Step) bool {
		return !slices.ContainsFunc(s.Glyphs, func(g state.StepGlyph) bool { return g.Key == key }) &&
			(len(s.Glyphs) > 0 || !NamesResource(s.Sort, s.Resource, key))
	})
}

// NamesResource reports whether name refers to a resource, as "resource" or as "kind:resource".
func NamesResource(sort, resource string, name scrolls.Key) bool {
	kind, rest, _ := strings.Cut(string(name), ":")
	isOfSort := port.KindOf(kind) != nil && port.KindOf(kind).Sort == sort
	return string(name) == resource || (rest == resource && isOfSort)
}
