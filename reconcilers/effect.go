package reconcilers

import (
	"context"
	"errors"

	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/verify/effect"
)

// These aliases export the checks of internal/verify/effect to plan, apply and status. The checks find changes that
// have no effect, like a configuration file that its running service has not loaded.
type (
	// A Forecast predicts which changes of a plan will not take effect.
	Forecast = effect.Forecast
	// A Monitor finds out which changes of a run took effect.
	Monitor = effect.Monitor
	// A NotInEffect is a warning that a change is not in effect.
	NotInEffect = effect.Finding
	// An OmittedTrigger is a restart or a command that a run does not trigger, because the run removes its glyph.
	OmittedTrigger = effect.Omitted
	// A LoggedError is a new error in the log of a unit that golem started, restarted or reloaded.
	LoggedError = effect.LoggedError
	// A PortChange has the ports that a service opened or closed during a run.
	PortChange = effect.PortChange
)

// NewForecast returns the Forecast for one plan; see effect.NewForecast.
func NewForecast(w *port.World, stored string, ignore []string, hasScroll bool) *Forecast {
	return effect.NewForecast(w, stored, ignore, hasScroll)
}

// StillNotInEffect returns, by scroll, the services that have not loaded a declared file yet; see effect.Status.
func StillNotInEffect(ctx context.Context, w *port.World, stored string, ignore []string) map[string][]NotInEffect {
	return effect.Status(ctx, w, stored, ignore)
}

// ConfigRejected reports whether a start or reload failed because the program rejected its configuration.
func ConfigRejected(err error) bool {
	failed, isOfUnit := errors.AsType[*systemd.Error](err)
	return isOfUnit && failed.RejectsConfig()
}
