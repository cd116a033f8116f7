package databases

import (
	"golem/internal/boot"
	"golem/internal/traits"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &DatabaseKind,
	Boot:   boot.Rule{Tree: boot.Refuses, NotBooted: boot.Waits},
	Claims: traits.Claims{None: "the files belong to the programs that golem runs"},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.MayUseContainers,
})

var _ = traits.Declare(traits.Traits{
	Kind:   &UserKind,
	Boot:   boot.Rule{Tree: boot.Refuses, NotBooted: boot.Waits},
	Claims: traits.Claims{None: "the files belong to the programs that golem runs"},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.MayUseContainers,
})
