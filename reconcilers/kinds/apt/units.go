package apt

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// listUnits adds to the plan the units that stop because their package is removed, or may restart because its version
// changes. Each is listed under its package's plan entry, or else under the transaction's first entry.
func (b *batch) listUnits() error {
	if !b.w.Host.Systemd() {
		return nil
	}
	for _, out := range b.out {
		out.Units = nil
	}
	for i, e := range b.tx.Effects {
		if !e.ReplacesFiles() {
			continue
		}
		out, key := b.out[0], KeyOf(e.Resource)
		running, err := b.runningUnits(e.Resource, key, !e.To.Installed())
		if err != nil {
			return err
		}
		if e.To.Installed() {
			b.tx.Effects[i].Services = running
		}
		if at := slices.IndexFunc(b.out, func(t *port.Turn) bool { return t.Resource == e.Resource }); at >= 0 {
			if out = b.out[at]; len(out.Changes) > 0 {
				key = out.Changes[0].Key
			}
		}
		for _, id := range running {
			u := port.UnitEffect{Do: "stop", Unit: id, Key: key, Reason: "its package is removed: " + string(key)}
			if e.To.Installed() {
				u.Do, u.Reason = "restart", "its package may restart it: "+string(key)+" changes version"
			}
			out.Units = append(out.Units, u)
		}
	}
	return nil
}

// clearStartLimits lets the scripts of the packages that change their version restart their services.
func (v view) clearStartLimits(effects []txn.Effect) error {
	var ids []string
	for _, e := range effects {
		ids = append(ids, e.Services...)
	}
	return systemd.ClearStartLimits(v.ctx, v.w, ids...)
}

// runningUnits lists the running units that a package ships or generates. If removed is set, the rest of the plan treats
// all of the package's units as gone.
func (b *batch) runningUnits(resource string, key scrolls.Key, removed bool) ([]string, error) {
	p := b.db.Packages[resource]
	if p == nil {
		return nil, nil
	}
	files, err := p.Info().Paths(b.w.Host)
	if err != nil {
		return nil, err
	}
	if files, err = scripts.UnitFiles(b.w.Host, files); err != nil {
		return nil, err
	}
	var names, templates []string
	for _, file := range files {
		switch name := path.Base(file); {
		case slices.Contains(names, name):
		case strings.Contains(name, "@."):
			templates = append(templates, scripts.UnitPattern(name))
		default:
			names = append(names, name)
		}
	}
	instances, err := changeset.RunningUnits(b.ctx, b.w, templates)
	if err != nil {
		return nil, err
	}
	names = append(names, instances...)
	if len(names) == 0 {
		return nil, nil
	}
	found, err := systemd.FindAll(b.ctx, b.w, names...)
	if err != nil {
		return nil, err
	}
	var running []string
	for _, name := range names {
		if removed && found[name].Known() {
			systemd.Removes(b.w, key, found[name].ID)
		}
		if u := found[name]; u.Running() && !slices.Contains(running, u.ID) {
			running = append(running, u.ID)
		}
	}
	return running, nil
}
