package dnf

import (
	"context"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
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
func (s *survey) observeUnits(ctx context.Context, contents []rpm.Content) (err error) {
	var paths []string
	for _, c := range contents {
		if s.isLeaving(c) {
			paths = append(paths, c.Path)
		}
	}
	s.units, err = s.unitsIn(ctx, paths)
	return err
}

// observeOwnUnits fills s.ownUnits. It leaves out a unit that a glyph manages, because that glyph has its original.
func (s *survey) observeOwnUnits(ctx context.Context) (err error) {
	if s.restores != nil {
		return nil
	}
	var paths []string
	for _, f := range s.contents {
		dir, id := host.Split(f.Path)
		if !host.IsUnitDir(dir) || len(s.digests[id]) > 0 || s.w.Record(port.UnitSort, id) != nil {
			continue
		}
		for _, dir := range host.UnitDirs {
			real, n, err := s.look(path.Join(dir, id))
			if err != nil {
				return err
			}
			if n.Type == host.File && !isManaged(s.w, real) {
				paths = append(paths, real)
			}
		}
	}
	s.ownUnits, err = s.unitsIn(ctx, paths)
	return err
}

// ownUnit returns the earlier state of a hand-made unit. The snapshot may be nil.
func (s *snapshot) ownUnit(id string) (unit, bool) {
	if s != nil {
		if at := slices.IndexFunc(s.OwnUnits, func(u unit) bool { return u.ID == id }); at >= 0 {
			return s.OwnUnits[at], true
		}
	}
	return unit{}, false
}

// unitsIn returns the state of each unit whose file is among the paths.
func (s *survey) unitsIn(ctx context.Context, paths []string) (all []unit, _ error) {
	ids := systemd.UnitsOf(paths)
	// A drop-in of the package does not make the unit the package's.
	ids = slices.DeleteFunc(ids, func(id string) bool {
		return !slices.ContainsFunc(paths, func(path string) bool { _, name, _ := strings.CutLast(path, "/"); return name == id })
	})
	if len(ids) == 0 || !s.w.Host.Systemd() {
		return nil, nil
	}
	found, err := systemd.FindAll(ctx, s.w, ids...)
	for _, id := range ids {
		if u := found[id]; err == nil && u.Known() && u.ID == id {
			all = append(all, unit{id, u.File == enabled, u.Running()})
		}
	}
	return all, err
}

// guessUnits lets the run judge each unit that is named like a new package whose files the plan does not know.
func (b *batch) guessUnits() error {
	const dir = "/usr/lib/systemd/system"
	files, err := b.w.Host.ReadDir(dir)
	for _, file := range files {
		stem := strings.TrimSuffix(file, path.Ext(file))
		isAlike := func(name string) bool { return strings.HasPrefix(stem, name) || strings.HasPrefix(name, stem) }
		if slices.ContainsFunc(b.view.unresolved, isAlike) {
			systemd.Overwrites(b.w, path.Join(dir, file))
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
		own, isOwn := s.restores.ownUnit(u.ID)
		if isOwn {
			effect.Do, effect.Reason = "stop", "the host's own unit comes back, as it was before the package "+s.Name
		}
		if own.IsRunning && u.IsRunning {
			effect.Do = "restart"
		} else if own.IsRunning {
			effect.Do = "start"
		}
		if u.IsRunning || own.IsRunning {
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

// restartedUnits returns the running units that the transaction's scriptlets may restart.
func restartedUnits(surveys []*survey) (ids []string) {
	for _, s := range surveys {
		for _, u := range s.units {
			if u.IsRunning && len(s.To) > 0 {
				ids = append(ids, u.ID)
			}
		}
	}
	return ids
}

// correctUnits stops the units that a removed package has left running. It restores those of a package that is back, and the host's own.
// If golem has replaced a configuration file, it restarts the running ones, which the scriptlets started with the wrong file.
func (s *survey) correctUnits(ctx context.Context, changesConfig bool) error {
	var wished []unit
	isBack := len(s.To) > 0 && (s.isUndo || len(s.From.Packages) == 0)
	if s.restores != nil {
		if wished = s.restores.OwnUnits; isBack {
			wished = slices.Concat(s.restores.Units, wished)
		}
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
		own, isOwn := s.restores.ownUnit(was.ID)
		wasStopped := isOwn && !own.IsRunning
		switch u, err := systemd.Find(ctx, s.w, was.ID); {
		case err != nil:
			return err
		case u.Running() && (!u.Known() || wasStopped):
			if err := systemd.Stop(ctx, s.w, u.ID); err != nil {
				return err
			}
		case was.IsRunning && u.Known() && changesConfig && !wasStopped:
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
