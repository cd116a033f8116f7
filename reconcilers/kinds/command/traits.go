package command

import (
	"golem/reconcilers/port"
	"golem/scrolls"
)

var traits = port.Traits{
	Boot:      port.BootRule{Tree: port.Refuses, NotBooted: port.Follows},
	Claims:    port.Claims{None: "the files belong to the programs that golem runs"},
	Path:      port.PathTraits{Change: port.NoPath},
	InTest:    port.MayUseContainers,
	Migration: migrationOf,
}

// migrationOf takes a command with `retry = false` and no `undo` for a migration.
func migrationOf(g *scrolls.Glyph) []any {
	a := g.Attrs
	if a["retry"] != false || a["undo"] != nil {
		return nil
	}
	return []any{a["run"], a["stdin"], a["env"], a["user"], a["dir"]}
}
