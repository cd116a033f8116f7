package backup

import (
	"context"
	"errors"
	"strings"
)

// A unitManager stops and starts the host's units and containers.
type unitManager interface {
	// runningOf returns the running units or containers that stop with a name, including the units that require it.
	// The name compose:PROJECT means the containers of that project.
	runningOf(ctx context.Context, name string) ([]string, error)
	// isUnknown reports whether the host surely has no unit of a name.
	isUnknown(ctx context.Context, name string) bool
	// stop and start take the results of runningOf. The options are those of systemctl.
	stop(ctx context.Context, running []string) error
	start(ctx context.Context, stopped []string, options ...string) error
	mainPID(ctx context.Context, unit string) (string, error)
	// forgetFailure resets a unit, if it has failed.
	forgetFailure(ctx context.Context, unit string) error
}

// A stopper stops units for a while. It first records them in a folder, so that they start again even after a kill.
type stopper struct {
	units  unitManager
	record *folder
	out    *output
}

// stop stops those of some units that run. Each line may have several names.
func (s *stopper) stop(ctx context.Context, lines []string) error {
	var running []string
	var err error
	for name := range strings.FieldsSeq(strings.Join(lines, " ")) {
		found, findErr := s.units.runningOf(ctx, name)
		running, err = append(running, found...), errors.Join(err, findErr)
	}
	if len(running) == 0 {
		return err
	}
	if err := s.record.add(stoppedFile, running...); err != nil {
		return err
	}
	return errors.Join(err, s.units.stop(ctx, running))
}

// warnOfUnknownUnits finds a mistyped name in stop. A unit may also be gone for good, so that is no fault.
func (s *stopper) warnOfUnknownUnits(ctx context.Context, lines []string) {
	for name := range strings.FieldsSeq(strings.Join(lines, " ")) {
		if s.units.isUnknown(ctx, name) {
			s.out.sayf("stop names %s, but this host has no such unit.", name)
		}
	}
}

// start starts the recorded units, even after an interrupt. It forgets a unit that does not start, which would otherwise
// fail all later backups.
func (s *stopper) start(ctx context.Context, options ...string) error {
	err := errors.Join(s.units.start(context.WithoutCancel(ctx), s.record.lines(stoppedFile), options...), s.record.remove(stoppedFile))
	if err != nil {
		return failf("A stopped program did not start again: %s.", causeOf(err))
	}
	return nil
}

// forgetFailedNight clears the failure of the timer's unit, which `golem status` would report even after a good backup by hand.
func (s *stopper) forgetFailedNight(ctx context.Context) error {
	return s.units.forgetFailure(ctx, "golem-restic.service")
}
