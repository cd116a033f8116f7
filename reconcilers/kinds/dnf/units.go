package dnf

import (
	"context"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/rpm"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A unit is the state of one of a package's units. A removal's scriptlets stop and disable it, and an installation's follow the preset.
type unit struct {
	ID        string `json:"id"`
	IsEnabled bool   `json:"enabled,omitempty"`
	IsRunning bool   `json:"running,omitempty"`
}

const enabled = "enabled"

// observeUnits fills s.units with the units of the leaving packages.
func (s *survey) observeUnits(ctx context.Context, contents []rpm.Content) error {
	var paths []string
	for _, c := range contents {
		if s.isLeaving(c) {
			paths = append(paths, c.Path)
		}
	}
	ids := systemd.UnitsOf(paths)
	// A drop-in of the package does not make the unit the package's.
	ids = slices.DeleteFunc(ids, func(id string) bool {
		return !slices.ContainsFunc(paths, func(path string) bool { _, name, _ := port.CutLast(path, '/'); return name == id })
	})
	if len(ids) == 0 || !s.w.Host.Systemd() {
		return nil
	}
	found, err := systemd.FindAll(ctx, s.w, ids...)
	for _, id := range ids {
		if u := found[id]; err == nil && u.Known() && u.ID == id {
			s.units = append(s.units, unit{id, u.File == enabled, u.Running()})
		}
	}
	return err
}

// unitEffects lists the running units that stop or may restart. The rest of the plan treats a removed package's units as gone.
func (s *survey) unitEffects(w *port.World, key scrolls.Key) (all []port.UnitEffect) {
	for _, u := range s.units {
		effect := port.UnitEffect{Do: "restart", Unit: u.ID, Key: key, Reason: "its package may restart it: " + s.Name + " changes version"}
		if len(s.To) == 0 {
			systemd.Removes(w, key, u.ID)
			effect.Do, effect.Reason = "stop", "its package is removed: "+s.Name
		}
		if u.IsRunning {
			all = append(all, effect)
		}
	}
	if s.restores != nil && len(s.From.Packages) == 0 {
		for _, u := range s.restores.Units {
			if u.IsRunning {
				all = append(all, port.UnitEffect{Do: "start", Unit: u.ID, Key: key, Reason: "it ran before its package was removed: " + s.Name})
			}
		}
	}
	return all
}

// correctUnits stops the units that a removed package has left running, and restores those of a package that is back.
// If golem has replaced a configuration file, it restarts the running ones, which the scriptlets started with the wrong file.
func (s *survey) correctUnits(ctx context.Context, changesConfig bool) error {
	var wished []unit
	isBack := len(s.To) > 0 && (s.isUndo || len(s.From.Packages) == 0)
	if s.restores != nil && isBack {
		wished = s.restores.Units
	}
	mayHaveWork := len(wished) > 0 || (len(s.units) > 0 && (len(s.To) == 0 || changesConfig))
	if !mayHaveWork || !s.w.Host.Systemd() {
		return nil
	}
	s.w.Host.UnitFilesChanged = true
	if err := systemd.RereadFiles(ctx, s.w); err != nil {
		return err
	}
	systemd.Invalidate(s.w)
	for _, was := range s.units {
		switch u, err := systemd.Find(ctx, s.w, was.ID); {
		case err != nil:
			return err
		case u.Running() && !u.Known():
			if err := systemd.Stop(ctx, s.w, u.ID); err != nil {
				return err
			}
		case was.IsRunning && u.Known() && changesConfig:
			if err := systemd.Restart(ctx, s.w, u.ID); err != nil {
				return err
			}
		}
	}
	for _, u := range wished {
		if err := restoreUnit(ctx, s.w, u); err != nil {
			return err
		}
	}
	return nil
}

func restoreUnit(ctx context.Context, w *port.World, wished unit) error {
	u, err := systemd.Find(ctx, w, wished.ID)
	switch {
	case err != nil || !u.Known():
		return err
	case wished.IsEnabled && u.File == "disabled":
		err = systemd.Change(ctx, w, "enable", "--", u.ID)
	case !wished.IsEnabled && u.File == enabled:
		err = systemd.Change(ctx, w, "disable", "--", u.ID)
	}
	if err != nil || !wished.IsRunning {
		return err
	}
	return systemd.Start(ctx, w, u.ID)
}
