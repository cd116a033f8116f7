package kernel

import (
	"golem/internal/boot"
	"golem/internal/traits"
	"golem/reconcilers/host"
)

var _ = traits.Declare(traits.Traits{
	Kind:   &ParameterKind,
	Boot:   boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles},
	Claims: traits.Claims{Writes: ParameterKind.Writes},
	Path:   traits.Path{Change: traits.NoPath, Changed: traits.CompareStates(filesInParameter)},
	InTest: traits.NeedsKernel,
})

var _ = traits.Declare(traits.Traits{
	Kind:   &ModuleKind,
	Boot:   boot.Rule{Tree: boot.WritesFiles, NotBooted: boot.WritesFiles},
	Claims: traits.Claims{Writes: ModuleKind.Writes},
	Path:   traits.Path{Change: traits.NoPath, Changed: traits.CompareStates(filesInModule)},
	InTest: traits.NeedsKernel,
})

func filesInParameter(name string, p Parameter) map[string]host.Node {
	return map[string]host.Node{parameterFile(name): p.Node, lateFile(name): p.late().Node}
}

func filesInModule(name string, m Module) map[string]host.Node {
	return map[string]host.Node{moduleFile(name): m.Node}
}
