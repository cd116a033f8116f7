package sysctl

import (
	"os"

	"golem/reconcilers/host/linux"
)

// NetworkDefault reads a parameter in a new network namespace. That takes root, and a parameter that each namespace has.
func NetworkDefault(name string) (value string, isKnown bool) {
	linux.OnOwnThread(func() {
		if linux.Unshare(linux.CLONE_NEWNET) == nil {
			text, err := os.ReadFile("/proc/sys/" + Exchanged(name))
			value, isKnown = Plain(string(text)), err == nil
		}
	})
	return value, isKnown
}
