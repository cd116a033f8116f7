package paths

import (
	"golem/reconcilers/internal/claims"
	"golem/reconcilers/internal/kinds/trees"
	"golem/scrolls"
)

func init() {
	for _, kind := range kinds {
		claims.Register(kind.Name, claims.Rule{Resource: claimOf})
	}
}

// claimOf returns a glyph's claim on its path. A file with only a mode, an owner or a first content holds an application's data.
func claimOf(g *scrolls.Glyph) claims.Claim {
	switch kind, args := kindOf(g), argumentsOf(g.Attrs); {
	case edits(g):
		return claims.Claim{Lines: true}
	case args.absent:
		return claims.Claim{Absent: true}
	case trees.IsForm(g.Attrs): // the directory's own glyph has the claim
		return claims.Claim{}
	default:
		isWhole := kind == &FileKind || kind == &LinkKind
		return claims.Claim{Exists: true, Content: isWhole, Owner: args.hasOwner, Group: args.hasGroup, Mode: args.hasMode}
	}
}
