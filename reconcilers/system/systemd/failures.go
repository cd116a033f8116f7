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

// Death returns the way in which a service has died after golem started or reloaded it, with the service's name. It is "" for any
// other error.
func Death(err error) string {
	if failed, isOfUnit := errors.AsType[*Error](err); isOfUnit && failed.death != "" {
		return failed.Unit + ": " + failed.death
	}
	return ""
}

// deathOf describes the end of a service that has failed in an action or in its watch, or returns "". A service that is only
// slow has not died, and a check starts none.
func deathOf(verb string, u *Unit, wasWatched bool) string {
	isAction := verb == "start" || verb == "restart" || verb == "reload"
	switch {
	case !isAction || u.Suffix() != "service" || u.Result == "timeout":
		return ""
	case u.Loops() || u.Active == "failed" || u.Active == "inactive":
		return resultText(u)
	case wasWatched && u.Restarts > 0: // systemd has started it again, and forgotten the result
		return "it ends again and again"
	}
	return ""
}
