package repository

import (
	"golem/internal/boot"
	"golem/internal/traits"
	"golem/reconcilers/host"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &Kind,
	Boot:   boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.Works},
	Claims: traits.Claims{Writes: Kind.Writes},
	Path:   traits.Path{Change: traits.NoPath, Changed: traits.CompareStates(filesIn)},
	InTest: traits.AppliesInTest,
})

func filesIn(name string, a Archive) map[string]host.Node {
	return map[string]host.Node{sourceFile(name): a.Source.Node, keyFile(name): a.Key.Node, authFile(name): a.Auth.Node}
}
