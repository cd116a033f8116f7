package database

import "golem/reconcilers/port"

var _ = port.DeclareTraits(port.Traits{
	Kind:   &DatabaseKind,
	Boot:   port.BootRule{Tree: port.Refuses, NotBooted: port.Waits},
	Claims: port.Claims{None: "the files belong to the programs that golem runs"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.MayUseContainers,
})

var _ = port.DeclareTraits(port.Traits{
	Kind:   &UserKind,
	Boot:   port.BootRule{Tree: port.Refuses, NotBooted: port.Waits},
	Claims: port.Claims{None: "the files belong to the programs that golem runs"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.MayUseContainers,
})
