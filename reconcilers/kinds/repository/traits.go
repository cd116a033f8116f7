package repository

import (
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

var traits = port.Traits{
	Boot:   port.BootRule{Tree: port.WritesFiles, NotBooted: port.Works},
	Claims: port.Claims{Writes: filesOf},
	Path:   port.PathTraits{Change: port.NoPath, Changed: port.CompareStates(filesIn)},
	InTest: port.AppliesInTest,
}

func filesIn(name string, a Archive) map[string]host.Node {
	return map[string]host.Node{sourceFile(name): a.Source.Node, keyFile(name): a.Key.Node, authFile(name): a.Auth.Node}
}
