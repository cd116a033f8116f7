package dataset

import "golem/reconcilers/port"

var traits = port.Traits{
	Boot:   port.BootRule{Tree: port.Works, NotBooted: port.Works},
	Claims: port.Claims{None: "it brings a glyph for its file"},
	Path:   port.PathTraits{Change: port.NoPath},
	InTest: port.AppliesInTest,
}
