package reconcilers

import (
	"context"

	"golem/reconcilers/kinds/command"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// FiresInRollback reports whether a glyph's triggers still fire in a rollback that removes the glyph. That holds for a
// service, whose unit may keep running, and for a command that only loads settings.
func FiresInRollback(g *scrolls.Glyph) bool {
	kind := FormOf(g)
	isService := kind != nil && (kind.Sort == port.UnitSort || kind.Sort == port.UserUnitSort)
	return isService || command.IsHandler(g)
}

// CommandLine returns the command line of a command glyph for a message; see command.Line.
func CommandLine(g *scrolls.Glyph) string { return command.Line(g) }

// WhyRollbackLeaves explains why a rollback cannot undo a new glyph, or returns ""; see command.WhyRollbackLeaves.
func WhyRollbackLeaves(ctx context.Context, w *port.World, g *scrolls.Glyph, changes []*port.Turn) string {
	return command.WhyRollbackLeaves(ctx, w, g, changes)
}
