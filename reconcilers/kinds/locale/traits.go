package locale

import "golem/reconcilers/port"

var traits = port.Traits{
	Boot:   port.BootRule{Tree: port.WritesFiles, NotBooted: port.Works},
	Claims: port.Claims{None: "the system's tools keep the files, and change them too"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.AppliesInTest,
}
