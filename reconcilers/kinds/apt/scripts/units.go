package scripts

import (
	"path"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
)

// A shipment extends dpkg.Shipment with the unit files that each package ships or generates.
type shipment struct {
	dpkg.Shipment
	units map[string][]string
}

// readShipment reads the file lists and systemd units of the given packages. A nil list means all packages.
func (v view) readShipment(only []string) (*shipment, error) {
	listed, err := v.db.ReadShipment(v.w.Host, only)
	if err != nil {
		return nil, err
	}
	s := &shipment{listed, map[string][]string{}}
	for resource, paths := range s.Paths {
		if s.units[resource], err = UnitFiles(v.w.Host, paths); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// UnitFiles returns the unit files among paths, and the unit files written by any systemd generators among paths. By
// convention, a generated file names its generator in its first line.
func UnitFiles(h *host.Host, paths []string) ([]string, error) {
	const dir = "/run/systemd/generator"
	all := changeset.UnitFiles(paths)
	for _, generator := range paths {
		if parent, _ := path.Split(generator); !strings.HasSuffix(parent, "/systemd/system-generators/") {
			continue
		}
		names, err := h.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, name := range slices.Sorted(slices.Values(names)) {
			first, _, _ := strings.Cut(port.ReadOrEmpty(h, path.Join(dir, name)), "\n")
			if systemd.Suffix(name) != "" && strings.HasPrefix(first, "#") && mentions(first, path.Base(generator)) {
				all = append(all, path.Join(dir, name))
			}
		}
	}
	return all, nil
}

// UnitPattern returns the systemctl pattern for a unit file. For a template, it matches all instances.
func UnitPattern(file string) string { return strings.Replace(path.Base(file), "@.", "@*.", 1) }

// unitPatterns returns the systemctl patterns for the units of the packages in group.
func (s *shipment) unitPatterns(group map[string]bool) []string {
	var all []string
	for resource := range group {
		for _, file := range s.units[resource] {
			all = append(all, UnitPattern(file))
		}
	}
	slices.Sort(all)
	return all
}

// stopPatterns returns the systemctl patterns for the units to stop before the given packages are removed. It omits
// mount units outside /run and /proc, so that golem can still search those file systems for data.
func (s *shipment) stopPatterns(group map[string]bool) []string {
	return slices.DeleteFunc(s.unitPatterns(group), func(unit string) bool {
		if systemd.Suffix(unit) == "mount" {
			return !strings.HasPrefix(unit, "run-") && !strings.HasPrefix(unit, "proc-")
		}
		return !slices.Contains([]string{"service", "socket", "timer", "path"}, systemd.Suffix(unit))
	})
}

// leavingOf returns the installed packages that effects remove.
func leavingOf(effects []txn.Effect) map[string]bool {
	all := map[string]bool{}
	for _, e := range effects {
		if e.Leaves() {
			all[e.Resource] = true
		}
	}
	return all
}

// stopUnits stops the units of the packages to remove, while their programs still exist. A service may write data as it stops.
func (v view) stopUnits(shipped *shipment, effects []txn.Effect) error {
	running, err := changeset.RunningUnits(v.ctx, v.w, shipped.stopPatterns(leavingOf(effects)))
	if err != nil || len(running) == 0 {
		return err
	}
	found, err := systemd.FindAll(v.ctx, v.w, running...)
	if err != nil {
		return err
	}
	for _, id := range slices.Clone(running) {
		verdict, err := systemd.System.Judge(v.ctx, v.w.Host, "stop", found[id])
		if err != nil {
			return err
		}
		if !verdict.Allows() { // leave the unit to its package's script
			running = lists.Without(running, []string{id})
		}
	}
	if len(running) == 0 {
		return nil
	}
	var sockets []string // stop these too, or they would reactivate their services
	for _, id := range running {
		sockets = append(sockets, found[id].TriggeredBy...)
	}
	sockets = slices.DeleteFunc(sockets, func(id string) bool { return systemd.Suffix(id) != "socket" })
	// A unit that is immediately restarted is left to its package's script. The transaction later checks that it has stopped.
	return systemd.Change(v.ctx, v.w, slices.Concat([]string{"stop", "--"}, sockets, running)...)
}

// forgetFailures resets the failed units of removed packages, which systemd would otherwise keep listing.
func (v view) forgetFailures(shipped *shipment, effects []txn.Effect) error {
	return changeset.ForgetFailures(v.ctx, v.w, shipped.unitPatterns(leavingOf(effects)))
}
