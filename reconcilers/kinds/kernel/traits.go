package kernel

import (
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var parameterTraits = port.Traits{
	Boot:   port.BootRule{Tree: port.WritesFiles, NotBooted: port.WritesFiles},
	Claims: port.Claims{Writes: filesOfParameter},
	Path:   port.PathTraits{Change: port.NoPath, Changed: port.CompareStates(filesInParameter)},
	InTest: port.NeedsKernel,
}

var moduleTraits = port.Traits{
	Boot:   port.BootRule{Tree: port.WritesFiles, NotBooted: port.WritesFiles},
	Claims: port.Claims{Writes: filesOfModule},
	Path:   port.PathTraits{Change: port.NoPath, Changed: port.CompareStates(filesInModule)},
	InTest: port.NeedsKernel,
}

func filesInParameter(name string, p Parameter) map[string]host.Node {
	return map[string]host.Node{parameterFile(name): p.Node, lateFile(name): p.late().Node}
}

func filesInModule(name string, m Module) map[string]host.Node {
	return map[string]host.Node{moduleFile(name): m.Node}
}

func filesOfParameter(g *scrolls.Glyph) []string { return filesOf(nameOf(g.Attrs)) }

func filesOfModule(g *scrolls.Glyph) []string { return []string{moduleFile(moduleOf(g.Attrs))} }
