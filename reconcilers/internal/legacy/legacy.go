// Package legacy lets deprecated functions of host and port call packages that import them.
package legacy

// Package reconcilers sets these functions when it is initialized. Their argument is a *host.Host.
var (
	Facts               func(host any) map[string]any
	Hostname, MachineID func(host any) string
)

// PendingPackages is set in the same way. Its argument is a *port.World.
var PendingPackages = func(any) []string { return nil }
