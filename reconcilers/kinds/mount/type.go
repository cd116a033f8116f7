package mount

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// MountType returns the resource type of the kind mount.
func MountType() *port.ResourceType {
	t := MountReconciler.Type()
	t.Flush = rebindFiles
	return t
}

// Hooks implements single.Resource.
func (m mounts) Hooks() single.Hooks[Mount] {
	return single.Hooks[Mount]{
		NamesPaths:  true,
		Compared:    m.Compared,
		Verify:      m.Verify,
		Stays:       m.Stays,
		AfterReboot: m.AfterReboot,
		Settle:      m.Settle,
		Prepare:     m.Prepare,
		Adopt:       m.Adopt,
	}
}

// SwapType returns the resource type of the kind swap.
func SwapType() *port.ResourceType { return SwapReconciler.Type() }

// Hooks implements single.Resource.
func (s swaps) Hooks() single.Hooks[Swap] {
	return single.Hooks[Swap]{
		NamesPaths: true,
		Settle:     s.Settle,
		Prepare:    s.Prepare,
		Adopt:      s.Adopt,
	}
}
