package apt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/port/readback"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
)

// Enact implements port.Reconciler. It runs the planned apt transaction, then sets marks and holds,
// and puts configuration files in place.
func (Reconciler) Enact(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) (int, error) {
	defer w.Forget()
	v, err := look(ctx, w) // read the packages from w, which is new on each retry
	if err != nil {
		return -1, err
	}
	want := map[string]dpkg.State{}
	tx, lead := &txn.Transaction{}, 0
	for i, out := range turns {
		t := out.Work.(*turn)
		if t.leads {
			lead, tx = i, t.tx
		}
		if t.acts() {
			want[out.Resource] = t.want
		}
	}
	if len(want)+len(tx.Effects) == 0 {
		return -1, nil
	}
	if err := v.apply(store, turns, turns[lead], *tx, want); err != nil {
		// apt may name the package that failed.
		isNamed := func(t *port.Turn) bool { return strings.Contains(err.Error(), "package "+t.Resource+" ") }
		if failed := slices.IndexFunc(turns, isNamed); failed >= 0 {
			return failed, err
		}
		return lead, err
	}
	for _, out := range turns {
		if left := out.Work.(*turn).stayingPrograms; left != nil {
			out.Remains = append(out.Remains, *left)
		}
	}
	return -1, nil
}

// apply runs an apt transaction, and brings the packages to the wanted states. tx is passed by value because it may be
// modified: a purge is cancelled if the package turns out to have user data, like a database.
func (v view) apply(store port.Store, turns []*port.Turn, lead *port.Turn, tx txn.Transaction, want map[string]dpkg.State) (err error) {
	for _, e := range tx.Effects { // start from each package's current state, which must remain if its purge is cancelled below
		want[e.Resource] = e.From
	}
	tx.Effects = slices.Clone(tx.Effects)
	if err := v.copyUnavailable(turns[len(turns)-1].Step, &tx); err != nil {
		return err
	}
	if err := v.clearStartLimits(tx.Effects); err != nil {
		return err
	}
	if v.session, err = v.recorder().Begin(store, turns[len(turns)-1], &tx); err != nil {
		return err
	}
	for _, e := range tx.Effects {
		want[e.Resource] = e.To
	}
	v.w.Host.ForgetNames()
	accounts := v.w.Host.Names()
	migrated := v.prepareMigrations(&tx)
	err = markScriptError(&tx, v.nameHung(v.transact(&tx)))
	if err == nil {
		err = v.stopLeft(&tx)
	}
	v.w.Host.ForgetNames()
	if err != nil {
		return err
	}
	storeMigrated(lead, v.w, migrated)
	recordAccounts(lead, v.w.Host.Names().AddedSince(accounts))
	db, err := v.mark(want)
	if err != nil {
		return err
	}
	recordShipped(v.w, db, &tx, turns, lead)
	narrowBringers(v.w, db, &tx, lead)
	for _, e := range tx.Effects {
		isShipped := func(path string, _ host.Node) bool {
			return isAsShipped(v.w, db.Packages[e.Resource], path) || isOrphan(turns, e.Resource, path)
		}
		if err := v.w.PutFiles(v.ctx, port.KeeperFor(store, lead.Step), e.After, isShipped); err != nil {
			return err
		}
	}
	return v.session.Finish()
}

// nameHung extends the error of a killed apt with the package whose script hung: the one that dpkg left half installed.
func (v view) nameHung(err error) error {
	failed, ok := errors.AsType[*host.CommandError](err)
	if !ok || failed.Code >= 0 {
		return err
	}
	db, again := aptget.ReadDpkg(v.ctx, v.w.Host)
	if again != nil {
		return err
	}
	for _, resource := range slices.Sorted(maps.Keys(db.Packages)) {
		if status := db.Packages[resource].Status; status == "half-configured" || status == "half-installed" {
			return fmt.Errorf("package %s does not come to its end: %w", resource, err)
		}
	}
	return err
}

// recordAccounts records which users and groups the transaction's scripts made.
func recordAccounts(out *port.Turn, made []string) {
	if len(made) > 0 && out.Step.After != nil {
		t := out.Work.(*turn)
		t.record.Accounts = append(t.record.Accounts, made...)
		out.Step.After = t.after(out)
	}
}

// transact runs apt for a transaction.
func (v view) transact(tx *txn.Transaction) error {
	if len(tx.Effects) == 0 {
		return nil
	}
	dir, err := v.w.Host.ScratchDir("debs")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	c, err := v.callFor(tx, dir)
	if err == nil && c.installs {
		err = v.apt().Install(slices.Concat(c.flags, tx.Flags), c.install)
	} else if err == nil && len(c.install) > 0 {
		err = v.apt().Remove(c.flags, c.remove)
	}
	if err == nil && len(c.purge) > 0 {
		var flags []string
		for _, flag := range c.flags {
			if flag == aptget.ChangeHeld || flag == aptget.RemoveEssential {
				flags = append(flags, flag)
			}
		}
		err = v.apt().Purge(flags, c.purge)
	}
	return err
}

// mark sets auto/manual marks and holds, and verifies that all packages have reached their wanted state. It returns the
// resulting database.
func (v view) mark(want map[string]dpkg.State) (*dpkg.Database, error) {
	db, err := v.unmarkLeaving(want)
	if err != nil {
		return nil, err
	}
	calls := map[string][]string{}
	for _, resource := range slices.Sorted(maps.Keys(want)) {
		is, to := db.State(resource), want[resource]
		if is.Installed() && to.Installed() && is.Auto != to.Auto {
			verb := map[bool]string{true: "auto", false: "manual"}[to.Auto]
			calls[verb] = append(calls[verb], resource)
		}
		if is.Hold != to.Hold {
			verb := map[bool]string{true: "hold", false: "unhold"}[to.Hold]
			calls[verb] = append(calls[verb], resource)
		}
	}
	for _, verb := range slices.Sorted(maps.Keys(calls)) {
		if err := v.apt().Mark(verb, calls[verb]); err != nil {
			return nil, err
		}
	}
	if len(calls) > 0 {
		if db, err = aptget.ReadDpkg(v.ctx, v.w.Host); err != nil {
			return nil, err
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(want)) {
		if is := db.State(resource); !is.Reached(want[resource]) {
			return nil, &readback.IgnoredError{Err: fmt.Errorf("apt ended well, but left %s as %s", resource, stateText(is))}
		}
	}
	return db, nil
}

// unmarkLeaving resets dpkg's selection to "install" for wanted packages that are selected for removal. apt sets the
// selections before it removes anything, and may be killed in between.
func (v view) unmarkLeaving(want map[string]dpkg.State) (*dpkg.Database, error) {
	db, err := aptget.ReadDpkg(v.ctx, v.w.Host)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, resource := range slices.Sorted(maps.Keys(want)) {
		if want[resource].Installed() && db.State(resource).Status == dpkg.Leaving {
			names = append(names, resource)
		}
	}
	if len(names) == 0 {
		return db, nil
	}
	if err := v.apt().Mark("install", names); err != nil {
		return nil, err
	}
	return aptget.ReadDpkg(v.ctx, v.w.Host)
}
