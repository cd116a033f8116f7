package mount

import (
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/scrolls"
)

var mountTraits = port.Traits{
	Boot:   port.BootRule{Tree: port.WritesFiles, NotBooted: port.WritesFiles},
	Claims: port.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   port.PathTraits{Change: port.ChangesOtherwise, ReachesDown: func(scrolls.Key, scrolls.Attrs) bool { return true }},
	InTest: port.NeedsKernel,
}

var swapTraits = port.Traits{
	Boot:   port.BootRule{Tree: port.WritesFiles, NotBooted: port.WritesFiles},
	Claims: port.Claims{Resource: claimOfSwap},
	Path:   port.PathTraits{Change: port.ChangesOtherwise},
	InTest: port.NeedsKernel,
}

// claimOfSwap claims the whole file: swap space holds no data, whoever made its file.
func claimOfSwap(*scrolls.Glyph) claims.Claim { return claims.Whole }
