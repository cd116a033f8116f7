package apt

import (
	"slices"

	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/system/systemd"
)

// A package's scripts usually stop its units on removal. If they do not, a unit would keep running without its unit file.

// recordRunningUnits records the running units of each package to remove, so that golem can stop them and an undo can start them.
func (b *batch) recordRunningUnits() error {
	if !b.w.Host.Systemd() {
		return nil
	}
	for i := range b.tx.Effects {
		e := &b.tx.Effects[i]
		if !e.From.Installed() || e.To.Installed() {
			continue
		}
		running, err := b.runningUnits(e.Resource, KeyOf(e.Resource), false)
		if err != nil {
			return err
		}
		e.Units = running
	}
	return nil
}

// stopLeft stops the units that still run though their package is gone.
func (v view) stopLeft(tx *txn.Transaction) error {
	left, err := v.stillRunning(txn.UnitsOf(tx.Effects))
	if err != nil || len(left) == 0 {
		return err
	}
	v.w.Host.UnitFilesChanged = true // systemd notices missing unit files only after a daemon-reload
	if err := systemd.RereadFiles(v.ctx, v.w); err != nil {
		return err
	}
	found, err := systemd.FindAll(v.ctx, v.w, left...)
	if err != nil {
		return err
	}
	return systemd.Stop(v.ctx, v.w, slices.DeleteFunc(left, func(id string) bool { return found[id].Known() })...)
}

func (v view) stillRunning(ids []string) ([]string, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	systemd.Invalidate(v.w)
	found, err := systemd.FindAll(v.ctx, v.w, ids...)
	return slices.DeleteFunc(ids, func(id string) bool { return found[id] == nil || !found[id].Running() }), err
}

// startLeft starts the units that were running before their packages were removed, once an undo has reinstalled those.
func (v view) startLeft(effects []txn.Effect) error {
	ids := txn.UnitsOf(effects)
	if len(ids) == 0 {
		return nil
	}
	v.w.Host.UnitFilesChanged = true
	if err := systemd.RereadFiles(v.ctx, v.w); err != nil {
		return err
	}
	systemd.Invalidate(v.w)
	found, err := systemd.FindAll(v.ctx, v.w, ids...)
	for _, id := range ids {
		if err == nil && found[id].Known() {
			err = systemd.Start(v.ctx, v.w, id)
		}
	}
	return err
}
