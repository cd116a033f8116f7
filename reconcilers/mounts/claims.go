package mounts

import (
	"golem/reconcilers/internal/claims"
	"golem/scrolls"
)

// Swap space holds no data, whoever made its file.
func init() {
	claims.Register(SwapKind.Name, claims.Rule{Resource: func(*scrolls.Glyph) claims.Claim { return claims.Whole }})
}
