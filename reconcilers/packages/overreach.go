package packages

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/port"
)

// Some scripts delete at a mere removal what only a purge should delete. This file restores the data and accounts that were to stay.

// restoreData restores the data that was to stay, and that the script of a mere removal deleted.
func (o *observed) restoreData(by map[string][]watch.Change) error {
	dirs, removed := (&changeset.Return{Data: o.verdict.stays}).DataPaths(), leavingOf(o.tx.effects)
	maps.DeleteFunc(removed, func(resource string, _ bool) bool { _, undone := o.undone[resource]; return undone })
	isData := func(c watch.Change) bool {
		return c.After.Type == host.Absent && c.Before.Type != host.Special && changeset.Within(c.Path, dirs...) && !changeset.IsSystem(c.Path)
	}
	deleted := slices.DeleteFunc(changesOf(by, removed), func(c watch.Change) bool { return !isData(c) })
	if len(deleted) == 0 {
		return nil
	}
	for resource := range removed {
		by[resource] = slices.DeleteFunc(by[resource], isData)
	}
	set, err := o.watcher.load(o.w, o.store, "", deleted)
	if err != nil {
		return err
	}
	return o.revert(set)
}

// restoreAccounts restores the accounts that were to stay with data, and that the script of a mere removal deleted. The next
// new account would get their numbers, and with those the data.
func (o *observed) restoreAccounts(by map[string][]watch.Change) error {
	isOther := func(c watch.Change) bool { return !changeset.IsAccounts(c.Path) }
	for _, e := range slices.Backward(o.tx.effects) {
		if _, undone := o.undone[e.Resource]; undone || len(o.verdict.held[e.Resource]) == 0 {
			continue
		}
		set, err := o.watcher.load(o.w, o.store, "", slices.DeleteFunc(slices.Clone(by[e.Resource]), isOther))
		if err != nil {
			return err
		}
		deletesAccount := func(p changeset.Path) bool {
			p.Before, p.After = p.After, p.Before
			return len(changeset.NewAccounts(o.w, &p)) > 0
		}
		if !slices.ContainsFunc(set, deletesAccount) {
			continue
		}
		by[e.Resource] = slices.DeleteFunc(by[e.Resource], func(c watch.Change) bool { return !isOther(c) })
		if err := o.revert(set); err != nil {
			return err
		}
	}
	return nil
}

// revert undoes some changes of scripts, and looks at no other path.
func (o *observed) revert(set []changeset.Path) error {
	r := &reversal{survey: &survey{view: o.view}, keep: port.KeeperFor(o.store, o.out.Step)}
	_, err := r.undo(set, changeset.Rules{Mode: changeset.Plain})
	return err
}
