package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/apply"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func unknownKeyError(verb string, key scrolls.Key) error {
	return phrases.WithHint(fmt.Sprintf("%s %s: golem manages no such key", verb, key), "golem state list shows the keys that golem manages")
}

// Forget stops managing a key, without changing the host. With foundOnly, the key stays managed and only its original
// state is forgotten, so removing it from the scroll later leaves the host unchanged.
//
// Forget is journaled as a run. It also abandons the key's failed undos. A by-product can be forgotten by the name of
// its resource. Of several scrolls that share the key, only o.Lineage forgets it.
func Forget(ctx context.Context, o apply.Options, key scrolls.Key, foundOnly bool) (*state.Revision, error) {
	if err := apply.RecoverQuietly(ctx, o); err != nil {
		return nil, err
	}
	snap, err := o.Journal.Snapshot()
	if err != nil {
		return nil, err
	}
	if err := apply.CheckNonePending(snap); err != nil {
		return nil, err
	}
	a, ok := snap.InForce(key)
	if !foundOnly {
		if a, ok, err = holderToForget(snap, key, o.Lineage); err != nil {
			return nil, err
		}
	}
	failedUndos, removals := apply.OwedOf(snap, key), byProductRemovals(snap, key)
	var steps []*state.Step
	switch {
	case ok:
		if steps, err = forgetSteps(snap, a, foundOnly); err != nil {
			return nil, err
		}
	case len(failedUndos)+len(removals) > 0:
		a.Lineage, a.Leaf = newestLineage(snap), plan.WaveLeaf
		if len(failedUndos) > 0 {
			a.Lineage, a.Leaf = failedUndos[0].Lineage, failedUndos[0].Leaf
		}
		if len(removals) > 0 {
			record := snap.Records[host.RecordKey(removals[0].Sort, removals[0].Resource)]
			steps = []*state.Step{{
				Lineage: a.Lineage, Leaf: a.Leaf, Sort: removals[0].Sort, Resource: removals[0].Resource,
				Before: record, After: record, Ledger: removals,
			}}
		}
	default:
		return nil, unknownKeyError("forget", key)
	}
	var rev *state.Revision
	err = o.Journal.Do(func(tx *state.Tx) (err error) {
		rev, err = commitJournalOnlyRun(tx, o.Journal, o.Run, a.Lineage, a.Leaf, snap.Revision(a.Lineage), func(run int64) error {
			for _, s := range slices.Backward(failedUndos) {
				if err := tx.Reverse(s, "dropped by golem state forget; left as it is"); err != nil {
					return err
				}
			}
			for _, step := range steps {
				step.Run = run
				if err := errors.Join(tx.Intend([]*state.Step{step}), tx.Done(step)); err != nil {
					return err
				}
			}
			return nil
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	return rev, apply.ClearStepLogs(o.Journal, o.Host)
}

// CanForget reports whether an unmanaged key has a failed undo or a by-product that Forget would drop.
func CanForget(snap *state.Snapshot, key scrolls.Key) bool {
	return len(apply.OwedOf(snap, key))+len(byProductRemovals(snap, key)) > 0
}

// byProductRemovals returns the ledger change that forgets the named by-product, even one whose removal has failed.
func byProductRemovals(snap *state.Snapshot, name scrolls.Key) []state.LedgerChange {
	var all []state.LedgerChange
	add := func(e *state.Entry) {
		if e != nil && apply.NamesResource(e.Sort, e.Resource, name) && len(all) == 0 {
			all = append(all, state.LedgerChange{Sort: e.Sort, Resource: e.Resource, Before: e})
		}
	}
	for _, e := range snap.Ledger {
		add(e)
	}
	for _, s := range apply.OwedOf(snap, name) {
		for _, change := range s.Ledger {
			add(change.Before)
		}
	}
	return all
}

// newestLineage returns the lineage of the most recently applied glyph, or else the first lineage by name. Forget
// records a forgotten by-product in that lineage, because by-products have none of their own.
func newestLineage(snap *state.Snapshot) string {
	if n := len(snap.Applied); n > 0 {
		return snap.Applied[n-1].Lineage
	}
	return slices.Min(slices.Collect(maps.Keys(snap.Lineages)))
}

// withImplied returns the managed glyphs that the given glyph implies, like a mount's fstab line, and then the glyph.
func withImplied(snap *state.Snapshot, a state.Applied) []state.Applied {
	var all []state.Applied
	for _, key := range port.BroughtKeys(a.Glyph) {
		if with, ok := snap.InForce(key); ok && with.Lineage == a.Lineage {
			all = append(all, with)
		}
	}
	return append(all, a)
}

// forgetSteps returns the steps that forget a key and its implied keys, or with foundOnly just its original state.
func forgetSteps(snap *state.Snapshot, a state.Applied, foundOnly bool) ([]*state.Step, error) {
	if foundOnly {
		step, err := forgetStep(a, snap.Records[host.RecordKey(a.Sort, a.Resource)], true)
		return []*state.Step{step}, err
	}
	var steps []*state.Step
	records := maps.Clone(snap.Records)
	for _, one := range slices.Backward(withImplied(snap, a)) {
		at := host.RecordKey(one.Sort, one.Resource)
		step, err := forgetStep(one, records[at], false)
		if err != nil {
			return nil, err
		}
		records[at] = step.After
		steps = append(steps, step)
	}
	return steps, nil
}

// forgetStep returns the step that removes a key from its record, or with foundOnly just the original state.
func forgetStep(a state.Applied, record *state.Record, foundOnly bool) (*state.Step, error) {
	step := &state.Step{Lineage: a.Lineage, Leaf: a.Leaf, Sort: a.Sort, Resource: a.Resource, Before: record}
	if record == nil {
		return nil, fmt.Errorf("forget %s: the journal has no record of it", a.Key)
	}
	after := *record
	if foundOnly {
		if port.TypeOf(a.Sort).IsShared {
			return nil, phrases.WithHint(
				fmt.Sprintf("forget the original of %s: golem needs it to undo the edits there", a.Key),
				fmt.Sprintf("to forget it completely, run: golem state forget %s", a.Key),
			)
		}
		after.Found = nil
		step.After = &after
		return step, nil
	}
	step.Glyphs = []state.StepGlyph{{
		Op: state.Remove, Key: a.Key, CID: port.CID(a.Glyph), Old: a.Glyph, New: withoutOwnShares(a), Leaf: a.Leaf,
		Reason: "forgotten by golem state forget; left as it is",
	}}
	if a.Glyph.HasForeignShare() {
		step.After = record
		return step, nil
	}
	if port.FormOf(a.Glyph).IsBase() && len(record.Layers) > 1 {
		return nil, fmt.Errorf("forget %s: %s depends on it; forget that first", a.Key, record.Layers[len(record.Layers)-1].Key)
	}
	after.Layers = slices.DeleteFunc(slices.Clone(record.Layers), func(l state.Layer) bool { return l.Key == a.Key })
	if len(after.Layers) > 0 {
		step.After = &after
	}
	return step, nil
}

// holderToForget returns a managed key as the lineage holds it that should forget it, or false if none should. name is
// needed only if several lineages declare the key.
func holderToForget(snap *state.Snapshot, key scrolls.Key, name string) (state.Applied, bool, error) {
	a, ok := snap.InForce(key)
	if !ok {
		return a, false, nil
	}
	holders := snap.Holders(a)
	if owed := apply.OwedOf(snap, key); len(owed) > 0 && slices.ContainsFunc(owed[0].Glyphs, state.StepGlyph.CrossesLineages) {
		return a, false, nil // dropping the failed undo must not take the key from another scroll
	}
	switch at := slices.IndexFunc(holders, func(h state.Applied) bool { return h.Lineage == name }); {
	case at >= 0:
		return holders[at], true, nil
	case len(holders) > 1:
		return a, false, phrases.WithHint(fmt.Sprintf("forget %s: the scrolls %s share it", key, apply.LineagesOf(holders)),
			"name the one that should forget it, like --name "+holders[0].Lineage)
	case name != "":
		return a, false, phrases.WithHint(fmt.Sprintf("forget %s: the scroll %q does not manage it, but %q does", key, name, a.Lineage),
			"golem state list shows the keys of each scroll")
	}
	return a, true, nil
}

// withoutOwnShares returns the merged glyph of the other scrolls that declare a key, or nil if there are none.
func withoutOwnShares(a state.Applied) *scrolls.Glyph {
	if !a.Glyph.HasForeignShare() {
		return nil
	}
	return scrolls.Sum{Kind: &port.KindOf(a.Glyph.Kind).Kind, Was: a.Glyph}.Next(a.Glyph, nil, a.Leaves())
}
