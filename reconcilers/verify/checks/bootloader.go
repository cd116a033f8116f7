package checks

import (
	"golem/reconcilers/host"
	"golem/reconcilers/system/grub"
)

// A BootLoader reports which kernel a host boots next. It can select a new kernel for one boot only, to test that kernel.
type BootLoader = grub.Loader

// ReadBootLoader reads the state of a host's boot loader.
func ReadBootLoader(h *host.Host) *BootLoader { return grub.Read(h) }
