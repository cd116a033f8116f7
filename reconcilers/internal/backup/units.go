package backup

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/internal/backup/interlock"
	"golem/reconcilers/internal/backup/stopped"
)

// A unitManager stops and starts the host's units and containers.
type unitManager interface {
	// runningOf returns the running units or containers that stop with a name. That includes the units that require it, and
	// their sockets, timers and paths. The name compose:PROJECT means the containers of that project.
	runningOf(ctx context.Context, name string) ([]string, error)
	// isUnknown reports whether the host surely has no unit of a name.
	isUnknown(ctx context.Context, name string) bool
	// stop and start take the results of runningOf. stop returns the ones that it had to kill. The options are those of systemctl.
	stop(ctx context.Context, running []string) (killed []string, err error)
	start(ctx context.Context, stopped []string, options ...string) error
	// ranSince takes names and results of runningOf, and returns the units and containers that have run since a time.
	ranSince(ctx context.Context, names []string, since time.Time) ([]string, error)
	// imagesOf returns the images of a compose project.
	imagesOf(ctx context.Context, project string) (projectImages, error)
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
	running, err := s.find(ctx, lines)
	return errors.Join(err, s.stopFound(ctx, running))
}

// find returns the units and containers that stop would stop. After an error, the list is usable but incomplete.
func (s *stopper) find(ctx context.Context, lines []string) (running []string, err error) {
	for name := range strings.FieldsSeq(strings.Join(lines, " ")) {
		found, findErr := s.units.runningOf(ctx, name)
		found = slices.DeleteFunc(found, func(unit string) bool { return slices.Contains(running, unit) })
		running, err = append(running, found...), errors.Join(err, findErr)
	}
	return running, err
}

// stopFound stops the result of find, and names each unit or container that had to be killed.
func (s *stopper) stopFound(ctx context.Context, running []string) error {
	if len(running) == 0 {
		return nil
	}
	if err := s.record.add(stoppedFile, running...); err != nil {
		return err
	}
	s.out.beginf("Stopping %s", stopped.List(running))
	killed, err := s.units.stop(ctx, running)
	for _, name := range killed {
		s.out.sayf("%s", describeKill(name, running))
	}
	return err
}

// describeKill returns the sentences on a unit or container that had to be killed. Only a unit has its name in running.
func describeKill(name string, running []string) string {
	setting := "stop_grace_period"
	if slices.Contains(running, name) {
		setting = "TimeoutStopSec"
	}
	return name + " did not stop in time, and was killed. Its files are as after a crash. Give it a longer " + setting + "."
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
	return s.units.forgetFailure(ctx, interlock.TimerService)
}
