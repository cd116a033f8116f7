package apt

import "golem/reconcilers/port"

var traits = port.Traits{
	Boot:      port.BootRule{Tree: port.Refuses, NotBooted: port.Works},
	Claims:    port.Claims{None: "the files belong to the programs that golem runs"},
	Path:      port.PathTraits{Change: port.NoPath},
	InTest:    port.AppliesInTest,
	IsPackage: true,
}
