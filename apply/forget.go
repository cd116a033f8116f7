package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/plan"
	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

func unknownKey(verb string, key scrolls.Key) error {
	return port.WithHint(fmt.Sprintf("%s %s: golem manages no such key", verb, key), "golem state list shows the keys that golem manages")
}

// Forget takes a key out of the journal and leaves the host as it is. From then on golem does not manage it.
// With foundOnly the key stays in force, and only what golem found before it is forgotten: undeclaring the
// key will then leave the host as it is.
//
// It is a run like any other in the journal, with a step that does nothing to the host. It also gives up what
// earlier runs could not undo of the key. A by-product can be forgotten, too, by the name of its resource.
func Forget(ctx context.Context, o Options, key scrolls.Key, foundOnly bool) (*state.Revision, error) {
	if _, err := newRecoverer(o, newEmitter(o)).recover(ctx); err != nil {
		return nil, err
	}
	snap, err := o.Journal.Snapshot()
	if err != nil {
		return nil, err
	}
	if err := checkPending(snap); err != nil {
		return nil, err
	}
	a, ok := snap.InForce(key)
	owed, made := OwedOf(snap, key), byProducts(snap, key)
	var steps []*state.Step
	switch {
	case ok:
		if steps, err = forgetSteps(snap, a, foundOnly); err != nil {
			return nil, err
		}
	case len(owed)+len(made) > 0:
		a.Lineage, a.Leaf = newestLineage(snap), plan.WaveLeaf
		if len(owed) > 0 {
			a.Lineage, a.Leaf = owed[0].Lineage, owed[0].Leaf
		}
		if len(made) > 0 {
			record := snap.Records[host.RecordKey(made[0].Sort, made[0].Resource)]
			steps = []*state.Step{{
				Lineage: a.Lineage, Leaf: a.Leaf, Sort: made[0].Sort, Resource: made[0].Resource,
				Before: record, After: record, Ledger: made,
			}}
		}
	default:
		return nil, unknownKey("forget", key)
	}
	var rev *state.Revision
	err = o.Journal.Do(func(tx *state.Tx) (err error) {
		rev, err = commitOnly(tx, o.Journal, o.Run, a.Lineage, a.Leaf, snap.Revision(a.Lineage), func(run int64) error {
			for _, s := range slices.Backward(owed) {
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
	return rev, clearStepLogs(o.Journal, o.Host)
}

// CanForget says whether Forget has something to do about a key that is not in force.
func CanForget(snap *state.Snapshot, key scrolls.Key) bool {
	return len(OwedOf(snap, key))+len(byProducts(snap, key)) > 0
}

// OwedOf lists the steps about a key that ended runs could not undo, oldest first.
func OwedOf(snap *state.Snapshot, key scrolls.Key) []*state.Step {
	return slices.DeleteFunc(slices.Clone(snap.Owed), func(s *state.Step) bool {
		return !slices.ContainsFunc(s.Glyphs, func(g state.StepGlyph) bool { return g.Key == key }) &&
			(len(s.Glyphs) > 0 || !isNamed(s.Sort, s.Resource, key))
	})
}

// byProducts is what takes the by-products of a name out of the ledger, also those that a step was to remove and
// could not.
func byProducts(snap *state.Snapshot, name scrolls.Key) []state.LedgerChange {
	var all []state.LedgerChange
	add := func(e *state.Entry) {
		if e != nil && isNamed(e.Sort, e.Resource, name) && len(all) == 0 {
			all = append(all, state.LedgerChange{Sort: e.Sort, Resource: e.Resource, Before: e})
		}
	}
	for _, e := range snap.Ledger {
		add(e)
	}
	for _, s := range OwedOf(snap, name) {
		for _, change := range s.Ledger {
			add(change.Before)
		}
	}
	return all
}

// isNamed says whether a name stands for a resource: as the host calls it, or with a kind before that.
func isNamed(sort, resource string, name scrolls.Key) bool {
	kind, rest, _ := strings.Cut(string(name), ":")
	return string(name) == resource || rest == resource && reconcilers.KindOf(kind) != nil && reconcilers.KindOf(kind).Sort == sort
}

// newestLineage is the scroll that a revision about a by-product belongs to, as that is no scroll's own: the one
// whose keys were applied last.
func newestLineage(snap *state.Snapshot) string {
	if n := len(snap.Applied); n > 0 {
		return snap.Applied[n-1].Lineage
	}
	return slices.Min(slices.Collect(maps.Keys(snap.Lineages)))
}

// together lists a key in force after those that it declares beside itself, as a mount does with its line of /etc/fstab.
func together(snap *state.Snapshot, a state.Applied) []state.Applied {
	var all []state.Applied
	for _, key := range reconcilers.Brings(a.Glyph) {
		if with, ok := snap.InForce(key); ok && with.Lineage == a.Lineage {
			all = append(all, with)
		}
	}
	return append(all, a)
}

// forgetSteps are the steps that take a key out of the journal, or what was found before it.
func forgetSteps(snap *state.Snapshot, a state.Applied, foundOnly bool) ([]*state.Step, error) {
	if foundOnly {
		step, err := forgetStep(a, snap.Records[host.RecordKey(a.Sort, a.Resource)], true)
		return []*state.Step{step}, err
	}
	var steps []*state.Step
	records := maps.Clone(snap.Records)
	for _, one := range slices.Backward(together(snap, a)) {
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

// forgetStep is the step that takes a key, or what was found before it, out of its record.
func forgetStep(a state.Applied, record *state.Record, foundOnly bool) (*state.Step, error) {
	step := &state.Step{Lineage: a.Lineage, Leaf: a.Leaf, Sort: a.Sort, Resource: a.Resource, Before: record}
	if record == nil {
		return nil, fmt.Errorf("forget %s: the journal has no record of it", a.Key)
	}
	after := *record
	if foundOnly {
		if reconcilers.Shared(a.Sort) {
			return nil, port.WithHint(
				fmt.Sprintf("forget the original of %s: golem needs it to undo the edits there", a.Key),
				fmt.Sprintf("to forget it completely, run: golem state forget %s", a.Key),
			)
		}
		after.Found = nil
		step.After = &after
		return step, nil
	}
	if reconcilers.FormOf(a.Glyph).IsBase() && len(record.Layers) > 1 {
		return nil, fmt.Errorf("forget %s: %s depends on it; forget that first", a.Key, record.Layers[len(record.Layers)-1].Key)
	}
	after.Layers = slices.DeleteFunc(slices.Clone(record.Layers), func(l state.Layer) bool { return l.Key == a.Key })
	if len(after.Layers) > 0 {
		step.After = &after
	}
	step.Glyphs = []state.StepGlyph{{
		Op: state.Remove, Key: a.Key, CID: reconcilers.CID(a.Glyph), Old: a.Glyph, Leaf: a.Leaf,
		Reason: "forgotten by golem state forget; left as it is",
	}}
	return step, nil
}
