// Package legacy lets deprecated functions of host and port call packages that import them.
package legacy

import "reflect"

// Package reconcilers sets these functions when it is initialized. Their argument is a *host.Host.
var (
	Facts               func(host any) map[string]any
	Hostname, MachineID func(host any) string
)

// PendingPackages is set in the same way. Its argument is a *port.World.
var PendingPackages = func(any) []string { return nil }

// As implements the method As of an error whose type moved. It lets errors.As find the error by the former type, which is
// defined as the new one.
func As(err error, target any) bool {
	from, to := reflect.ValueOf(err), reflect.ValueOf(target).Elem()
	if to.Kind() != reflect.Pointer || to.Type().Elem().Name() != from.Type().Elem().Name() || !from.CanConvert(to.Type()) {
		return false
	}
	to.Set(from.Convert(to.Type()))
	return true
}
