package apply

import (
	"fmt"
	"strings"

	"golem/reconcilers"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// An UnsettledError says that lineages and keys cannot be changed yet.
type UnsettledError struct{ What string }

func (e *UnsettledError) Error() string {
	return e.What + ": an earlier run must be recovered first"
}

// Hint says how.
func (*UnsettledError) Hint() string {
	return "run golem recover, which also says what is wrong"
}

// checkSettled refuses while a run is to be settled or confirmed: that needs lineages and keys as they are.
func checkSettled(what string, snap *state.Snapshot) error {
	if snap.Unsettled() {
		return &UnsettledError{what}
	}
	return checkPending(snap)
}

// CheckRename says why a lineage cannot be renamed; nil: it can.
func CheckRename(snap *state.Snapshot, old, name string) error {
	what := fmt.Sprintf("rename %q to %q", old, name)
	switch {
	case snap.Lineages[old] == nil, old == port.UpgradeLineage:
		return port.WithHint(fmt.Sprintf("%s: there is no scroll named %q here", what, old), "golem history lists the names there are")
	case scrolls.CheckName(name) != nil:
		return fmt.Errorf("%s: %w", what, scrolls.CheckName(name))
	case snap.Lineages[name] != nil:
		return fmt.Errorf("%s: there is a scroll of that name already", what)
	}
	return checkSettled(what, snap)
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
	reboots, err := readRebootLog(j)
	if err != nil {
		return err
	}
	for _, r := range reboots {
		if r.Lineage == old {
			r.Lineage = name
		}
	}
	return j.Do(func(tx *state.Tx) error {
		if err := tx.RenameLineage(old, name); err != nil || len(reboots) == 0 {
			return err
		}
		return reboots.write(tx)
	})
}

// CheckMove says why a key cannot go to a lineage; nil: it can. The lineage may be new.
func CheckMove(snap *state.Snapshot, key scrolls.Key, to string) error {
	what := fmt.Sprintf("move %s to %q", key, to)
	a, ok := snap.InForce(key)
	switch {
	case !ok:
		return unknownKey("move", key)
	case scrolls.CheckName(to) != nil:
		return fmt.Errorf("%s: %w", what, scrolls.CheckName(to))
	case a.Lineage == to:
		return fmt.Errorf("%s: it is there already", what)
	}
	for _, one := range together(snap, a) {
		if err := checkEdits(what, snap, one, to); err != nil {
			return err
		}
	}
	return checkSettled(what, snap)
}

// checkEdits refuses to part a whole file from the edits on it: they belong to one lineage.
func checkEdits(what string, snap *state.Snapshot, a state.Applied, to string) error {
	record := snap.Records[host.RecordKey(a.Sort, a.Resource)]
	if record == nil {
		return nil
	}
	based := false
	var others []string
	for _, l := range record.Layers {
		based = based || reconcilers.FormOf(l.Glyph).IsBase()
		if l.Key != a.Key && l.Lineage != to {
			others = append(others, string(l.Key))
		}
	}
	if !based || len(others) == 0 {
		return nil
	}
	return fmt.Errorf("%s: golem also manages %s in this file, and both must stay in one scroll; remove that from the scroll first, or "+
		"run golem state forget",
		what, strings.Join(others, ", "))
}

// A Moved tells where a key went.
type Moved struct{ From, To *state.Revision }

// Move gives a key that is in force to another lineage, with what it declares beside itself and what it made due. The host stays as it is. Both
// lineages get a revision that says what each declares from then on.
func Move(o Options, key scrolls.Key, to string) (*Moved, error) {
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
		for _, one := range together(snap, a) {
			if err := moveKey(tx, snap, one, to); err != nil {
				return err
			}
		}
		nothing := func(int64) error { return nil }
		var err error
		if m.From, err = commitOnly(tx, o.Journal, o.Run, a.Lineage, a.Leaf, snap.Revision(a.Lineage), nothing); err == nil {
			m.To, err = commitOnly(tx, o.Journal, o.Run, to, a.Leaf, snap.Revision(to), nothing)
		}
		return err
	})
	return m, err
}

// moveKey moves a key with its layer, and what it has due.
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

// commitOnly journals a whole run that does nothing to the host, with what write writes, and commits a
// revision of what is in force in its lineage. earlier is the lineage's newest revision.
func commitOnly(
	tx *state.Tx, j *state.Journal, run state.Run, lineage, leaf string, earlier int, write func(run int64) error,
) (*state.Revision, error) {
	run.ID, run.Lineage = 0, lineage
	if err := tx.Begin(&run); err != nil {
		return nil, err
	}
	if err := write(run.ID); err != nil {
		return nil, err
	}
	outcome := state.LeafOutcome{Leaf: leaf, Outcome: Settled}
	if err := tx.LeafEnd(run.ID, outcome); err != nil {
		return nil, err
	}
	rev := &state.Revision{Lineage: lineage, Run: run, Outcome: Settled, Leaves: []state.LeafOutcome{outcome}}
	return rev, commitUnder(tx, j, rev, earlier)
}
