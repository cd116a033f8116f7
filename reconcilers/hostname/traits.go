package hostname

import (
	"golem/internal/boot"
	"golem/internal/traits"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &Kind,
	Boot:   boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles}, // the boot reads the file
	Claims: traits.Claims{Writes: Kind.Writes},                             // so backups and checkpoints take the file for no data
	Path:   traits.Path{Change: traits.NoPath},
	InTest: traits.AppliesInTest,
})
