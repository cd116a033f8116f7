package upgrade

import (
	"maps"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/restart"
	"golem/reconcilers/undo/watch"
)

// This file handles services that golem does not restart, although they use replaced files.

// packageOf returns the upgraded package that ships a unit; "" for none.
func (k *work) packageOf(unit string) string {
	for _, name := range slices.Sorted(maps.Keys(k.units)) {
		if slices.Contains(k.units[name], unit) {
			return name
		}
	}
	return ""
}

// packagesOfSpared lists the packages whose old files stay in use until a reboot.
func (k *work) packagesOfSpared(services []restart.Service) (names []string) {
	for _, s := range services {
		if s.Spared != "" && !s.NeedsNoReboot {
			names = append(names, k.shippers[s.File]...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// askRebootForSpared requests a reboot for the services that were not restarted. The request is logged, so a rollback
// withdraws it.
func (k *work) askRebootForSpared(w *port.World, t *port.Turn, services []restart.Service) error {
	names := k.packagesOfSpared(services)
	ask := func() error { return askForReboot(w.Host, names) }
	if len(names) == 0 || k.record.Unwatched != "" {
		return ask()
	}
	log, err := w.Logs().Begin(k.record.logName(t.Step.ID))
	if err != nil {
		return err
	}
	return watch.Options{}.Record(w.Host, log, "", []string{rebootFlag, rebootFlag + ".pkgs"}, ask)
}

// restartedByScripts returns the services that a package's script restarted, although golem planned to leave them running.
// It is given the services that still use replaced files, and the services whose processes are all new.
func (k *work) restartedByScripts(w *port.World, stale []restart.Service, restarted []string) (units []string, err error) {
	if len(k.turn.Upgrade.NotRestarted) == 0 {
		return nil, nil
	}
	running, err := restart.Started(w.Host)
	for _, spared := range k.turn.Upgrade.NotRestarted {
		isStale := slices.ContainsFunc(stale, func(s restart.Service) bool { return s.Unit == spared.Unit })
		hasNewMain := !isStale && running[spared.Unit] != 0 && k.packageOf(spared.Unit) != "" // child processes, like containers, may survive a restart
		if hasNewMain || slices.Contains(restarted, spared.Unit) {
			units = append(units, spared.Unit)
		}
	}
	return units, err
}
