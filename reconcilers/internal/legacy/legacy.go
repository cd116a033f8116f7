// Package legacy lets the deprecated methods of host.Host call package facts, which imports package host.
package legacy

// Package reconcilers sets these functions when it is initialized. Their argument is a *host.Host.
var (
	Facts               func(host any) map[string]any
	Hostname, MachineID func(host any) string
)
