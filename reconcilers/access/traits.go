package access

import (
	"golem/internal/boot"
	"golem/internal/traits"
	"golem/scrolls"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &Kind,
	Boot:   boot.Rule{Tree: boot.Works, NotBooted: boot.Works},
	Claims: traits.Claims{None: "it changes only ACLs"},
	Path:   traits.Path{Change: traits.ChangesOtherwise, ReachesDown: isRecursive},
	InTest: traits.AppliesInTest,
})

func isRecursive(_ scrolls.Key, a scrolls.Attrs) bool { return a["recursive"] == true }
