package upgrade

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/restart"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// openRollback loads the log of the upgrade to roll back. It returns an error if the rollback is unsafe or impossible.
func (k *work) openRollback(w *port.World) (*restorer, error) {
	if why := k.undone.Unwatched; why != "" {
		return nil, phrases.WithHint("golem could not watch it: "+why, "have apt install the old versions; golem show "+port.UpgradeLineage+"@REV lists them")
	}
	name := state.UpgradeLog(k.undone.Number)
	log, err := watch.Read(w.Logs(), name)
	if err != nil {
		return nil, err
	}
	r, err := openRestorer(w, k.undone, log, true)
	if err != nil {
		return nil, err
	}
	if r == nil {
		return nil, lostLog(w.Logs(), name)
	}
	r.Settings = k.wish.Settings
	for _, check := range []func() error{r.checkVersions, r.checkScrolls, r.checkRelations, r.checkFiles, r.keepUsed} {
		if err := check(); err != nil {
			return nil, err
		}
	}
	if name := r.runningKernelPackage(); name != "" && !k.wish.Reboots {
		return nil, phrases.WithHint(fmt.Sprintf("the host runs the kernel of %s, whose files would go", name), "add --reboot")
	}
	return r, nil
}

// findRollback opens the newest upgrade that still has a package to roll back.
func (k *work) findRollback(ctx context.Context, w *port.World) (*restorer, error) {
	all, err := InLedger(w.Ledger)
	if err != nil {
		return nil, err
	}
	overtaken := phrases.WithHint("another run has upgraded the host, or rolled that back", "run golem again, and read the new plan")
	if !slices.ContainsFunc(all, func(r Record) bool { return r.Number == k.wish.Number }) {
		return nil, overtaken
	}
	_, unconfigured, err := readPackages(ctx, w.Host)
	if err != nil {
		return nil, err
	}
	const nothing = "none of its packages can be rolled back"
	for i, upgrade := range slices.Backward(all) {
		k.undone = upgrade
		for _, name := range slices.Sorted(maps.Keys(unconfigured)) {
			if upgrade.Unconfigured[name] != unconfigured[name] {
				return nil, phrases.WrapWithHint(halfDoneError([]string{name}), finishDpkgHint)
			}
		}
		switch r, err := k.openRollback(w); {
		case err != nil:
			return nil, err
		case len(r.back) > 0 && upgrade.Number > k.wish.Number:
			return nil, overtaken
		case len(r.back) > 0:
			return r, nil
		case k.wish.OnlyNewest && i > 0:
			return nil, phrases.WithHint(nothing, "on the host itself, golem rollback --upgrade passes over it, and rolls back the one before")
		}
		k.addMessage("The newer upgrade of %s stays: %s.", port.SomeNames(upgrade.Names()), nothing)
	}
	return nil, phrases.WithHint(nothing, "each is a boot loader that has to stay, or was changed since")
}

// planRollback plans the rollback of an upgrade: its packages, backups, service restarts and reboot.
func (k *work) planRollback(ctx context.Context, w *port.World) error {
	r, err := k.findRollback(ctx, w)
	if err == nil {
		err = r.plan(ctx, false)
	}
	if err != nil {
		return err
	}
	k.record = Record{Number: k.undone.Number, Native: k.undone.Native, Back: true, Settings: k.wish.Settings, GRUB: k.undone.GRUB}
	k.record.Unconfigured = k.undone.Unconfigured
	data := "Data stays as it is."
	if len(w.Host.Run.MovedData) > 0 {
		data = "Data outside the checkpoints stays as it is."
	}
	k.addMessage("This rolls back the upgrade of %s. %s", time.Unix(k.undone.At, 0).UTC().Format("2006-01-02 15:04 UTC"), data)
	if len(k.undone.Unconfigured) > 0 {
		k.addMessage("Before that upgrade, dpkg had not set up %s. That state comes back.", phrases.AndList(slices.Sorted(maps.Keys(k.undone.Unconfigured))))
	}
	k.describeMovedOn(r)
	for _, p := range r.Packages {
		k.describeRolledBack(r, p)
	}
	k.describeGRUB(r)
	if name := r.runningKernelPackage(); name != "" {
		k.expectReboot(name)
	}
	if !k.turn.Upgrade.RebootLikely && r.rebootedFor() {
		for _, name := range k.record.Names() {
			k.expectReboot(name)
		}
	}
	if k.turn.Upgrade.RebootLikely {
		k.turn.Reboot = "it is required for " + port.SomeNames(slices.Clone(k.turn.Upgrade.RebootFor))
	}
	if k.record.WayBack != "" {
		k.addMessage("If the old versions fail on the converted data, golem ends on the new ones.")
	}
	for _, left := range r.remains() {
		k.addMessage("%s stays: %s.", left.Name, left.Why)
	}
	for _, note := range r.messages() {
		k.addMessage("%s.", note)
	}
	k.turn.BacksUp = slices.Concat(r.undo.Backups(), r.undo.StaleBackups())
	k.planDataBackups(w, r.db, &k.undone)
	for _, b := range r.backups {
		k.turn.BacksUp = append(k.turn.BacksUp, port.KeptNote(string(b.Path.Path), b.Before, b.why))
	}
	for _, p := range r.undo.Paths {
		k.sizes.old, k.sizes.new, k.sizes.paths = k.sizes.old+p.Before.Size, k.sizes.new+p.After.Size, k.sizes.paths+1
	}
	return errors.Join(k.checkRoom(w.Host), k.describeServices(ctx, r))
}

// describeRolledBack adds one of the upgrade's packages to the rollback's plan and record.
func (k *work) describeRolledBack(r *restorer, p Package) {
	if why := r.whyLoaderStays(r.w.Host, p.Name); why != "" && r.db.State(p.Name).InstalledVersion() == p.To {
		kept := port.KeptBack{Name: p.Name, Version: p.To, Available: p.From, Reason: why}
		k.turn.Upgrade.KeptBack = append(k.turn.Upgrade.KeptBack, kept)
	}
	if !r.back[p.Name] {
		return
	}
	back := Package{Name: p.Name, From: p.To, To: p.From}
	change := back.change()
	if risk := r.riskOf(r.w, r.db, p); risk != nil && !port.MovesData(r.w.Host, change.Key) {
		change.Irreversible = []string{risk.BeforeDowngrade()}
		wayBack := risk.WayBack(r.w, "golem rollback --upgrade")
		if slices.Contains(r.Checkpoints, p.Name) {
			wayBack = "run golem rollback --upgrade --data"
			change.Irreversible[0] += "; add --data to restore its checkpoint"
		}
		if k.record.WayBack != wayBack {
			k.record.WayBack = port.JoinReasons(k.record.WayBack, wayBack)
		}
	}
	k.record.Packages, k.turn.Changes = append(k.record.Packages, back), append(k.turn.Changes, change)
	if r.hasBooted && takesEffectAtBoot(p.Name) {
		k.expectReboot(p.Name)
	}
}

// rebootedFor reports whether the upgrade requested a reboot, and the host has rebooted since. The rollback then needs a
// reboot too.
func (r *restorer) rebootedFor() bool {
	asks := func(c watch.Change) bool { return c.Path == rebootFlag && c.Before.Type == host.Absent }
	return r.hasBooted && slices.ContainsFunc(r.log.Changes, asks)
}

// describeServices adds to the plan the services that the rollback stops, starts, restarts or reloads.
func (k *work) describeServices(ctx context.Context, r *restorer) error {
	stops, err := r.undo.Running(ctx, r.w)
	if err != nil {
		return err
	}
	r.stopped = stops
	starts, err := r.toStart(ctx)
	if err != nil {
		return err
	}
	services, err := restart.Find(ctx, r.w.Host, r.affected(false))
	if err != nil {
		return err
	}
	reconfigured, err := r.reconfigured(ctx, services, starts)
	k.planRestarts(slices.DeleteFunc(services, func(s restart.Service) bool { return slices.Contains(stops, s.Unit) }))
	k.planReloads(reconfigured)
	key := k.turn.Changes[0].Key
	for _, unit := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(stops, starts)))) {
		e := port.UnitEffect{Do: "restart", Unit: unit, Key: key, Reason: "its unit file came with the upgrade"}
		if !slices.Contains(stops, unit) {
			e.Do, e.Reason = "start", "it ran before the upgrade"
		} else if !slices.Contains(starts, unit) {
			e.Do, e.Reason = "stop", "it came with the upgrade"
		}
		k.turn.Units = append(k.turn.Units, e)
	}
	return err
}

// rollBack rolls back an upgrade. It logs the files that it replaces, so that the rollback can be undone.
func (k *work) rollBack(ctx context.Context, w *port.World, store port.Store, t *port.Turn) error {
	log, err := w.Logs().Begin(k.record.logName(t.Step.ID))
	if err != nil {
		return err
	}
	for _, p := range k.record.Packages {
		if p.op() == state.Replace && k.record.WayBack != "" {
			migration.Store(t, w, p.Name, migration.Observe(ctx, w, p.Name, p.From))
		}
	}
	var starts []string
	r, err := underLock(ctx, w.Host, func() (*restorer, error) {
		r, err := k.openRollback(w)
		if err == nil {
			err = r.plan(ctx, true)
		}
		if err == nil {
			starts, err = r.toStart(ctx)
		}
		if err != nil {
			return nil, err
		}
		return r, r.record(log, func() error { return r.put(ctx, port.KeeperFor(store, t.Step)) })
	})
	if err != nil {
		return err
	}
	if err = r.regenerate(k.watchedApt(ctx, w, t)); err == nil {
		err = r.installGRUB(k.watchedApt(ctx, w, t))
	}
	if err == nil {
		err = k.verify(ctx, w)
	}
	if err != nil {
		return err
	}
	services, failed, err := r.restartServices(ctx, starts)
	if err != nil {
		return err
	}
	k.reportServices(t, services, starts, failed)
	t.Remains = append(t.Remains, r.remains()...)
	if err := storeHeldBack(w, store, t, r.heldBack); err != nil {
		return err
	}
	setLedger(t, w, k.undone.Number, nil)
	return askForReboot(w.Host, k.turn.Upgrade.RebootFor)
}

// record calls put, which executes the planned undo, and saves the files that it replaces in a log.
func (r *restorer) record(log string, put func() error) error {
	for i := range r.undo.Paths { // set mtimes now: recovery treats a file newer than the log as changed by somebody else
		if to := &r.undo.Paths[i].After; to.Type == host.File && to.Mtime == 0 {
			to.Mtime = watch.Now()
		}
	}
	paths := slices.Concat([]string{dpkg.StatusFile}, changeset.Names(r.undo.Paths))
	return watch.Options{Unmerged: watchOptions(nil).Unmerged}.Record(r.w.Host, log, "", paths, put)
}

// underLock calls do while no apt or dpkg can run.
func underLock(ctx context.Context, h *host.Host, do func() (*restorer, error)) (*restorer, error) {
	unlock, err := dpkg.Lock(ctx, h)
	if err != nil {
		return nil, err
	}
	defer unlock()
	defer h.Doing("restoring the files of the packages")()
	return do()
}

// Warn returns a warning that unattended-upgrades may reinstall the rolled-back versions, or "" if it is not enabled.
func Warn(ctx context.Context, w *port.World, r Record) (string, error) {
	db, err := aptget.ReadDpkg(ctx, w.Host)
	if err != nil || !db.State("unattended-upgrades").Installed() {
		return "", err
	}
	runs, err := plainApt(ctx, w).UpgradesUnattended()
	if err != nil || !runs {
		return "", err
	}
	held := slices.DeleteFunc(r.Names(), func(name string) bool { return !db.State(name).Installed() })
	const most = 5
	if len(held) > most {
		held = []string{"PACKAGE…"}
	}
	return "unattended-upgrades is set to run, and installs these versions again if it takes their archive. To prevent that: apt-mark hold " +
		strings.Join(held, " "), nil
}
