package admin

import (
	"fmt"
	"strings"

	"golem/apply"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// An UnsettledError means that the journal cannot be edited until an earlier run is recovered.
type UnsettledError struct{ What string }

func (e *UnsettledError) Error() string {
	return e.What + ": an earlier run must be recovered first"
}

// Hint names the command that recovers the run.
func (*UnsettledError) Hint() string {
	return "run golem recover, which also says what is wrong"
}

// checkNoUnfinishedRun returns an error while a run awaits recovery or confirmation. The journal must not be edited
// then, because finishing that run relies on the current lineages and keys.
func checkNoUnfinishedRun(action string, snap *state.Snapshot) error {
	if snap.Unsettled() {
		return &UnsettledError{action}
	}
	return apply.CheckNonePending(snap)
}

// CheckRename returns an error if the lineage cannot be renamed.
func CheckRename(snap *state.Snapshot, old, name string) error {
	action := fmt.Sprintf("rename %q to %q", old, name)
	switch {
	case snap.Lineages[old] == nil, old == port.UpgradeLineage:
		return phrases.WithHint(fmt.Sprintf("%s: there is no scroll named %q here", action, old), "golem history lists the names there are")
	case scrolls.CheckName(name) != nil:
		return fmt.Errorf("%s: %w", action, scrolls.CheckName(name))
	case snap.Lineages[name] != nil:
		return fmt.Errorf("%s: there is a scroll of that name already", action)
	}
	return checkNoUnfinishedRun(action, snap)
}

// Rename gives a lineage another name, throughout its history. Nothing else changes.
func Rename(j *state.Journal, old, name string) error {
	snap, err := j.Snapshot()
	if err == nil {
		err = CheckRename(snap, old, name)
	}
	if err != nil {
		return err
	}
	return apply.RenameLineage(j, old, name)
}

// CheckMove returns an error if the key cannot be moved to the lineage, which need not exist yet.
func CheckMove(snap *state.Snapshot, key scrolls.Key, to string) error {
	action := fmt.Sprintf("move %s to %q", key, to)
	a, ok := snap.InForce(key)
	switch {
	case !ok:
		return unknownKeyError("move", key)
	case scrolls.CheckName(to) != nil:
		return fmt.Errorf("%s: %w", action, scrolls.CheckName(to))
	case a.Glyph.HasForeignShare():
		return phrases.WithHint(fmt.Sprintf("%s: the scrolls %s share it", action, apply.LineagesOf(snap.Holders(a))),
			"apply it in the new scroll, and then remove it from the old one")
	case a.Lineage == to:
		return fmt.Errorf("%s: it is there already", action)
	}
	for _, one := range withImplied(snap, a) {
		if err := checkFileNotSplit(action, snap, one, to); err != nil {
			return err
		}
	}
	return checkNoUnfinishedRun(action, snap)
}

// checkFileNotSplit refuses a move that would put a managed file and the edits to it into different lineages.
func checkFileNotSplit(action string, snap *state.Snapshot, a state.Applied, to string) error {
	record := snap.Records[host.RecordKey(a.Sort, a.Resource)]
	if record == nil {
		return nil
	}
	hasWholeFile := false
	var others []string
	for _, l := range record.Layers {
		hasWholeFile = hasWholeFile || port.FormOf(l.Glyph).IsBase()
		if l.Key != a.Key && l.Lineage != to {
			others = append(others, string(l.Key))
		}
	}
	if !hasWholeFile || len(others) == 0 {
		return nil
	}
	return fmt.Errorf("%s: golem also manages %s in this file, and both must stay in one scroll; remove that from the scroll first, or "+
		"run golem state forget",
		action, strings.Join(others, ", "))
}

// Moved holds the new revisions of both lineages after a Move.
type Moved struct{ From, To *state.Revision }

// Move transfers a managed key to another lineage, with its implied keys and due triggers. Both lineages get a new
// revision. The host does not change.
func Move(o apply.Options, key scrolls.Key, to string) (*Moved, error) {
	snap, err := o.Journal.Snapshot()
	if err == nil {
		err = CheckMove(snap, key, to)
	}
	if err != nil {
		return nil, err
	}
	a, _ := snap.InForce(key)
	m := &Moved{}
	err = o.Journal.Do(func(tx *state.Tx) error {
		for _, one := range withImplied(snap, a) {
			if err := moveKey(tx, snap, one, to); err != nil {
				return err
			}
		}
		nothing := func(int64) error { return nil }
		var err error
		if m.From, err = commitJournalOnlyRun(tx, o.Journal, o.Run, a.Lineage, a.Leaf, snap.Revision(a.Lineage), nothing); err == nil {
			m.To, err = commitJournalOnlyRun(tx, o.Journal, o.Run, to, a.Leaf, snap.Revision(to), nothing)
		}
		return err
	})
	return m, err
}

// moveKey moves one key and its due triggers.
func moveKey(tx *state.Tx, snap *state.Snapshot, a state.Applied, to string) error {
	if err := tx.MoveKey(a.Key, a.Lineage, to, a.Leaf); err != nil {
		return err
	}
	for _, d := range snap.Due {
		if d.Lineage != a.Lineage || !strings.HasPrefix(d.Name, string(a.Key)+" ") {
			continue
		}
		if err := tx.ClearDue(d); err != nil {
			return err
		}
		d.Lineage = to
		if err := tx.SetDue(d); err != nil {
			return err
		}
	}
	return nil
}

// commitJournalOnlyRun journals a run that does not touch the host, and commits its revision. The write callback adds
// the run's steps. Pass the number of the lineage's newest revision as earlier.
func commitJournalOnlyRun(
	tx *state.Tx, j *state.Journal, run state.Run, lineage, leaf string, earlier int, write func(run int64) error,
) (*state.Revision, error) {
	run.ID, run.Lineage = 0, lineage
	if err := tx.Begin(&run); err != nil {
		return nil, err
	}
	if err := write(run.ID); err != nil {
		return nil, err
	}
	outcome := state.LeafOutcome{Leaf: leaf, Outcome: apply.Settled}
	if err := tx.LeafEnd(run.ID, outcome); err != nil {
		return nil, err
	}
	rev := &state.Revision{Lineage: lineage, Run: run, Outcome: apply.Settled, Leaves: []state.LeafOutcome{outcome}}
	return rev, apply.CommitWithOldSettings(tx, j, rev, earlier)
}
