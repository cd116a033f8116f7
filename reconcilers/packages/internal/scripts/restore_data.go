package scripts

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/packages/internal/txn"
)

// Some scripts delete at a mere removal what only a purge should delete. This file restores the data and accounts that were to stay.

// restoreData restores the data that was to stay, and that the script of a mere removal deleted.
func (t *transaction) restoreData(_ *watch.Log, by byPackage) error {
	dirs, removed := dataPaths(t.verdict.stays), leavingOf(t.tx.Effects)
	maps.DeleteFunc(removed, func(resource string, _ bool) bool { return t.undoes(resource) })
	for _, e := range t.tx.Effects {
		dirs = append(dirs, t.deletedData(e, by[e.Resource])...)
	}
	isData := func(c watch.Change) bool {
		deleted := c.After.Type == host.Absent && c.Before.Type != host.Special
		return deleted && changeset.Within(c.Path, dirs...) && !changeset.IsSystem(c.Path)
	}
	deleted := slices.DeleteFunc(by.of(removed), func(c watch.Change) bool { return !isData(c) })
	if len(deleted) == 0 {
		return nil
	}
	for resource := range removed {
		by[resource] = slices.DeleteFunc(by[resource], isData)
	}
	set, err := t.load("", deleted)
	if err != nil {
		return err
	}
	return t.revert(t.w, set)
}

// deletedData returns the directories of data that the script of a mere removal deleted, if no history tells what the
// package's data is. Such a directory held a file, and belonged to an account or was the package's own in /var/lib.
func (t *transaction) deletedData(e txn.Effect, changes []watch.Change) (dirs []string) {
	if _, judged := t.tx.Modes[e.Resource]; judged || e.Purge || !e.Leaves() {
		return nil
	}
	name, _ := t.db.Split(e.Resource)
	isDeleted := func(c watch.Change) bool {
		return c.After.Type == host.Absent && changeset.ComesBack(c.Path) && !changeset.IsSystem(c.Path)
	}
	held := map[string]bool{}
	for _, c := range changes {
		if isDeleted(c) && c.Before.Type == host.File && c.Before.Size > 0 {
			for _, dir := range host.Ancestors(c.Path) {
				held[dir] = true
			}
		}
	}
	for _, c := range changes {
		isItsOwn := c.Before.UID != 0 || c.Path == "/var/lib/"+name
		if isDeleted(c) && held[c.Path] && isItsOwn {
			dirs = append(dirs, c.Path)
		}
	}
	t.hasData[e.Resource] = len(dirs) > 0
	return dirs
}

// restoreAccounts restores the accounts that were to stay with data, and that the script of a mere removal deleted. The next
// new account would get their numbers, and with those the data.
func (t *transaction) restoreAccounts(_ *watch.Log, by byPackage) error {
	isAccounts := func(c watch.Change) bool { return changeset.IsAccounts(c.Path) }
	deletesAccount := func(p changeset.Path) bool {
		p.Before, p.After = p.After, p.Before
		return len(changeset.NewAccounts(t.w, &p)) > 0
	}
	for _, e := range slices.Backward(t.tx.Effects) {
		if t.undoes(e.Resource) || (len(t.verdict.held[e.Resource]) == 0 && !t.hasData[e.Resource]) {
			continue
		}
		set, err := t.load("", slices.DeleteFunc(slices.Clone(by[e.Resource]), func(c watch.Change) bool { return !isAccounts(c) }))
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(set, deletesAccount) {
			continue
		}
		by[e.Resource] = slices.DeleteFunc(by[e.Resource], isAccounts)
		if err := t.revert(t.w, set); err != nil {
			return err
		}
	}
	return nil
}
