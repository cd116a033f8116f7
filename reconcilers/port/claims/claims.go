// Package claims answers whose bytes a path holds: golem's, or an application's (docs/design/files.md).
//
// Each kind states its claims in its traits. Backups, checkpoints, purges, captured commands and compose ask here, and
// never read the arguments of another kind's glyph.
//
//   - claims.go has the claim of one glyph.
//   - ask.go collects the claims on a host from its journal, and checkout.go those on a git checkout.
//
// The table in enginetest crosses each way to declare a path with each of those features.
package claims

import (
	"golem/reconcilers/port"
	"golem/scrolls"
)

// The kinds' traits have these types.
type (
	// A Claim lists the properties of a path that golem keeps as declared.
	Claim = port.Claim
	// A Set maps paths to their claims.
	Set = port.ClaimSet
)

// Whole is the claim on a file or link that golem writes.
var Whole = Claim{Exists: true, Content: true}

// OfGlyph returns a glyph's claim on its resource. The claim is empty for nil, and for a kind that only a newer golem knows.
func OfGlyph(g *scrolls.Glyph) Claim {
	if g == nil || port.TraitsOf(g.Kind).Claims.Resource == nil {
		return Claim{}
	}
	return port.TraitsOf(g.Kind).Claims.Resource(g)
}
