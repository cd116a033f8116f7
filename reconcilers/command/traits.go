package command

import (
	"golem/internal/boot"
	"golem/internal/traits"
	"golem/scrolls"
)

var _ = traits.Declare(traits.Traits{
	Kind:      &Kind,
	Boot:      boot.Rule{Tree: boot.Refuses, NotBooted: boot.Follows},
	Claims:    traits.Claims{None: "the files belong to the programs that golem runs"},
	Path:      traits.Path{Change: traits.NoPath},
	InTest:    traits.MayUseContainers,
	Migration: migrationOf,
})

// migrationOf takes a command with `retry = false` and no `undo` for a migration.
func migrationOf(g *scrolls.Glyph) []any {
	a := g.Attrs
	if a["retry"] != false || a["undo"] != nil {
		return nil
	}
	return []any{a["run"], a["stdin"], a["env"], a["user"], a["dir"]}
}
