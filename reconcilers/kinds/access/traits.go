package access

import (
	"golem/reconcilers/port"
	"golem/scrolls"
)

var traits = port.Traits{
	Boot:   port.BootRule{Tree: port.Works, NotBooted: port.Works},
	Claims: port.Claims{None: "it changes only ACLs"},
	Path:   port.PathTraits{Change: port.ChangesOtherwise, ReachesDown: isRecursive},
	InTest: port.AppliesInTest,
}

func isRecursive(_ scrolls.Key, a scrolls.Attrs) bool { return a["recursive"] == true }
