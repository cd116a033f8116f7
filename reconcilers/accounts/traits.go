package accounts

import (
	"golem/internal/boot"
	"golem/internal/traits"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &UserKind,
	Boot:   boot.Rule{Tree: boot.Refuses, NotBooted: boot.Works},
	Claims: traits.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.AppliesInTest,
})

var _ = traits.Declare(traits.Traits{
	Kind:   &GroupKind,
	Boot:   boot.Rule{Tree: boot.Refuses, NotBooted: boot.Works},
	Claims: traits.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.AppliesInTest,
})
