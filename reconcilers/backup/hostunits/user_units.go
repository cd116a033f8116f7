package hostunits

import (
	"context"
	"errors"
	"maps"
	"slices"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
)

// sharedUserUnitDir has the holds of users' units. Root writes nothing into a home, so a hold applies to each user's unit of its name.
const sharedUserUnitDir = "/etc/systemd/user"

// systemsOf returns the names of services that are no user's units.
func systemsOf(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, user := checkpoint.CutUser(name)
		return user != ""
	})
}

// forEachUser calls work with the units of each user among some names of services. It skips a user whose systemd does not run.
// It returns the results of work as names of services.
func (s Checkpoints) forEachUser(ctx context.Context, names []string, work func(u Manager, units []string) ([]string, error)) (results []string, _ error) {
	byUser := map[string][]string{}
	for _, name := range names {
		if unit, user := checkpoint.CutUser(name); user != "" {
			byUser[user] = append(byUser[user], unit)
		}
	}
	var errs []error
	for _, user := range slices.Sorted(maps.Keys(byUser)) {
		manager, err := s.runningManagerOf(ctx, user)
		var units []string
		if manager != nil {
			units, err = work(Manager{world: s.World, user: manager}, byUser[user])
		}
		for _, unit := range units {
			results = append(results, checkpoint.UserUnit(unit, user))
		}
		errs = append(errs, err)
	}
	return results, errors.Join(errs...)
}

// runningManagerOf returns nil if there is no such user, or if the user's systemd does not run.
func (s Checkpoints) runningManagerOf(ctx context.Context, user string) (*systemd.Manager, error) {
	manager, err := passwd.ManagerOf(ctx, s.World, user)
	if manager == nil || err != nil {
		return nil, err
	}
	systemd.Invalidate(s.World)
	if runs, err := manager.Runs(ctx, s.World); !runs {
		return nil, err
	}
	return manager, nil
}
