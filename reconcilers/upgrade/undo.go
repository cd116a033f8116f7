package upgrade

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// Undo implements port.Reconciler, for both an upgrade and a rollback.
func (Reconciler) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	defer w.Forget()
	err := undo(context.WithoutCancel(ctx), w, store, s)
	if err == nil {
		err = finishKernelPurge(context.WithoutCancel(ctx), w, s)
	}
	if err == nil || phrases.HintOf(err) != "" {
		return err
	}
	return phrases.WrapWithHint(err, "dpkg may have work left; mend the cause, then run golem recover")
}

func undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	record, err := RecordOf(s)
	if err != nil || (len(record.Packages) == 0 && !record.Back) {
		return err
	}
	name, err := record.logToUndo(w.Logs(), s.ID)
	switch {
	case err != nil:
		return err
	case record.Unwatched != "":
		s.NotRestored = true
		s.Stays = "golem could not watch apt, so the packages that it upgraded stay"
		return plainApt(ctx, w).Dpkg("--force-confdef", "--force-confold", "--configure", "-a")
	}
	if err := keepExpired(w.Logs(), s); err != nil {
		return err
	}
	var overtaken error
	var again *redo
	r, err := underLock(ctx, w.Host, func() (*restorer, error) {
		log, err := watch.Recover(w.Host, w.Logs(), name)
		if err != nil {
			return nil, err
		}
		r, err := openRestorer(w, record, log, false)
		if err != nil || r == nil {
			return nil, err
		}
		if err := r.checkUnconverted(s); err != nil {
			return nil, err
		}
		keep := port.KeeperFor(store, s)
		if err := errors.Join(r.prepareUndo(s), r.clearTemps(keep)); err != nil {
			return nil, err
		}
		if overtaken = r.checkOvertaken(); overtaken != nil {
			return r, nil
		}
		if again, err = r.prepareRedo(ctx, s, keep); err != nil {
			return nil, err
		}
		if err := r.plan(ctx, true); err != nil {
			return nil, err
		}
		return r, again.record(func() error { return r.put(ctx, keep) })
	})
	switch {
	case err != nil:
		return err
	case r == nil && s.Status == state.Done:
		return lostLog(w.Logs(), name)
	case r == nil:
		return record.startStopped(ctx, w)
	case overtaken != nil:
		s.NotRestored = true
		s.Stays = "the packages stay as dpkg has them, since somebody has gone on from there: " + overtaken.Error()
		return nil
	}
	down, err := r.finishUndo(ctx)
	if err != nil {
		return err
	}
	redone, err := again.runIfNeeded(ctx, down)
	s.Stays = port.JoinReasons(redone, r.describeRemains(down))
	return err
}

// checkUnconverted refuses an automatic undo once dpkg has configured a server that may convert its data. The undo stays
// pending, so that the user can still keep or roll back the upgrade.
func (r *restorer) checkUnconverted(s *state.Step) error {
	if r.w.RollsBack || len(r.Converts) == 0 {
		return nil
	}
	for _, p := range r.Packages {
		is := r.db.State(p.Name)
		isSetUp := is.Version == p.To && (is.Installed() || strings.HasPrefix(is.Status, "triggers-"))
		if isSetUp && r.riskOf(r.w, r.db, p) != nil {
			return phrases.WithHint(r.WhyItStays().Error(), "to keep the new versions, run dpkg --configure -a, then golem state forget "+s.Resource+
				"; or run golem rollback --upgrade, and restore that data from your own backup")
		}
	}
	return nil
}

// finishUndo regenerates files and restarts services after the restore. It returns the error of each service that is down.
func (r *restorer) finishUndo(ctx context.Context) (down map[string]error, err error) {
	w := r.w
	if err := r.regenerate(plainApt(ctx, w)); err != nil {
		return nil, err
	}
	if err := r.installGRUB(plainApt(ctx, w)); err != nil {
		return nil, err
	}
	w.Host.UnitFilesChanged = true // a killed undo may already have restored unit files
	if err := systemd.RereadFiles(ctx, w); err != nil {
		return nil, err
	}
	starts, err := r.toStart(ctx)
	if err != nil {
		return nil, err
	}
	services, failed, err := r.restartServices(ctx, starts)
	if err != nil {
		return nil, err
	}
	for _, s := range services {
		if s.Spared == "" && !s.IsManager() {
			starts = append(starts, s.Unit)
		} else if s.Spared != "" && s.File != "" && slices.Contains(r.Restarted, s.Unit) {
			failed[s.Unit] = errors.New(s.Unit + " still runs the version that was rolled back: " + s.Spared)
		}
	}
	if err := watchStarted(ctx, w, starts, failed); err != nil {
		return nil, err
	}
	if name := r.runningKernelPackage(); name != "" {
		err = askForReboot(w.Host, []string{name})
	}
	return failed, err
}

// watchStarted waits briefly, and then adds an error to the given map for each unit that has failed or keeps restarting.
func watchStarted(ctx context.Context, w *port.World, ids []string, failed map[string]error) error {
	down, err := migration.Failing(ctx, w, ids)
	for _, id := range down {
		if failed[id] == nil {
			failed[id] = systemd.Explain(ctx, w, "restart", id, errors.New("it does not run in its old version either, which may refuse migrated data"))
		}
	}
	return err
}

// prepareUndo excludes from the undo the packages that the host needs to boot, and finds the services that the step restarted.
func (r *restorer) prepareUndo(s *state.Step) (err error) {
	if !r.Back {
		r.leaveIfSound(r.stayingLoaders(r.w.Host)...)
	}
	if s.Status != state.Done { // keep the running kernel, unless the upgrade finished and the host failed after its reboot
		r.leaveIfSound(r.runningKernelPackage())
	}
	if !r.hasBooted {
		r.Restarted, err = restartedSince(r.w.Host, r.log.Began)
	}
	return err
}

// describeRemains describes the changes that the undo left in place and the services that are down. It returns "" if
// there are none.
func (r *restorer) describeRemains(down map[string]error) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(r.stay)) {
		all = append(all, name+" stays in its new version, since the host boots with it")
	}
	for _, left := range slices.Concat(r.loaderRemains(), r.remains()) {
		all = append(all, left.Name+" stays: "+left.Why)
	}
	for _, unit := range slices.Sorted(maps.Keys(down)) {
		cause, _ := host.Diagnose(down[unit])
		all = append(all, cause)
	}
	return strings.Join(all, "; ")
}
