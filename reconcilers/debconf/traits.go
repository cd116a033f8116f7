package debconf

import (
	"golem/internal/boot"
	"golem/internal/traits"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &Kind,
	Boot:   boot.Rule{Tree: boot.Works, NotBooted: boot.Works},
	Claims: traits.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.AppliesInTest,
})
