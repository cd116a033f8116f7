//go:build !linux

package facts

import "golem/reconcilers/host"

// defaultRoute returns no route, because golem manages only Linux hosts.
func defaultRoute(*host.Host) exit { return exit{} }
