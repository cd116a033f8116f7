package database

import "golem/reconcilers/port"

var databaseTraits = port.Traits{
	Boot:   port.BootRule{Tree: port.Refuses, NotBooted: port.Waits},
	Claims: port.Claims{None: "the files belong to the programs that golem runs"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.MayUseContainers,
}

var userTraits = port.Traits{
	Boot:   port.BootRule{Tree: port.Refuses, NotBooted: port.Waits},
	Claims: port.Claims{None: "the files belong to the programs that golem runs"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.MayUseContainers,

	IsAccount: true,
}
