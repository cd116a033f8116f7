package compose

import (
	"context"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/port"
)

// Docker gives a starting container the lowest free address, and a program like nginx looks a name up only at its own start.
// So a service restarts if one that it depends on gets another address. Only the run can tell whether that happens.

// addresses lists the container's IP addresses, each with its network. A stopped container has none.
func (in *inspection) addresses() (all []string) {
	for name, network := range in.NetworkSettings.Networks {
		for _, address := range []string{network.IPAddress, network.GlobalIPv6Address} {
			if address != "" {
				all = append(all, name+" "+address)
			}
		}
	}
	slices.Sort(all)
	return all
}

func (s service) addresses() (all []string) {
	for _, c := range s.Containers {
		all = append(all, c.Addresses...)
	}
	slices.Sort(all)
	return all
}

// mayMove reports whether the action of a service may give it another address than the one that other services know.
// Nobody knows the address of a new service, or needs that of a job.
func (c *change) mayMove(name string) bool {
	a, s := c.Actions[name], c.To.Services[name]
	if a == nil || a.Verb == verbStop || a.Verb == verbRemove {
		return false
	}
	before := c.From.Services[name]
	if len(a.earlier) > 0 {
		before.Containers = a.earlier
	}
	isJob := s.IsJob || before.has(statusDone)
	return before.exists() && !isJob && len(s.Networks) > 0
}

// restartDependents plans to restart each running service without an action, if it depends on a service for which hasMoved
// reports true. The services that depend on such a restarted one follow.
func (c *change) restartDependents(hasMoved func(dependent, name string) bool) {
	for _, dependent := range slices.Concat(c.To.startOrder()...) {
		if c.Actions[dependent] != nil || !c.From.Services[dependent].has(statusUp) {
			continue
		}
		needs := c.To.Services[dependent].Needs
		for _, name := range slices.Sorted(maps.Keys(needs)) {
			switch a := c.Actions[name]; {
			case a != nil && a.Verb == verbRestart && needs[name].Restart:
				c.act(dependent, verbRestart, name+" restarts")
			case c.mayMove(name) && hasMoved(dependent, name):
				c.act(dependent, verbRestart, name+" gets another address")
			}
		}
	}
}

// possibleRestarts returns the restarts that the run adds to the actions if every address changes, by service.
func (c *change) possibleRestarts() map[string]*action {
	worst := &change{From: c.From, To: c.To, Actions: map[string]*action{}}
	maps.Copy(worst.Actions, c.Actions)
	worst.restartDependents(func(string, string) bool { return true })
	maps.DeleteFunc(worst.Actions, func(name string, _ *action) bool { return c.Actions[name] != nil })
	return worst.Actions
}

// possibleChanges describes the possible restarts for the plan.
func (c *change) possibleChanges() (all []port.ServiceChange) {
	possible := c.possibleRestarts()
	for _, name := range slices.Sorted(maps.Keys(possible)) {
		all = append(all, port.ServiceChange{Name: name, Action: string(verbRestart), Reason: "only if " + strings.Join(possible[name].reasons, " or ")})
	}
	return all
}

// followAddresses adds the restarts that the new addresses of some started services call for.
func (o *operator) followAddresses(ctx context.Context, started []string) error {
	if !slices.ContainsFunc(started, o.mayMove) || len(o.possibleRestarts()) == 0 {
		return nil
	}
	now, err := o.observe(ctx)
	if err != nil {
		return err
	}
	o.restartDependents(func(dependent, name string) bool {
		addresses := now.Services[name].addresses()
		hasCrashed := len(addresses) == 0 // nginx would not start without the name
		return slices.Contains(started, name) && !hasCrashed && !slices.Equal(addresses, o.knownTo(dependent).Services[name].addresses())
	})
	return nil
}

// knownTo returns the version of the project whose addresses a running service has looked up. In an undo, that is the earlier
// version, unless the service has restarted since.
func (o *operator) knownTo(name string) project {
	if o.isUndo && o.From.Services[name].first().StartedAt == o.To.Services[name].first().StartedAt {
		return o.To
	}
	return o.From
}

// startFallenDependents plans to start each service that ran in an earlier version, and has not survived its restart for the new
// address of a service that then failed.
func (c *change) startFallenDependents(earlier project) {
	for name, was := range earlier.Services {
		now := c.From.Services[name]
		hasRestarted := was.has(statusUp) && now.first().StartedAt != was.first().StartedAt
		isDependent := len(c.To.Services[name].Needs) > 0 && c.Actions[name] == nil
		if isDependent && hasRestarted && now.has(statusDown) {
			c.act(name, verbStart, "it stopped after its restart")
		}
	}
}
