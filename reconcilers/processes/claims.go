package processes

import (
	"maps"
	"slices"

	"golem/reconcilers/internal/claims"
	"golem/scrolls"
)

func init() { claims.Register(Kind.Name, claims.Rule{Writes: writtenFiles}) }

// writtenFiles lists a process's units, its environment file and its bundle.
func writtenFiles(g *scrolls.Glyph) []string { return slices.Collect(maps.Keys(planOf(g).paths)) }
