package backup

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	"golem/reconcilers/backup/hostunits"
	"golem/reconcilers/backup/interlock"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/system/stopped"
)

// A unitManager stops and starts the host's units and containers. hostunits.Manager is the real one, and documents the methods.
type unitManager interface {
	RunningOf(ctx context.Context, name string) ([]string, error)
	IsUnknown(ctx context.Context, name string) bool
	Stop(ctx context.Context, running []string) (killed []string, err error)
	Start(ctx context.Context, stopped []string, options ...string) error
	RanSince(ctx context.Context, names []string, since time.Time) ([]string, error)
	ImagesOf(ctx context.Context, project string) (projectImages, error)
	AnonymousVolumesOf(ctx context.Context, project string) ([]compose.AnonymousVolume, error)
	MainPID(ctx context.Context, unit string) (string, error)
	Describe(ctx context.Context, unit string) (hostunits.Service, error)
	Containers(ctx context.Context, engine string) ([]hostunits.Container, error)
	StopsWith(ctx context.Context, c hostunits.Container) ([]string, error)
	StopServer(ctx context.Context, c hostunits.Container, pid int, signal syscall.Signal, patience time.Duration) (killed []string, err error)
	ForgetFailure(ctx context.Context, unit string) error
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
func (s *stopper) find(ctx context.Context, lines []string) ([]string, error) {
	return hostunits.FindRunning(ctx, s.units.RunningOf, lines)
}

// stopFound stops the result of find, and names each unit or container that had to be killed.
func (s *stopper) stopFound(ctx context.Context, running []string) error {
	return s.stopWith(ctx, running, s.units.Stop)
}

// stopWith is stopFound with another way to stop.
func (s *stopper) stopWith(ctx context.Context, running []string, stop func(context.Context, []string) (killed []string, _ error)) error {
	if len(running) == 0 {
		return nil
	}
	if err := s.record.add(stoppedFile, running...); err != nil {
		return err
	}
	s.out.beginf("Stopping %s", stopped.List(running))
	killed, err := stop(ctx, running)
	for _, name := range killed {
		s.out.sayf("%s", hostunits.DescribeKill(name, running))
	}
	return err
}

// warnOfUnknownUnits finds a mistyped name in stop. A unit may also be gone for good, so that is no fault.
func (s *stopper) warnOfUnknownUnits(ctx context.Context, lines []string) {
	for name := range strings.FieldsSeq(strings.Join(lines, " ")) {
		if s.units.IsUnknown(ctx, name) {
			s.out.sayf("stop names %s, but this host has no such unit.", name)
		}
	}
}

// start starts the recorded units, even after an interrupt. It forgets a unit that does not start, which would otherwise
// fail all later backups.
func (s *stopper) start(ctx context.Context, options ...string) error {
	err := errors.Join(s.units.Start(context.WithoutCancel(ctx), s.record.lines(stoppedFile), options...), s.record.remove(stoppedFile))
	if err != nil {
		return failf("A stopped program did not start again: %s.", causeOf(err))
	}
	return nil
}

// forgetFailedNight clears the failure of the timer's unit, which `golem status` would report even after a good backup by hand.
func (s *stopper) forgetFailedNight(ctx context.Context) error {
	return s.units.ForgetFailure(ctx, interlock.TimerService)
}
