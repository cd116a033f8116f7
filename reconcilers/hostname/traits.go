package hostname

import (
	"golem/internal/boot"
	"golem/internal/traits"
	"golem/reconcilers/host"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &Kind,
	Boot:   boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles}, // the boot reads the file
	Claims: traits.Claims{Writes: Kind.Writes},                             // so backups and checkpoints take the file for no data
	Path:   traits.Path{Change: traits.NoPath, Changed: traits.CompareStates(filesIn)},
	InTest: traits.AppliesInTest,
})

// filesIn lets a trigger by path fire for a change of the file, but not for one of the kernel's name alone.
func filesIn(_ string, s State) map[string]host.Node { return map[string]host.Node{file: s.Node} }
