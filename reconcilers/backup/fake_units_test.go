package backup

import (
	"context"
	"maps"
	"slices"
	"time"

	"golem/reconcilers/kinds/compose"
)

// fakeUnits simulates systemd and docker.
type fakeUnits struct {
	rig       *rig
	isRunning map[string]bool // has each unit of the host
	volumes   []compose.AnonymousVolume
}

func (u *fakeUnits) running() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(u.isRunning)), func(name string) bool { return !u.isRunning[name] })
}

func (u *fakeUnits) RunningOf(_ context.Context, name string) ([]string, error) {
	if !u.isRunning[name] {
		return nil, nil
	}
	return []string{name}, nil
}

func (u *fakeUnits) IsUnknown(_ context.Context, name string) bool {
	_, isKnown := u.isRunning[name]
	return !isKnown
}

func (u *fakeUnits) set(ctx context.Context, names []string, isRunning bool) error {
	return u.rig.call(ctx, func() error {
		for _, name := range names {
			u.isRunning[name] = isRunning
		}
		return nil
	})
}

func (u *fakeUnits) Stop(ctx context.Context, running []string) (killed []string, _ error) {
	return nil, u.set(ctx, running, false)
}

func (u *fakeUnits) RanSince(_ context.Context, names []string, _ time.Time) ([]string, error) {
	return slices.DeleteFunc(u.running(), func(name string) bool { return !slices.Contains(names, name) }), nil
}

func (u *fakeUnits) Start(ctx context.Context, stopped []string, _ ...string) error {
	return u.set(ctx, stopped, true)
}

func (u *fakeUnits) ImagesOf(context.Context, string) (projectImages, error) { return nil, nil }

func (u *fakeUnits) AnonymousVolumesOf(context.Context, string) ([]compose.AnonymousVolume, error) {
	return u.volumes, nil
}

func (u *fakeUnits) MainPID(context.Context, string) (string, error) { return "0", nil }

func (u *fakeUnits) ForgetFailure(context.Context, string) error { return nil }
