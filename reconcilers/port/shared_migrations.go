package port

import "golem/scrolls"

// IsMigration reports whether a glyph is a migration, which a run on several hosts gives to one host first.
func IsMigration(g *scrolls.Glyph) bool {
	identify := TraitsOf(g.Kind).Migration
	return identify != nil && identify(g) != nil
}
