package user

import "golem/reconcilers/port"

var _ = port.DeclareTraits(port.Traits{
	Kind:   &UserKind,
	Boot:   port.BootRule{Tree: port.Refuses, NotBooted: port.Works},
	Claims: port.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.AppliesInTest,
})

var _ = port.DeclareTraits(port.Traits{
	Kind:   &GroupKind,
	Boot:   port.BootRule{Tree: port.Refuses, NotBooted: port.Works},
	Claims: port.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.AppliesInTest,
})
