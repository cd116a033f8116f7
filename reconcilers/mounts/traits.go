package mounts

import (
	"golem/internal/boot"
	"golem/internal/traits"
	"golem/reconcilers/internal/claims"
	"golem/scrolls"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &MountKind,
	Boot:   boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles},
	Claims: traits.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   traits.Path{Change: traits.ChangesOtherwise, ReachesDown: func(scrolls.Key, scrolls.Attrs) bool { return true }},
	InTest: traits.NeedsKernel,
})

var _ = traits.Declare(traits.Traits{
	Kind:   &SwapKind,
	Boot:   boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles},
	Claims: traits.Claims{Resource: claimOfSwap},
	Path:   traits.Path{Change: traits.ChangesOtherwise},
	InTest: traits.NeedsKernel,
})

// claimOfSwap claims the whole file: swap space holds no data, whoever made its file.
func claimOfSwap(*scrolls.Glyph) claims.Claim { return claims.Whole }
