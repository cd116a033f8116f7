package service

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// refusal is an error about one argument of a service. It stops only the leaves that need the unit.
func refusal(attr, summary, format string, args ...any) error {
	return &port.UnavailableError{Err: conflict(attr, summary, format, args...)}
}

// conflict is an error about a service and another glyph. It stops the whole run, since either may be the mistake.
func conflict(attr, summary, format string, args ...any) error {
	return &port.AttrError{Attr: attr, Summary: summary, Err: fmt.Errorf(format, args...)}
}

// refuseFile returns an error if the unit's file is broken, or does not allow the declared state or enabling.
func (t *turn) refuseFile() error {
	u := t.unit
	if u.Broken() {
		return refusal("unit", "Unit cannot be loaded", "systemd cannot load %s (%s); systemctl status %s says why", u.ID, u.Load, u.ID)
	}
	return cmp.Or(t.cannotEnable, refuseState(u, t.want.state))
}

// refuseState returns an error if a unit's file does not allow the declared state.
func refuseState(u *systemd.Unit, state string) error {
	switch {
	case state == "running" && u.RefuseStart && !u.Running():
		return refusal("state", "Unit cannot be started by hand", "%s says RefuseManualStart: only another unit may start it", u.ID)
	case state == "running" && u.Type == "oneshot" && !u.RemainAfterExit:
		return refusal("state", "Unit cannot stay running",
			"%s is a oneshot without RemainAfterExit: it runs once, ends, and is never running; enable it, or start it from a timer", u.ID)
	}
	return nil
}

// refuseStop returns an error if the unit, or a socket, timer or path that would start it again, forbids the planned stop.
func (t *turn) refuseStop() error {
	if !t.does("stop") {
		return nil
	}
	for _, id := range t.stopped() {
		u := systemd.Cached(t.w, id)
		if u == nil || systemd.IsRewritten(t.w, id) { // the apply judges the new files
			continue
		}
		if err := systemd.System.Refusal("stop", u).Refused("state"); err != nil {
			return err
		}
	}
	return nil
}

// refuseEnabling returns an error if a unit with the given UnitFileState cannot be enabled.
func (t *turn) refuseEnabling(file string) error {
	u := t.unit
	source := host.Quoted(cmp.Or(u.Source, u.Fragment))
	why := map[string]string{
		"static":    "static: nothing to enable; start it, or let another unit depend on it",
		"indirect":  "indirect: it is not enabled itself; enable the unit that its file names with Also=, or an instance of it",
		"generated": "made by a generator at every boot: it cannot be enabled here, only where it is made from (" + source + ")",
		"transient": "transient: it has no file, and is gone after the next boot",
		"alias":     "another unit's name: enable that unit",
	}[file]
	if why == "" {
		return nil
	}
	return refusal("enabled", "Unit cannot be enabled", "%s is %s", u.ID, why)
}

// refuseMasked returns an error if a mask prevents starting or enabling the unit.
func (t *turn) refuseMasked() error {
	if t.glyph == nil {
		return nil
	}
	masks := t.masks() // updated below to the masks that remain after the planned actions
	for _, a := range t.acts {
		switch a.do {
		case "take", "unmask":
			masks = without(masks, a.links...)
		case "put":
			for _, l := range a.links {
				if l.IsMask() {
					masks = append(masks, l)
				}
			}
		}
	}
	if len(masks) == 0 {
		return nil
	}
	attr, what := "state", "started"
	if !t.does("start") && t.want.state != "running" {
		if t.want.enabled == nil || !*t.want.enabled {
			return nil
		}
		attr, what = "enabled", "enabled"
	}
	return refusal(attr, "Unit is masked", "%s is masked by %s and cannot be %s; write masked = false to lift the mask, or run: systemctl unmask %[1]s",
		t.unit.ID, host.Quoted(masks[0].Path), what)
}

// isMaskWithoutFile reports whether a mask is all that exists of the unit. The removal scripts of some packages leave one.
func (t *turn) isMaskWithoutFile() bool {
	return len(t.masks()) > 0 && !slices.ContainsFunc(host.UnitDirs, func(dir string) bool {
		n, err := t.w.Dirs.Look(dir + "/" + cmp.Or(systemd.TemplateOf(t.unit.ID), t.unit.ID))
		return err == nil && n.Type == host.File
	})
}

// awaitsPackage reports whether the plan installs a package that may unmask the unit. The mask is checked again at apply.
func (t *turn) awaitsPackage() bool {
	return !t.w.Applying && t.isMaskWithoutFile() && packagesBringing(t.w, t.unit.ID) != ""
}

// unknownUnit returns the error for a unit that neither the host nor an earlier glyph has.
func (t *turn) unknownUnit() error {
	id := t.unit.ID
	name, _, _ := strings.Cut(strings.TrimSuffix(id, path.Ext(id)), "@")
	bringsUnit := func(g *scrolls.Glyph) bool {
		first := g.Key.Parts()[0]
		if port.TraitsOf(g.Kind).IsPackage {
			return strings.HasPrefix(first, name) || strings.HasPrefix(name, first)
		}
		return g.Kind == "file" && host.HoldsUnits(first) && slices.Contains([]string{id, systemd.TemplateOf(id)}, path.Base(first))
	}
	below := t.w.Glyphs[len(t.w.Above(t.glyph)):]
	if i := slices.IndexFunc(below, bringsUnit); i >= 0 {
		return conflict("unit", "Unit is declared too early",
			"systemd knows no unit %s yet. %s may bring it, but comes later, in %s:%d. Move that block above this one: golem applies blocks from "+
				"top to bottom, and files in the order of their names", id, below[i].Key, path.Base(below[i].At.Filename), below[i].At.Start.Line)
	}
	return refusal("unit", "Unknown unit",
		"systemd knows no unit %s, and nothing declared before it brings one; check the name with: systemctl list-unit-files", id)
}

// refuseHere returns an error if the unit cannot reach its declared state after the run's earlier changes.
func (t *turn) refuseHere() error {
	if t.glyph == nil || t.awaitsPackage() {
		return nil
	}
	if err := requireSystemctl(t.w, t.Turn); err != nil {
		return err
	}
	w, id, args := t.w, t.unit.ID, argumentsOf(t.glyph.Attrs)
	if err := cmp.Or(t.refuseMasked(), t.refuseReloadOfSocket()); err != nil {
		return err
	}
	if !t.unit.Known() {
		if providerOf(w, id) == "" && !args.absent {
			return t.unknownUnit()
		}
		return nil
	}
	if !systemd.IsRewritten(w, id) {
		if err := t.refuseFile(); err != nil {
			return err
		}
	}
	isMaskedByPackage := t.unit.Load == "masked" && len(t.masks()) == 0 && !systemd.IsRewritten(w, id)
	if isMaskedByPackage && (t.does("start") || t.does("enable")) {
		return refusal("unit", "Unit is masked by its package",
			"%s is masked by what brings it (%s) and can be neither started nor enabled; a unit file of your own at %s comes before that",
			id, host.Quoted(t.unit.Fragment), host.Quoted(systemd.Dir+"/"+id))
	}
	if key := systemd.RemovedWith(w, id); key != "" {
		return conflict("unit", "Unit is removed in this run", "this run takes %s away, which brings %s", key, id)
	}
	if gone := removedFileOf(w, t.unit); gone != "" {
		return conflict("unit", "Unit is removed in this run", "this run takes %s away, which is the file of %s", host.Quoted(gone), id)
	}
	if t.does("mask") {
		p := systemd.Dir + "/" + id
		n, err := w.Look(p)
		if err != nil {
			return err
		}
		if n.Type != host.Absent && !(systemd.Link{Path: p, Node: n}).IsMask() {
			return refusal("masked", "Unit cannot be masked",
				"a mask of %s would be a link at %s, where a %s is; declare that file away first, or only disable the unit", id, host.Quoted(p), n.Type)
		}
	}
	for _, served := range t.serves {
		if t.does("start") && !t.unit.Running() && willRun(w, served) {
			return refusal("state", "Socket cannot start while its service runs",
				"%s cannot be started while %s runs, which gets its sockets when it starts; stop that first, and let the socket start it", id, served.ID)
		}
	}
	cannotReload := !t.unit.CanReload && t.unit.Load == "loaded"
	if len(args.reloadOn) > 0 && cannotReload && !systemd.IsRewritten(w, id) {
		return refusal("reload_on", "Unit cannot reload",
			"%s has no way to read its configuration again (no ExecReload=); write restart_on instead", id)
	}
	return nil
}
