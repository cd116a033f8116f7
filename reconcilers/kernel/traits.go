package kernel

import (
	"golem/internal/boot"
	"golem/internal/traits"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &ParameterKind,
	Boot:   boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles},
	Claims: traits.Claims{Writes: ParameterKind.Writes},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.NeedsKernel,
})

var _ = traits.Declare(traits.Traits{
	Kind:   &ModuleKind,
	Boot:   boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles},
	Claims: traits.Claims{Writes: ModuleKind.Writes},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.NeedsKernel,
})
