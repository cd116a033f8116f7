package kernel

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// ModuleType returns the resource type of the kind kernel_module.
func ModuleType() *port.ResourceType { return ModuleReconciler.Type() }

// Hooks implements single.Resource.
func (m modules) Hooks() single.Hooks[Module] {
	return single.Hooks[Module]{
		Carry:    m.Carry,
		Compared: m.Compared,
		Settle:   m.Settle,
		Prepare:  m.Prepare,
		Adopt:    m.Adopt,
		InFile:   m.InFile,
	}
}

// ParameterType returns the resource type of the kind sysctl.
func ParameterType() *port.ResourceType {
	t := ParameterReconciler.Type()
	t.HarmsAtEnd = overridingFiles
	return t
}

// Hooks implements single.Resource.
func (p parameters) Hooks() single.Hooks[Parameter] {
	return single.Hooks[Parameter]{
		Compared: p.Compared,
		Prepare:  p.Prepare,
		Adopt:    p.Adopt,
		InFile:   p.InFile,
	}
}
