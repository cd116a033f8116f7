package packages

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/systemd"
)

// A package's scripts usually stop its units before it goes. Where none does, a unit would run on without a file.

// noteRunning notes in the transaction which units of packages that go are running.
func (b *batch) noteRunning() error {
	if !b.w.Host.Systemd() {
		return nil
	}
	for i := range b.tx.effects {
		e := &b.tx.effects[i]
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

// unitsOf lists the units that ran when packages went.
func unitsOf(effects []effect) []string {
	var ids []string
	for _, e := range effects {
		if !e.To.Installed() {
			ids = append(ids, e.Units...)
		}
	}
	return ids
}

// stopLeft stops the units that still run though their package is gone.
func (v view) stopLeft(tx *transaction) error {
	left, err := v.stillRunning(unitsOf(tx.effects))
	if err != nil || len(left) == 0 {
		return err
	}
	v.w.Host.UnitFilesChanged = true // which systemd has to know, to tell whose file is gone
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

// startLeft starts what ran when packages went that are back.
func (v view) startLeft(effects []effect) error {
	ids := unitsOf(effects)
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

// unitPattern returns the pattern for a unit file's units: a template stands for its instances.
func unitPattern(file string) string { return strings.Replace(path.Base(file), "@.", "@*.", 1) }

// unitPatterns returns the patterns for the units of some packages.
func (s *shipment) unitPatterns(group map[string]bool) []string {
	var all []string
	for resource := range group {
		for _, file := range s.units(resource) {
			all = append(all, unitPattern(file))
		}
	}
	slices.Sort(all)
	return all
}

// stopPatterns returns the patterns for the units that stop before some packages go. A mount outside /run and /proc may hold
// data, which golem has to see.
func (s *shipment) stopPatterns(group map[string]bool) []string {
	return slices.DeleteFunc(s.unitPatterns(group), func(unit string) bool {
		if systemd.Suffix(unit) == "mount" {
			return !strings.HasPrefix(unit, "run-") && !strings.HasPrefix(unit, "proc-")
		}
		return !slices.Contains([]string{"service", "socket", "timer", "path"}, systemd.Suffix(unit))
	})
}

// leavingOf returns the packages that some effects remove.
func leavingOf(effects []effect) map[string]bool {
	all := map[string]bool{}
	for _, e := range effects {
		if e.From.Installed() && !e.To.Installed() {
			all[e.Resource] = true
		}
	}
	return all
}

// stopUnits stops the units of the packages that go, while their programs are still there. Stopping may write data.
func (v view) stopUnits(shipped *shipment, effects []effect) error {
	running, err := changeset.RunningUnits(v.ctx, v.w, shipped.stopPatterns(leavingOf(effects)))
	if err != nil || len(running) == 0 {
		return err
	}
	found, err := systemd.FindAll(v.ctx, v.w, running...)
	if err != nil {
		return err
	}
	own := host.ServiceOf("/proc/self/cgroup") // its package's script decides about the service that golem runs in
	running = slices.DeleteFunc(running, func(id string) bool { return found[id].RefuseStop || id == own })
	var sockets []string // they would start their services again
	for _, id := range running {
		sockets = append(sockets, slices.DeleteFunc(slices.Clone(found[id].TriggeredBy), func(by string) bool { return systemd.Suffix(by) != "socket" })...)
	}
	if len(running) == 0 {
		return nil
	}
	// A unit that something starts again at once is left to its package's script. stopLeft checks that it is down in the end.
	return systemd.Change(v.ctx, v.w, slices.Concat([]string{"stop", "--"}, sockets, running)...)
}

// stopInstances stops the instances of the templates that go. No script of a package knows their names.
func (v view) stopInstances(tx *transaction) error {
	instances := slices.DeleteFunc(unitsOf(tx.effects), func(id string) bool { return !strings.Contains(id, "@") })
	return systemd.Stop(v.ctx, v.w, instances...)
}

// forgetFailures has systemd forget the failed units of the packages that went. It would list them for ever.
func (v view) forgetFailures(shipped *shipment, effects []effect) error {
	return changeset.ForgetFailures(v.ctx, v.w, shipped.unitPatterns(leavingOf(effects)))
}
