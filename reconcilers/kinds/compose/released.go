package compose

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// Up to golem 1.2, "compose" was a module made of command and service glyphs. Undoing those glyphs stops the project.
// This file keeps the project running when a scroll switches from the module to this kind, or rolls that switch back.

// succeeds reports whether g replaces the old glyph: a command or service with which golem 1.2's compose module ran the
// same project. golem then forgets the old glyph without undoing it.
func succeeds(g, old *scrolls.Glyph) bool {
	name := argumentsOf(g.Attrs).name
	return isModulesUp(name, old) || old.Key == scrolls.MakeKey("service", unitName(name)) || old.Key == scrolls.MakeKey("command", "fill-compose-"+name)
}

// isModulesUp reports whether g is the command with which the former compose module started the project. That command's
// key differs between releases.
func isModulesUp(project string, g *scrolls.Glyph) bool {
	up, run := []string{"/usr/bin/docker-compose", "--project-name", project, "up"}, port.Strings(g.Attrs, "run")
	return g.Kind == "command" && len(run) >= len(up) && slices.Equal(run[:len(up)], up)
}

// isModulesProject reports whether this change takes over a project that the compose module of golem 1.2 started.
func (t *turn) isModulesProject() bool {
	if t.approved != nil { // during an apply, the old module's journal records are already deleted
		return t.approved.isModules
	}
	return t.Record == nil && slices.ContainsFunc(t.w.RecordsOf("command"), func(r *state.Record) bool {
		return len(r.Layers) > 0 && isModulesUp(t.name, r.Layers[0].Glyph)
	})
}

// returnsToModule reports whether the scroll replaces this glyph with the compose module of golem 1.2, as in a rollback.
func (t *turn) returnsToModule() bool {
	if t.approved != nil {
		return t.approved.isModules
	}
	return slices.ContainsFunc(t.w.Glyphs, func(g *scrolls.Glyph) bool { return isModulesUp(t.name, g) })
}

// inheritUnitLink marks the symlink that enables the unit as created by golem, so that an undo removes it. It applies to
// a project taken over from the former compose module, which made that link.
func (t *turn) inheritUnitLink() {
	for i, f := range t.To.Files {
		if t.isModules && string(f.Path) == unitLinks(t.name)[0] {
			t.To.Files[i].Original = host.Nothing()
		}
	}
}

// leaveUnitLink keeps the symlink that enables the unit when a scroll returns to the former compose module. The plan for
// that module's service assumes that the unit is already enabled.
func (t *turn) leaveUnitLink() {
	t.left.Files = slices.DeleteFunc(t.left.Files, func(f managedFile) bool { return string(f.Path) == unitLinks(t.name)[0] })
}
