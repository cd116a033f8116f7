package apt

import (
	"context"
	"slices"

	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/undo/changeset"
)

// A batch is a group of planned package changes that apt carries out in one transaction.
type batch struct {
	view
	out   []*port.Turn
	turns []*turn // the package-specific data of each planned change in b.out, in the same order
	tx    *txn.Transaction
	// dependents are automatic packages that golem installed, and that depend on a package that the batch removes. They
	// are removed too, as are the holders of an absent package's programs.
	dependents []string
	// avoided are packages that apt would pull in, but must not install because they are declared absent.
	avoided []string
	// returning lists packages to reinstall: golem once removed them because they conflict with a package that it is now
	// removing. If apt cannot do both in one transaction, the list is empty and b.alone is set.
	returning []*turn
	alone     bool
	// arriving maps each package that is reinstalled during the removal to its version.
	arriving map[string]string
	// pulled caches the dependencies of each package that was removed from the scroll; see batch.asked.
	pulled map[*turn]map[string]bool
	// stale lists generated files, like the initramfs, that must be rebuilt after the packages are removed.
	stale []string
}

// Batch returns how many changes at the start of the list can share one apt transaction. Installations and removals
// get separate transactions, except in the cleanup at the end of a run. There, restoring a package may require
// removing one that conflicts with it.
func (Reconciler) Batch(turns []*port.Turn) int {
	first := turns[0].Work.(*turn)
	installs, removes, open := false, false, false
	with, without := false, false // with or without recommended packages; apt has only one setting per call
	releases := map[string]bool{} // likewise
	for i, out := range turns {
		t := out.Work.(*turn)
		switch {
		case out.LastWave != turns[0].LastWave:
			return i
		case first.tx != nil: // already planned: keep the same grouping into transactions
			if t.tx != first.tx {
				return i
			}
		case i > 0 && (t.undownloaded != nil || first.undownloaded != nil): // earlier packages may install the certificate that the download needs
			return i
		case !t.cleanup && isolatesMigration(turns[:i], turns[i:]):
			return i
		case !t.cleanup:
			endsUninstalled := t.removes() || t.leftovers || t.staysAway()
			installs = installs || (t.installs() && !t.isOpen())
			removes = removes || endsUninstalled
			open = open || t.isOpen()
			with = with || t.takesRecommends()
			without = without || (t.installs() && slices.ContainsFunc(t.Set, skipsRecommends))
			mixesDirections, mixesRecommends := installs && removes, with && without
			mixesDeferred := open && (installs || removes)
			if t.installs() {
				releases[t.release()] = true
			}
			mixesOptions := mixesRecommends || len(releases) > 1
			if mixesDirections || mixesDeferred || mixesOptions {
				return i
			}
		}
	}
	return len(turns)
}

// PlanBatch plans the turns of several packages together, as one transaction of apt.
func (Reconciler) PlanBatch(ctx context.Context, w *port.World, turns []*port.Turn) error {
	v, err := look(ctx, w)
	if err != nil {
		return err
	}
	b := &batch{view: v, out: turns, tx: &txn.Transaction{}}
	for _, out := range turns {
		t := out.Work.(*turn)
		t.view = v // an earlier transaction may have changed dpkg's database
		b.turns = append(b.turns, t)
	}
	if err := b.planOrphans(); err != nil {
		return err
	}
	err = b.workOut()
	if err != nil && len(b.returning) > 0 {
		b.alone, b.tx = true, &txn.Transaction{} // leave the reinstallations to the final cleanup
		err = b.workOut()
	}
	if err != nil {
		return err
	}
	b.addLeftovers()
	if err := b.forecast(); err != nil {
		return err
	}
	b.warnOfMigrations()
	if err := b.recordRunningUnits(); err != nil {
		return err
	}
	if err := b.finish(); err != nil {
		return err
	}
	if out := turns[slices.Index(b.turns, b.leader())]; out.Step != nil && !out.LastWave {
		changeset.RegenerateLast(w, out, b.stale)
	}
	if err := b.warnOfUsers(); err != nil {
		return err
	}
	return b.listUnits()
}

// workOut simulates the planned changes with apt, and builds the transaction from the result. If some packages cannot be
// restored to their old versions yet, it postpones them and retries.
func (b *batch) workOut() error {
	if err := b.keepNeeded(); err != nil {
		return err
	}
	if !slices.ContainsFunc(b.turns, (*turn).needsApt) {
		return nil
	}
	if len(b.db.Unfinished()) > 0 && !b.recovering {
		return b.unfinishedError()
	}
	if slices.ContainsFunc(b.turns, (*turn).isOpen) {
		b.leaveOpen()
		return nil
	}
	err := b.simulateAll()
	if err == nil {
		err = b.check()
	}
	if err == nil {
		return nil
	}
	postponed, asked := b.postpone()
	if asked != nil {
		return asked
	}
	if !postponed {
		return err
	}
	b.tx = &txn.Transaction{}
	return b.workOut()
}

// unfinishedError returns the error for a host on which dpkg has left packages half installed.
func (v view) unfinishedError() error {
	var err error = &UnfinishedError{v.db.Unfinished()}
	if locked := aptget.Locked(v.w.Host); locked != nil { // another program is still installing them
		err = locked
	}
	if !v.w.Applying {
		return unavailable(err, nil)
	}
	return err
}

// turnOn returns the planned change for the named package, or nil.
func turnOn(turns []*turn, resource string) *turn {
	for _, t := range turns {
		if t.Resource == resource {
			return t
		}
	}
	return nil
}

// leader returns the first planned change that needs apt, or else the very first. The transaction's side effects and
// errors are reported under it.
func (b *batch) leader() *turn {
	if at := slices.IndexFunc(b.turns, (*turn).needsApt); at >= 0 {
		return b.turns[at]
	}
	return b.turns[0]
}

// finish attaches the transaction to each planned change, and prepares the journal entries. While planning, it also
// records the resulting package states, so that later changes are planned on top of them.
func (b *batch) finish() error {
	leader := b.leader()
	if err := b.findUndoDebs(); err != nil {
		return err
	}
	if err := b.planConffiles(leader); err != nil {
		return err
	}
	for _, t := range b.turns {
		b.tx.ChangesHeld = b.tx.ChangesHeld || (t.needsApt() && t.now.Hold)
	}
	for i, t := range b.turns {
		t.tx, t.leads, t.last = b.tx, t == leader, i == len(b.turns)-1
		t.build(b.out[i])
	}
	b.out[0].BatchPlan = b.tx
	for i, t := range b.turns {
		if b.out[i].Step != nil {
			t.updateOwnEntry(b.out[i])
			t.forgetHistory(b.out[i])
		}
	}
	if err := b.updateLedger(b.out[slices.Index(b.turns, leader)]); err != nil {
		return err
	}
	b.recordPurgeModes(b.out[slices.Index(b.turns, leader)])
	if b.w.Applying {
		return nil
	}
	if err := b.warnOfOld(b.out[slices.Index(b.turns, leader)]); err != nil {
		return err
	}
	for _, e := range b.tx.Effects {
		b.predict(e.Resource, e.To)
		b.touch(e, leader.key())
		b.open[e.Resource] = b.tx.Open
	}
	for _, t := range b.turns {
		if b.tx.Effect(t.Resource) == nil {
			b.predict(t.Resource, t.want)
		} else if t.returns() {
			b.restored[t.Resource] = true
		}
	}
	return nil
}

// planConffiles decides which conffiles to restore or delete after packages are removed or downgraded. It also collects
// the files that need a backup.
func (b *batch) planConffiles(leader *turn) error {
	leader.keeps = nil
	for i := range b.tx.Effects {
		e := &b.tx.Effects[i]
		p := b.db.Packages[e.Resource]
		if p == nil {
			continue
		}
		edited, err := editedFiles(b.w, p, e)
		if err != nil {
			return err
		}
		leader.keeps = append(leader.keeps, edited...)
		found, before := e.To, []replace.PathNode(nil)
		if dep := journaledOf(b.w, e.Resource); dep.isByProduct {
			found, before = dep.Found, dep.Before
		}
		if t := turnOn(b.turns, e.Resource); t != nil && t.record.found != nil {
			if len(t.Set) > 0 && t.want.Installed() {
				continue // the package stays declared, so dpkg manages its conffiles
			}
			found, before = *t.record.found, t.record.Before
		}
		if e.PurgesFound { // the glyph asks to delete the files from before golem
			before = nil
		}
		if err := planConffiles(b.w, p, e, found, before); err != nil {
			return err
		}
		keeps, err := changedConffiles(b.w, p, e)
		if err != nil {
			return err
		}
		leader.keeps = append(leader.keeps, keeps...)
	}
	return nil
}
