package kernel

import (
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

var _ = port.DeclareTraits(port.Traits{
	Kind:   &ParameterKind,
	Boot:   port.BootRule{Tree: port.WritesFiles, NotBooted: port.WritesFiles},
	Claims: port.Claims{Writes: ParameterKind.Writes},
	Path:   port.PathTraits{Change: port.NoPath, Changed: port.CompareStates(filesInParameter)},
	InTest: port.NeedsKernel,
})

var _ = port.DeclareTraits(port.Traits{
	Kind:   &ModuleKind,
	Boot:   port.BootRule{Tree: port.WritesFiles, NotBooted: port.WritesFiles},
	Claims: port.Claims{Writes: ModuleKind.Writes},
	Path:   port.PathTraits{Change: port.NoPath, Changed: port.CompareStates(filesInModule)},
	InTest: port.NeedsKernel,
})

func filesInParameter(name string, p Parameter) map[string]host.Node {
	return map[string]host.Node{parameterFile(name): p.Node, lateFile(name): p.late().Node}
}

func filesInModule(name string, m Module) map[string]host.Node {
	return map[string]host.Node{moduleFile(name): m.Node}
}
