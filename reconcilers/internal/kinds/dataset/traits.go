package dataset

import (
	"golem/internal/boot"
	"golem/internal/traits"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &Kind,
	Boot:   boot.Rule{Tree: boot.Works, NotBooted: boot.Works},
	Claims: traits.Claims{None: "it brings a glyph for its file"},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.AppliesInTest,
})
