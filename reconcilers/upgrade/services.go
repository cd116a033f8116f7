package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/restart"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
)

const restartedByPackage = "restarted by its package"

// runningUnits lists the units that a package's script may stop.
func runningUnits(ctx context.Context, w *port.World) ([]string, error) {
	return changeset.RunningUnits(ctx, w, []string{"*.service", "*.socket", "*.timer", "*.path"})
}

// restartedSince lists the running services that started after the given time.
func restartedSince(h *host.Host, since int64) ([]string, error) {
	started, err := restart.Started(h)
	maps.DeleteFunc(started, func(_ string, at int64) bool { return at < since })
	return slices.Sorted(maps.Keys(started)), err
}

// sortServices splits services into those that golem restarts and those that it leaves running.
func (k *work) sortServices(services []restart.Service) (restarts []port.UnitEffect, spared []port.Remain) {
	for _, s := range services {
		e := port.UnitEffect{Do: "restart", Unit: s.Unit, Key: k.turn.Changes[0].Key, Reason: "it uses " + host.Quoted(s.File)}
		if s.IsModule {
			e.Reason = "it may have loaded " + host.Quoted(s.File)
		}
		if s.File == "" {
			e.Reason = "it started with the version that goes"
		}
		if s.IsManager() && s.Spared == "" {
			e.Unit, e.Reason = "systemd", e.Reason+", and executes itself anew"
		}
		if len(s.Along) > 0 && s.Spared == "" {
			e.Reason += "; systemd also restarts " + phrases.AndList(s.Along)
		}
		if s.Spared != "" {
			spared = append(spared, port.Remain{Name: s.Unit, Why: e.Reason + ", but " + s.Spared})
		} else {
			restarts = append(restarts, e)
		}
	}
	return restarts, spared
}

// planRestarts lists in the plan which of the affected services are restarted, and which are not.
func (k *work) planRestarts(services []restart.Service) {
	restarts, spared := k.sortServices(services)
	k.turn.Units = restarts
	for _, s := range spared {
		if name := k.packageOf(s.Name); name != "" {
			s.Why += "; the script of its package " + name + " may restart it all the same"
		}
		k.turn.Upgrade.NotRestarted = append(k.turn.Upgrade.NotRestarted, port.NotRestarted{Unit: s.Name, Reason: s.Why})
	}
}

// reportServices replaces the planned unit actions in the report with the actual ones. restarted lists further units
// that a package's script or the rollback started.
func (k *work) reportServices(t *port.Turn, services []restart.Service, restarted []string, failed map[string]error) {
	done, spared := k.sortServices(slices.DeleteFunc(slices.Clone(services), func(s restart.Service) bool { return failed[s.Unit] != nil }))
	for _, s := range services {
		if s.Spared == "" && !s.IsManager() {
			k.turn.Upgrade.Restarted = append(k.turn.Upgrade.Restarted, s.Unit)
		}
	}
	for _, s := range spared {
		t.Remains = append(t.Remains, port.Remain{Name: s.Name, Why: "not restarted: " + s.Why + "; restart it yourself, or reboot"})
	}
	for _, planned := range k.turn.Units {
		isReported := slices.ContainsFunc(done, func(e port.UnitEffect) bool { return e.Unit == planned.Unit })
		isStarted := k.wish.Back && slices.Contains(restarted, planned.Unit) && failed[planned.Unit] == nil
		isReloaded := planned.Do == "reload" && failed[planned.Unit] == nil
		if planned.Do == "stop" || isStarted || isReloaded {
			done = append(done, planned)
		} else if !isReported && !k.wish.Back && slices.Contains(restarted, planned.Unit) {
			planned.Do, planned.Done = "restart", restartedByPackage
			done = append(done, planned)
		}
	}
	t.Planned.Units = done
	for _, unit := range slices.Sorted(maps.Keys(failed)) {
		cause, _ := host.Diagnose(failed[unit])
		t.Remains = append(t.Remains, port.Remain{Name: unit, Why: cause})
	}
}

// affected returns the query for the services to restart: those that use a restored file, belong to a rolled-back
// package, or were restarted by the step.
func (r *restorer) affected(areReplaced bool) restart.Query {
	q := restart.Query{AreReplaced: areReplaced, Units: slices.Clone(r.Restarted), Settings: r.Settings}
	for _, p := range r.undo.Paths {
		if p.Before.Type == host.File && !p.Before.SameContent(p.After) {
			q.Files = append(q.Files, string(p.Path))
		}
	}
	for _, file := range changeset.UnitFiles(slices.Collect(maps.Keys(r.shipped))) {
		q.Units = append(q.Units, strings.Replace(path.Base(file), "@.", "@*.", 1))
	}
	return q
}

// stopUnits stops the units whose unit files are removed, and reports whether there were any. If a socket reactivates
// one, restartServices stops it again.
func (r *restorer) stopUnits(ctx context.Context) (_ bool, err error) {
	if r.stopped, err = r.undo.Running(ctx, r.w); err != nil || len(r.stopped) == 0 {
		return false, err
	}
	if err := systemd.Change(ctx, r.w, append([]string{"stop", "--"}, r.stopped...)...); err != nil {
		return false, fmt.Errorf("stop %s: %w", phrases.AndList(r.stopped), err)
	}
	return true, nil
}

// downSince returns the units that ran before the upgrade or rollback, and are unexpectedly down. After a reboot, units that are
// not enabled are expected to be down.
func (r *Record) downSince(ctx context.Context, w *port.World) ([]*systemd.Unit, error) {
	if !w.Host.Systemd() {
		return nil, nil
	}
	units, err := systemd.Show(ctx, w.Host, r.Ran)
	return slices.DeleteFunc(units, func(u *systemd.Unit) bool {
		isJob := u.Type == "oneshot" && !u.RemainAfterExit
		startsByItself := r.Boot == w.Host.BootID() || u.File == "enabled"
		wouldRun := startsByItself || r.hasLostDaemon(u) || !u.Known()
		isStarting := u.Changing() && !u.Loops()
		isUp := (u.Running() && !r.hasLostDaemon(u)) || isStarting
		mustNotStart := isJob || u.RefuseStart || u.Load == "masked"
		return isUp || mustNotStart || !wouldRun
	}), err
}

// hasLostDaemon reports whether the daemon of an init script has died since the step began. systemd still calls such a unit active.
func (r *Record) hasLostDaemon(u *systemd.Unit) bool {
	return u.Type == "forking" && u.Sub == "exited" && slices.Contains(r.Daemons, u.Name)
}

// toStart lists the units that ran before the upgrade and have to be started again. After a finished upgrade, a user may
// have stopped a unit on purpose, so only units that failed or lost their unit file count. It also lists the units that
// the rollback stops because it deletes their unit file: the old version may run them from an init script.
func (r *restorer) toStart(ctx context.Context) ([]string, error) {
	down, err := r.downSince(ctx, r.w)
	ids := slices.DeleteFunc(slices.Clone(r.stopped), func(id string) bool { return !slices.Contains(r.Ran, id) })
	for _, u := range down {
		isReturning := slices.ContainsFunc(r.undo.Paths, func(p changeset.Path) bool {
			return p.Before.Type == host.Absent && path.Base(string(p.Path)) == u.Name
		})
		isBroken := u.Active == "failed" || u.Loops() || r.hasLostDaemon(u)
		wasInterrupted := !r.isWhole && u.Known()
		needsStart := isReturning || isBroken || wasInterrupted
		if needsStart && !slices.Contains(ids, u.Name) {
			ids = append(ids, u.Name)
		}
	}
	return ids, err
}

// restartServices restarts the services that use restored files, and starts the given units. It returns the affected
// services, and the error of each unit that failed.
func (r *restorer) restartServices(ctx context.Context, starts []string) (services []restart.Service, failed map[string]error, err error) {
	w := r.w
	if err := systemd.RereadFiles(ctx, w); err != nil {
		return nil, nil, err
	}
	gone := slices.DeleteFunc(slices.Clone(r.stopped), func(id string) bool { return slices.Contains(starts, id) })
	again, err := changeset.RunningUnits(ctx, w, gone)
	if err == nil {
		err = errors.Join(systemd.Stop(ctx, w, again...), changeset.ForgetFailures(ctx, w, gone))
	}
	if err == nil {
		services, err = restart.Find(ctx, w.Host, r.affected(true))
	}
	if err != nil {
		return nil, nil, err
	}
	services = slices.DeleteFunc(services, func(s restart.Service) bool { return slices.Contains(starts, s.Unit) })
	failed = map[string]error{}
	notRestarted, err := restart.All(ctx, w, services)
	maps.Copy(failed, notRestarted)
	if err != nil {
		return nil, nil, err
	}
	notStarted, err := migration.Restart(ctx, w, starts)
	maps.Copy(failed, notStarted)
	if err != nil {
		return nil, nil, err
	}
	reconfigured, err := r.reconfigured(ctx, services, starts)
	r.reload(ctx, reconfigured, failed)
	return services, failed, err
}

// startStopped starts the units again that an upgrade or rollback had stopped, if it ended before changing any file.
func (r *Record) startStopped(ctx context.Context, w *port.World) error {
	down, err := r.downSince(ctx, w)
	if err != nil {
		return err
	}
	var ids []string
	for _, u := range down {
		if u.Known() {
			ids = append(ids, u.Name)
		}
	}
	failed, err := migration.Restart(ctx, w, ids)
	return errors.Join(append(slices.Collect(maps.Values(failed)), err)...)
}

// startLeftStopped starts the services that a package's script has stopped and not started again, and returns them.
// For each service that stays down, it adds an error to the given map.
func (k *work) startLeftStopped(ctx context.Context, w *port.World, failed map[string]error) (ids []string, err error) {
	down, err := k.record.downSince(ctx, w)
	if err != nil {
		return nil, err
	}
	for _, u := range down {
		isPlanned := slices.ContainsFunc(k.turn.Units, func(e port.UnitEffect) bool { return e.Unit == u.Name && e.Do == "restart" })
		isSpared := slices.ContainsFunc(k.turn.Upgrade.NotRestarted, func(s port.NotRestarted) bool { return s.Unit == u.Name })
		isUpgraded := slices.ContainsFunc(k.record.Packages, func(p Package) bool { return p.To != "" && slices.Contains(k.units[p.Name], u.Name) })
		isStopped := u.Active == "inactive" && u.Known() && u.File != "disabled"
		isEnabledUpgrade := isUpgraded && !isSpared && u.File == "enabled"
		shouldRun := isPlanned || isEnabledUpgrade
		if isStopped && shouldRun {
			ids = append(ids, u.Name)
		}
	}
	notStarted, err := restart.Together(ctx, w, "start", ids)
	maps.Copy(failed, notStarted)
	return ids, err
}

// askForReboot creates /run/reboot-required and adds packages to its list, as Debian's packages do.
func askForReboot(h *host.Host, packages []string) error {
	if len(packages) == 0 {
		return nil
	}
	for file, text := range map[string]string{rebootFlag: "", rebootFlag + ".pkgs": strings.Join(packages, "\n") + "\n"} {
		f, err := os.OpenFile(path.Join(h.Root, file), os.O_WRONLY|os.O_APPEND|os.O_CREATE, host.DefaultFileMode)
		if err == nil {
			_, err = f.WriteString(text)
			err = cmp.Or(err, f.Close())
		}
		if err != nil {
			return host.Wrap(err, "write", file)
		}
	}
	return nil
}

// unitsOf returns the services that each given package ships, except templates.
func unitsOf(h *host.Host, db *dpkg.Database, packages []string) (map[string][]string, error) {
	shipment, err := db.ReadShipment(h, packages)
	all := map[string][]string{}
	for name, paths := range shipment.Paths {
		for _, file := range changeset.UnitFiles(paths) {
			if unit := path.Base(file); path.Ext(unit) == ".service" && !strings.Contains(unit, "@.") {
				all[name] = append(all[name], unit)
			}
		}
	}
	return all, err
}

// findSuccessors maps each service that the upgrade removed to a newly started service of the same package, or of its
// replacement.
func (k *work) findSuccessors(h *host.Host, started []string) error {
	entries, _, err := dpkg.ReadEntries(h, k.record.Native)
	if err != nil {
		return err
	}
	db := entries.Database(k.record.Native)
	now, err := unitsOf(h, db, k.record.Names())
	before, after := slices.Concat(slices.Collect(maps.Values(k.units))...), slices.Concat(slices.Collect(maps.Values(now))...)
	k.turn.Upgrade.Successors = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		at := slices.IndexFunc(now[name], func(unit string) bool { return slices.Contains(started, unit) && !slices.Contains(before, unit) })
		if at < 0 {
			continue
		}
		p := db.Packages[name]
		for _, replaced := range slices.Concat(p.Replaces, p.Provides, []dpkg.Relation{{Name: name}}) {
			for _, unit := range k.units[replaced.Name] {
				if !slices.Contains(after, unit) {
					k.turn.Upgrade.Successors[unit] = now[name][at]
				}
			}
		}
	}
	return err
}

// enablingLinks lists the symlinks that enable the units among files, and the directories that contain nothing else.
// They are saved in advance, because systemd itself removes them on systemctl disable, so apt's log misses that.
func enablingLinks(h *host.Host, files []string) (all []string, err error) {
	const top = "/etc/systemd/system"
	isShipped := map[string]bool{}
	for _, file := range changeset.UnitFiles(files) {
		isShipped[path.Base(file)] = true
	}
	for dirs := []string{top}; len(dirs) > 0 && len(isShipped) > 0; dirs = dirs[1:] {
		names, err := h.ReadDir(dirs[0])
		if err != nil {
			return nil, err
		}
		var links []string
		for _, name := range names {
			at := path.Join(dirs[0], name)
			if target, err := os.Readlink(path.Join(h.Root, at)); err == nil && isShipped[path.Base(target)] {
				links = append(links, at)
			} else if err != nil && (path.Ext(name) == ".wants" || path.Ext(name) == ".requires") {
				dirs = append(dirs, at)
			}
		}
		if len(links) > 0 && len(links) == len(names) {
			all = append(all, dirs[0])
		}
		all = append(all, links...)
	}
	return all, nil
}
