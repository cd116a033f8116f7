package mount

import (
	"golem/reconcilers/host/linux"
	"golem/reconcilers/port"
)

// checkMaySwap stops a swap's leaf in an unprivileged container, where the kernel refuses swapon.
func checkMaySwap(w *port.World, now Swap) error {
	if isFaked := w.Host.Exec != nil; now.Used || isFaked || !linux.InUserNamespace() {
		return nil
	}
	return &port.UnavailableError{Err: refusal("path", "Swap cannot be used here",
		"an unprivileged container has the swap space of the machine that it runs on. Set it up there")}
}
