package repository

import (
	"golem/internal/boot"
	"golem/internal/traits"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &Kind,
	Boot:   boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.Works},
	Claims: traits.Claims{Writes: Kind.Writes},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.AppliesInTest,
})
