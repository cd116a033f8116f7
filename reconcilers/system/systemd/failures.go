package systemd

import "errors"

// IsConfigRejected reports whether a start or reload failed because the program rejected its configuration.
func IsConfigRejected(err error) bool {
	failed, isOfUnit := errors.AsType[*Error](err)
	return isOfUnit && failed.RejectsConfig()
}

// IsConfigRefused reports whether a server was neither restarted nor reloaded, because its configuration test failed.
func IsConfigRefused(err error) bool { return errors.As(err, new(*RefusedError)) }

// LostItsPort reports whether an error is that of a server which was serving, is down, and whose port another process has.
func LostItsPort(err error) bool {
	failed, isOfUnit := errors.AsType[*Error](err)
	return isOfUnit && failed.LostItsPort()
}
