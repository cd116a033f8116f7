package upgrade

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/restart"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/packages/internal/apt"
	"golem/reconcilers/port"
	"golem/state"
)

// openWayBack reads the upgrade that is to go back, and refuses it if something stands in the way.
func (k *work) openWayBack(w *port.World) (*restorer, error) {
	if why := k.undone.Unwatched; why != "" {
		return nil, port.WithHint("golem could not watch it: "+why, "have apt install the old versions; golem show "+port.UpgradeLineage+"@REV lists them")
	}
	file := keptLog(w.Host, k.undone.Number)
	r, err := openRestorer(w, k.undone, file, true)
	if err != nil {
		return nil, err
	}
	if r == nil {
		return nil, port.WithHint("its originals are gone: "+file, "restore that file from a backup, or have apt install the old versions")
	}
	for _, check := range []func() error{r.checkVersions, r.checkScrolls, r.checkRelations} {
		if err := check(); err != nil {
			return nil, err
		}
	}
	if name := r.runningKernelPackage(); name != "" && !k.wish.Reboots {
		return nil, port.WithHint(fmt.Sprintf("the host runs the kernel of %s, whose files would go", name), "add --reboot")
	}
	return r, nil
}

// planWayBack works out the turn that takes an upgrade back.
func (k *work) planWayBack(ctx context.Context, w *port.World) error {
	all, err := InLedger(w.Ledger)
	if err != nil {
		return err
	}
	if len(all) == 0 || all[len(all)-1].Number != k.wish.Number {
		return port.WithHint("another run has upgraded the host, or rolled that back", "run golem again, and read the new plan")
	}
	k.undone = all[len(all)-1]
	if _, err := readWhole(ctx, w.Host); err != nil {
		return err
	}
	r, err := k.openWayBack(w)
	if err == nil {
		err = r.plan(ctx, false)
	}
	if err != nil {
		return err
	}
	k.record = Record{Number: k.undone.Number, Native: k.undone.Native, Back: true}
	k.note("This rolls back the upgrade of %s. Data stays as it is.", time.Unix(k.undone.At, 0).UTC().Format("2006-01-02 15:04 UTC"))
	for _, p := range r.Packages {
		k.tellBack(r, p)
	}
	if len(k.turn.Changes) == 0 {
		return port.WithHint("none of its packages can be rolled back", "each is a boot loader, or was removed since")
	}
	if k.turn.Upgrade.RebootLikely {
		k.turn.Reboot = "it is required for " + port.SomeNames(slices.Clone(k.turn.Upgrade.RebootFor))
	}
	first := &k.turn.Changes[0]
	for _, data := range k.undone.Converts {
		first.Irreversible = append(first.Irreversible, data+" may be converted, so that the old version cannot read it")
	}
	for _, left := range r.remains() {
		k.note("%s stays: %s.", left.Name, left.Why)
	}
	k.turn.BacksUp = r.undo.Backups()
	for _, p := range r.overwritten {
		k.turn.BacksUp = append(k.turn.BacksUp, port.KeptNote(string(p.Path), p.Before, "changed since the upgrade"))
	}
	for _, p := range r.undo.Paths {
		k.sizes.old, k.sizes.new, k.sizes.paths = k.sizes.old+p.Before.Size, k.sizes.new+p.After.Size, k.sizes.paths+1
	}
	return errors.Join(k.checkRoom(w.Host), k.tellServices(ctx, r))
}

// tellBack adds a package of the upgrade to the turn.
func (k *work) tellBack(r *restorer, p Package) {
	if isBootLoader(p.Name) {
		kept := port.KeptBack{Name: p.Name, Version: p.To, Available: p.From, Reason: "a boot loader is never rolled back"}
		k.turn.Upgrade.KeptBack = append(k.turn.Upgrade.KeptBack, kept)
	}
	if !r.back[p.Name] {
		return
	}
	back := Package{Name: p.Name, From: p.To, To: p.From}
	k.record.Packages, k.turn.Changes = append(k.record.Packages, back), append(k.turn.Changes, back.change())
	hasBooted := r.Boot != host.BootID()
	wasFlagged := slices.ContainsFunc(r.log.Changes, func(c watch.Change) bool { return c.Path == rebootFlag && c.Before.Type == host.Absent })
	isFirst := len(k.record.Packages) == 1
	if p.Name == r.runningKernelPackage() || (hasBooted && (takesEffectAtBoot(p.Name) || (wasFlagged && isFirst))) {
		k.expectReboot(p.Name)
	}
}

// tellServices lists the services that the way back stops, restarts and starts.
func (k *work) tellServices(ctx context.Context, r *restorer) error {
	stops, err := r.undo.Running(ctx, r.w)
	if err != nil {
		return err
	}
	starts, err := r.toStart(ctx, true)
	if err != nil {
		return err
	}
	services, err := restart.Find(ctx, r.w.Host, r.affected(false))
	k.turn.Units = k.unitEffects(slices.DeleteFunc(services, func(s restart.Service) bool { return slices.Contains(stops, s.Unit) }))
	key := k.turn.Changes[0].Key
	for _, unit := range stops {
		k.turn.Units = append(k.turn.Units, port.UnitEffect{Do: "stop", Unit: unit, Key: key, Reason: "it came with the upgrade"})
	}
	for _, unit := range starts {
		k.turn.Units = append(k.turn.Units, port.UnitEffect{Do: "start", Unit: unit, Key: key, Reason: "it ran before the upgrade"})
	}
	return err
}

// goBack takes an upgrade back, and logs what it replaces.
func (k *work) goBack(ctx context.Context, w *port.World, store port.Store, t *port.Turn) error {
	log := stepLog(w.Host, t.Step.ID)
	var starts []string
	r, err := underLock(ctx, w.Host, func() (*restorer, error) {
		r, err := k.openWayBack(w)
		if err == nil {
			err = r.plan(ctx, true)
		}
		if err == nil {
			starts, err = r.toStart(ctx, true)
		}
		if err != nil {
			return nil, err
		}
		for i := range r.undo.Paths { // recovery takes a file that is younger than the log for somebody else's
			if to := &r.undo.Paths[i].After; to.Type == host.File && to.Mtime == 0 {
				to.Mtime = watch.Now()
			}
		}
		paths := slices.Concat([]string{dpkg.StatusFile}, changeset.Names(r.undo.Paths))
		options := watch.Options{Unmerged: watchOptions(nil).Unmerged}
		return r, options.Record(w.Host, log, "", paths, func() error { return r.put(ctx, port.KeeperFor(store, t.Step)) })
	})
	if err != nil {
		return err
	}
	if err = r.regenerate(k.watchedApt(ctx, w, t)); err == nil {
		err = k.verify(ctx, w)
	}
	if err != nil {
		return err
	}
	services, failed, err := r.revive(ctx, starts)
	if err != nil {
		return err
	}
	k.reportServices(t, services, nil, failed)
	t.Remains = append(t.Remains, r.remains()...)
	setLedger(t, w, k.undone.Number, nil)
	return errors.Join(askForReboot(w.Host, k.turn.Upgrade.RebootFor), dropLog(w.Host, t.Step.ID, k.undone.Number))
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

// Undo implements port.Reconciler, for an upgrade and for a way back.
func (Reconciler) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	defer w.Forget()
	ctx = context.WithoutCancel(ctx)
	record, err := RecordOf(s)
	if err == nil {
		err = returnLogs(w.Host, s.ID)
	}
	switch {
	case err != nil:
		return err
	case record.Unwatched != "":
		s.Stays = "golem could not watch apt, so the packages that it upgraded stay"
		return plainApt(ctx, w).Dpkg("--force-confdef", "--force-confold", "--configure", "-a")
	case s.Status == state.Done && !hasLog(stepLog(w.Host, s.ID)):
		return errors.New("its originals are gone")
	}
	r, err := underLock(ctx, w.Host, func() (*restorer, error) {
		r, err := openRestorer(w, record, stepLog(w.Host, s.ID), false)
		if err != nil || r == nil {
			return nil, err
		}
		keep := port.KeeperFor(store, s)
		if err := errors.Join(r.prepareUndo(s), r.clearTemps(keep)); err != nil {
			return nil, err
		}
		if err := r.plan(ctx, true); err != nil {
			return nil, err
		}
		return r, r.put(ctx, keep)
	})
	if err != nil || r == nil {
		return err
	}
	if err := r.regenerate(plainApt(ctx, w)); err != nil {
		return err
	}
	w.Host.UnitFilesChanged = true // an undo that was killed may have restored them
	if err := systemd.RereadFiles(ctx, w); err != nil {
		return err
	}
	starts, err := r.toStart(ctx, false)
	if err != nil {
		return err
	}
	_, failed, err := r.revive(ctx, starts)
	s.Stays = r.whatStays(failed)
	if name := r.runningKernelPackage(); err == nil && name != "" {
		return askForReboot(w.Host, []string{name})
	}
	return err
}

// prepareUndo leaves the packages that an undo must not take, and finds the services that the step restarted.
func (r *restorer) prepareUndo(s *state.Step) (err error) {
	r.leaveIfSound(slices.DeleteFunc(r.names(), func(name string) bool { return !isBootLoader(name) || r.Back })...)
	if s.Status != state.Done { // a finished step is undone because the host failed after its reboot
		r.leaveIfSound(r.runningKernelPackage())
	}
	if r.Boot == host.BootID() {
		r.Restarted, err = restartedSince(r.w.Host, r.log.Began)
	}
	return err
}

// whatStays tells what an undo had to leave; "" for nothing.
func (r *restorer) whatStays(down map[string]error) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(r.stay)) {
		all = append(all, name+" stays in its new version, since the host boots with it")
	}
	for _, left := range r.remains() {
		all = append(all, left.Name+" stays: "+left.Why)
	}
	for _, unit := range slices.Sorted(maps.Keys(down)) {
		cause, _ := host.Diagnose(down[unit])
		all = append(all, cause)
	}
	return strings.Join(all, "; ")
}

// Warn says that unattended-upgrades may undo a way back; "" if it is not set to run.
func Warn(ctx context.Context, w *port.World, r Record) (string, error) {
	db, err := apt.ReadDpkg(ctx, w.Host)
	if err != nil || !db.State("unattended-upgrades").Installed() {
		return "", err
	}
	runs, err := plainApt(ctx, w).UpgradesUnattended()
	if err != nil || !runs {
		return "", err
	}
	held := slices.DeleteFunc(r.names(), func(name string) bool { return !db.State(name).Installed() })
	const most = 5
	if len(held) > most {
		held = []string{"PACKAGE…"}
	}
	return "unattended-upgrades is set to run, and installs these versions again if it takes their archive. To prevent that: apt-mark hold " +
		strings.Join(held, " "), nil
}
