package hostname

import (
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var traits = port.Traits{
	Boot:   port.BootRule{Tree: port.WritesFiles, NotBooted: port.WritesFiles}, // the boot reads the file
	Claims: port.Claims{Writes: writtenFiles},                                  // so backups and checkpoints take the file for no data
	Path:   port.PathTraits{Change: port.NoPath, Changed: port.CompareStates(filesIn)},
	InTest: port.AppliesInTest,
}

// filesIn lets a trigger by path fire for a change of the file, but not for one of the kernel's name alone.
func filesIn(_ string, s State) map[string]host.Node { return map[string]host.Node{file: s.Node} }

func writtenFiles(*scrolls.Glyph) []string { return []string{file} }
