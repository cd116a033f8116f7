package user

import "golem/reconcilers/port"

var userTraits = port.Traits{
	Boot:   port.BootRule{Tree: port.Refuses, NotBooted: port.Works},
	Claims: port.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.AppliesInTest,

	IsAccount: true,
}

var groupTraits = port.Traits{
	Boot:   port.BootRule{Tree: port.Refuses, NotBooted: port.Works},
	Claims: port.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.AppliesInTest,
}
