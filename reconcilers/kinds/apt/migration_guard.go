package apt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// An update is a finished transaction that has given a declared package a newer version, and that golem is about to undo.
type update struct {
	view
	steps   []*state.Step
	effects []txn.Effect
	// running has the services of the upgraded packages that ran before the transaction, and run in the new version, too.
	running []string
}

// GuardUndo keeps an undo without a plan from putting an old version on migrated data. It returns the steps that must stay
// applied, each with the reason. Call redo after all other steps are undone: it installs a new version again if the
// service of the old one does not run, and returns those steps likewise.
func GuardUndo(ctx context.Context, w *port.World, steps []*state.Step) (staying map[*state.Step]error, redo func() map[*state.Step]error) {
	staying = map[*state.Step]error{}
	var watched []*update
	for _, u := range updatesAmong(ctx, w, steps) {
		if at := slices.IndexFunc(u.effects, func(e txn.Effect) bool { return e.Own && migratesData(e) }); at >= 0 {
			e := u.effects[at]
			maps.Copy(staying, u.keep(e, u.configurationAmong(e, steps), "its data may be migrated by now"))
		} else if len(u.running) > 0 {
			watched = append(watched, u)
		}
	}
	return staying, func() map[*state.Step]error {
		redone := map[*state.Step]error{}
		for _, u := range watched {
			maps.Copy(redone, u.redoIfNeeded())
		}
		return redone
	}
}

// updatesAmong leaves out a transaction that it cannot examine, since the undo of that one reports the cause.
func updatesAmong(ctx context.Context, w *port.World, steps []*state.Step) (all []*update) {
	mayMigrate := func(e txn.Effect) bool {
		isOwnUpgrade := e.Own && e.Upgrades()
		isAtRisk := e.Migrates || len(e.Services) > 0
		return isOwnUpgrade && isAtRisk && !port.MovesData(w.Host, KeyOf(e.Resource))
	}
	for i, last := range steps {
		if last.Sort != port.PackageSort || !w.Host.Booted {
			continue
		}
		inv, _, err := decode(last)
		u := &update{effects: inv.Whole}
		if err != nil || !slices.ContainsFunc(u.effects, mayMigrate) {
			continue
		}
		w.Forget()
		if u.view, err = look(ctx, w); err != nil || !u.isFinished() {
			continue
		}
		u.steps = []*state.Step{last}
		for _, s := range slices.Backward(steps[:i]) {
			if earlier, _, err := decode(s); s.Sort != port.PackageSort || err != nil || len(earlier.Whole) > 0 {
				break
			}
			u.steps = append(u.steps, s)
		}
		for _, e := range u.effects {
			if mayMigrate(e) {
				running, _ := migration.Running(ctx, w, e.Services) // without an answer, no service counts as running
				u.running = append(u.running, running...)
			}
		}
		all = append(all, u)
	}
	return all
}

// isFinished reports whether dpkg has set up all new versions. Otherwise only the undo puts dpkg in order.
func (u *update) isFinished() bool {
	return len(u.db.Unfinished()) == 0 && !dpkg.HasUpdates(u.w.Host) &&
		!slices.ContainsFunc(u.effects, func(e txn.Effect) bool { return u.db.State(e.Resource).InstalledVersion() != e.To.InstalledVersion() })
}

// keep returns the reason for each step that stays with the new version of e's package.
func (u *update) keep(e txn.Effect, others []*state.Step, why string) map[*state.Step]error {
	reasons := map[*state.Step]error{}
	for _, s := range slices.Concat(u.steps, others) {
		reasons[s] = fmt.Errorf("it stays with the new version of %s", e.Resource)
		if s.Sort != port.PackageSort || s.Resource != e.Resource {
			continue
		}
		reasons[s] = fmt.Errorf("%s stays at %s, because %s", e.Resource, e.To.Version, why)
		risk := u.anyRiskOf(e)
		if !risk.HasCheckpoint { // the engine knows the command that restores a checkpoint
			reasons[s] = phrases.WrapWithHint(reasons[s], "mend the host as it is, or "+risk.WayBack(u.w, "golem rollback"))
		}
	}
	return reasons
}

// configurationAmong returns the steps that changed the package's own files in /etc, if its services run with those.
func (u *update) configurationAmong(e txn.Effect, steps []*state.Step) []*state.Step {
	if len(u.running) == 0 {
		return nil
	}
	shipment, err := u.db.ReadShipment(u.w.Host, nil)
	if err != nil {
		return nil
	}
	isOwn := func(at string) bool {
		return host.Beneath(at, "/etc") && slices.Equal(shipment.Shippers[at], []string{e.Resource})
	}
	return slices.DeleteFunc(slices.Clone(steps), func(s *state.Step) bool {
		isConfiguration := s.Sort == port.PathSort && (isOwn(s.Resource) || slices.ContainsFunc(host.Ancestors(s.Resource), isOwn))
		return !isConfiguration
	})
}

// redoIfNeeded installs the new versions again if a service that ran with them does not run after the undo.
func (u *update) redoIfNeeded() map[*state.Step]error {
	down, err := migration.Failing(u.ctx, u.w, u.running)
	if err == nil && len(down) > 0 { // the service may have started before the undo had restored its files
		if _, err = migration.Restart(u.ctx, u.w, down); err == nil {
			down, err = migration.Failing(u.ctx, u.w, down)
		}
	}
	if err != nil || len(down) == 0 {
		return nil // the comparison after the run reports a service that is down
	}
	e := u.effects[slices.IndexFunc(u.effects, func(e txn.Effect) bool { return slices.Contains(e.Services, down[0]) })]
	why := fmt.Sprintf("%s does not run in %s any more, so its data may be migrated", phrases.AndList(down), e.From.Version)
	if err := u.installAgain(down); err != nil {
		s := u.steps[0]
		s.NotRestored, s.Stays = true, port.JoinReasons(s.Stays, why, "golem cannot install the new version again: "+err.Error())
		return nil
	}
	return u.keep(e, nil, why)
}

// installAgain repeats the transaction, and restarts some services. The scripts run as for a reinstallation.
func (u *update) installAgain(services []string) (err error) {
	defer u.w.Host.Doing("installing the new version again, because the old one does not run")()
	defer u.w.Forget()
	u.w.Forget()
	if u.view, err = look(u.ctx, u.w); err != nil {
		return err
	}
	tx, want, versions := &txn.Transaction{}, map[string]dpkg.State{}, map[string]string{}
	for _, e := range u.effects {
		if e.From, want[e.Resource] = u.db.State(e.Resource), e.To; e.From.InstalledVersion() == e.To.InstalledVersion() {
			continue
		}
		if e.Upgrades() {
			versions[e.Resource] = e.To.Version
		}
		tx.Effects, tx.ChangesHeld = append(tx.Effects, e), tx.ChangesHeld || e.From.Hold
	}
	tx.Flags = aptget.MigratedFlags(versions)
	if err := u.transact(tx); err != nil {
		return err
	}
	_, markErr := u.mark(want)
	_, err = migration.Restart(u.ctx, u.w, services)
	return errors.Join(markErr, err)
}

// guardUndo is Undoing.Guard.
func guardUndo(ctx context.Context, w *port.World, _ port.Store, steps []*state.Step) port.UndoGuard {
	staying, redo := GuardUndo(ctx, w, steps)
	return port.UndoGuard{Staying: staying, Finish: func(map[*state.Step]error) map[*state.Step]error {
		all := map[*state.Step]error{}
		maps.Copy(all, staying)
		maps.Copy(all, redo())
		return all
	}}
}
