package upgrade

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/port"
	"golem/state"
)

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
	if err != nil {
		return err
	}
	if r == nil {
		return record.startStopped(ctx, w)
	}
	if err := r.regenerate(plainApt(ctx, w)); err != nil {
		return err
	}
	w.Host.UnitFilesChanged = true // an undo that was killed may have restored them
	if err := systemd.RereadFiles(ctx, w); err != nil {
		return err
	}
	starts, err := r.toStart(ctx)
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
