package kernel

import (
	"slices"
	"strings"

	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sysctl"
)

// The original of a parameter that golem first set in an image has no value, because the kernel was the builder's.
// This file finds that value after the boot.

// originalAfterBoot completes such an original if the boot has not applied golem's file. Otherwise it returns nil.
func originalAfterBoot(v single.View[Parameter]) *Parameter {
	lacksValue := v.Old != nil && !v.Found.There && !v.Left.There
	if !lacksValue || !v.Now.There || v.Now.Value == sysctl.KernelForm(v.Resource, valueOf(v.Old.Attrs), v.Now.Value) {
		return nil
	}
	found := v.Found
	found.There, found.Value, found.Along = true, v.Now.Value, v.Now.Along
	return &found
}

// valueWithoutGolem returns the value that a boot without golem's files gives a parameter: that of another file, or the
// kernel's default. The kernel tells the defaults of most network parameters, and of no others.
func valueWithoutGolem(w *port.World, v single.View[Parameter]) (value string, isKnown bool, err error) {
	all, err := assignments(w)
	if err != nil {
		return "", false, err
	}
	others := slices.DeleteFunc(all, func(a assignment) bool { return slices.Contains(filesOf(v.Resource), a.file) })
	if at := assigned(others, v.Resource); at.file != "" {
		return sysctl.KernelForm(v.Resource, at.value, v.Now.Value), true, nil
	}
	if w.Host.Root != "/" || !strings.HasPrefix(v.Resource, "net.") {
		return "", false, nil
	}
	value, isKnown = sysctl.NetworkDefault(v.Resource)
	isInherited := value == v.Now.Value // a new namespace copies some parameters from the host's
	return value, isKnown && !isInherited, nil
}
