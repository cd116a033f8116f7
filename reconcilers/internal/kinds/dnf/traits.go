package dnf

import (
	"golem/internal/boot"
	"golem/internal/traits"
)

var _ = traits.Declare(traits.Traits{
	Kind:      &Kind,
	Boot:      boot.Rule{Tree: boot.Refuses, NotBooted: boot.Works},
	Claims:    traits.Claims{None: "the files belong to the programs that golem runs"},
	Path:      traits.Path{Change: traits.NoPath},
	InTest:    traits.AppliesInTest,
	IsPackage: true,
})
