package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
)

// An operator runs the docker and compose commands that apply or undo a project's change.
type operator struct {
	client
	*change
	// isUndo makes the operator go on after a service has failed, and collect that in failures.
	isUndo    bool
	failures  []error
	mayRefuse []string // see waiter
	// savedConfig, if set, is read by compose in place of the project's files; see resolved.go.
	savedConfig []byte

	// patience, if set, replaces the leaf's timeout in waits for services.
	patience time.Duration

	now    project           // the containers as docker last listed them
	tagged map[string]string // the tags set so far, each with its image id
}

// takeDown removes obsolete services and networks. It also stops services that are planned to stop, whose port another
// service needs, or whose network is recreated.
func (o *operator) takeDown(ctx context.Context) error {
	changed := o.changedNetworks()
	for _, group := range slices.Backward(o.From.startOrder()) {
		var stop, remove []string
		for _, name := range group {
			a, s := o.Actions[name], o.From.Services[name]
			inChangedNetwork := slices.ContainsFunc(slices.Concat(s.Networks, o.To.Services[name].Networks), func(n string) bool { return slices.Contains(changed, n) })
			switch {
			case a == nil:
			case a.Verb == verbRemove:
				remove = append(remove, s.ids()...)
			case a.Verb == verbStop, a.FreesPort, inChangedNetwork:
				stop = append(stop, s.ids()...)
			}
		}
		if err := o.onContainers(ctx, "stop", slices.Concat(stop, remove)); err != nil {
			return err
		}
		if err := o.onContainers(ctx, "rm", remove); err != nil {
			return err
		}
	}
	if len(o.To.Services) == 0 {
		return unlessNoDocker(o.removeUnusedNetworks(ctx))
	}
	return o.removeNetworks(ctx, changed)
}

// onContainers runs a docker command like stop on some containers.
func (o *operator) onContainers(ctx context.Context, command string, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	if err := o.docker(ctx, append([]string{command}, ids...)...); err != nil {
		return fmt.Errorf("%s the containers of %s: %w", command, o.name, err)
	}
	return nil
}

func (o *operator) removeUnusedNetworks(ctx context.Context) error {
	return o.removeNetworks(ctx, slices.DeleteFunc(changedKeys(o.From.Networks, o.To.Networks), func(name string) bool { return o.To.Networks[name] != "" }))
}

// removeNetworks removes some of the project's networks. A network stays while any container runs in it.
func (o *operator) removeNetworks(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	existing, err := o.networks(ctx)
	if err != nil {
		return err
	}
	for _, name := range slices.DeleteFunc(existing, func(name string) bool { return !slices.Contains(names, name) }) {
		members, err := o.foreignMembers(ctx, name, project{})
		if err == nil && len(members) == 0 {
			err = o.docker(ctx, "network", "rm", name)
		}
		if err != nil {
			return fmt.Errorf("remove the network %s: %w", name, err)
		}
	}
	return nil
}

// bringUp creates, starts and restarts services, and waits until they are up. A service that docker has restarted meanwhile
// shows its new address only then, so its dependents get another round.
func (o *operator) bringUp(ctx context.Context) (err error) {
	var started []string
	for {
		if started, err = o.startRemaining(ctx, started); err != nil {
			return err
		}
		if err := o.tolerate(o.awaitStable(ctx)); err != nil || len(o.failures) > 0 {
			return err
		}
		planned := len(o.Actions)
		if err := o.tolerate(o.followAddresses(ctx, started)); err != nil || len(o.Actions) == planned {
			return err
		}
	}
}

// starting lists the services that the change starts, restarts or recreates.
func (c *change) starting() []string { return c.services(verbStart, verbRestart, verbRecreate) }

// startRemaining starts the services that are not among the started ones, each after the services that it depends on.
// It returns the longer list.
func (o *operator) startRemaining(ctx context.Context, started []string) ([]string, error) {
	for _, group := range o.To.startOrder() {
		remaining := lists.Without(o.starting(), started) // followAddresses may have added some
		group = slices.DeleteFunc(group, func(name string) bool { return !slices.Contains(remaining, name) })
		if err := o.tolerate(o.awaitDependencies(ctx, group)); err != nil {
			return nil, err
		}
		if err := o.tolerate(o.startGroup(ctx, group)); err != nil {
			return nil, err
		}
		if err := o.tolerate(o.followAddresses(ctx, group)); err != nil {
			return nil, err
		}
		started = append(started, group...)
	}
	return started, o.removeUnusedNetworks(ctx)
}

// awaitDependencies waits until the conditions in the depends_on of some services hold.
func (o *operator) awaitDependencies(ctx context.Context, names []string) error {
	conditions := map[string]string{}
	for _, name := range names {
		for other, tie := range o.To.Services[name].Needs {
			_, isActive := o.To.Services[other]
			if isActive && (tie.Condition == conditionHealthy || tie.Condition == conditionCompleted) {
				conditions[other] = tie.Condition
			}
		}
	}
	return o.await(ctx, conditions)
}

// awaitStable sleeps for the duration that the scroll sets in stays_up. It then waits until the started services are up.
func (o *operator) awaitStable(ctx context.Context) error {
	conditions := map[string]string{}
	for _, name := range o.starting() {
		if !o.To.Services[name].has(statusDown) {
			conditions[name] = conditionHealthy
		}
	}
	if len(conditions) == 0 {
		o.now = o.From
		return nil
	}
	if err := o.w.Host.Wait(ctx, o.w.UpTime); err != nil {
		return err
	}
	return o.await(ctx, conditions)
}

// await waits until each of some services meets its condition. An earlier image gets no time to migrate.
func (o *operator) await(ctx context.Context, conditions map[string]string) error {
	if len(conditions) == 0 {
		return nil
	}
	w := waiter{
		client: o.client, defined: o.To.Services, conditions: conditions,
		timeout: cmp.Or(o.patience, o.w.Timeout), earlierImages: map[string]string{}, mayRefuse: o.mayRefuse, notJobs: o.notJobs(),
	}
	for name, a := range o.Actions {
		mayHaveData := a.Replaced.ID != "" || a.replacesPrunedImage() || o.Restores
		isUpdate := !o.isUndo && !o.w.RollsBack
		if mayHaveData && o.creates(name) && isUpdate {
			w.earlierImages[name] = a.Replaced.ID
		}
	}
	err := w.run(ctx)
	o.now = w.now
	return err
}

// tolerate returns err, except during an undo: it then adds err to o.failures and returns nil, so that the undo restores
// as many services as it can.
func (o *operator) tolerate(err error) error {
	if err == nil || !o.isUndo {
		return err
	}
	o.failures = append(o.failures, err)
	return nil
}

// An upCall is one call of `compose up`.
type upCall struct {
	flags    []string
	services []string
	images   map[string]string // the image id that each tag must point at during the call
}

// startGroup performs the actions of services that do not depend on each other.
func (o *operator) startGroup(ctx context.Context, names []string) error {
	var calls []*upCall
	var restartsWithHooks []string
	existing := map[verb][]string{}
	for _, name := range names {
		a, image := o.Actions[name], o.To.Services[name].Image
		switch hasHooks := o.To.Services[name].hasHooks(); {
		case o.creates(name):
		case !hasHooks:
			existing[a.Verb] = append(existing[a.Verb], o.From.Services[name].ids()...)
			continue
		case a.Verb == verbRestart:
			restartsWithHooks = append(restartsWithHooks, name)
			continue
		}
		if err := o.reattachVolumes(ctx, name); err != nil {
			return err
		}
		flags := o.upFlags(name)
		at := slices.IndexFunc(calls, func(c *upCall) bool {
			return slices.Equal(c.flags, flags) && cmp.Or(c.images[image], a.ImageID) == a.ImageID
		})
		if at < 0 {
			at, calls = len(calls), append(calls, &upCall{flags: flags, images: map[string]string{}})
		}
		calls[at].services, calls[at].images[image] = append(calls[at].services, name), a.ImageID
	}
	errs := []error{o.onContainers(ctx, "restart", existing[verbRestart]), o.onContainers(ctx, "start", existing[verbStart])}
	if len(restartsWithHooks) > 0 {
		err := o.compose(ctx, append([]string{"restart", "--no-deps"}, restartsWithHooks...)...)
		errs = append(errs, host.Wrap(err, "restart", strings.Join(restartsWithHooks, ",")))
	}
	for _, call := range calls {
		errs = append(errs, o.up(ctx, call))
	}
	return errors.Join(errs...)
}

// hasHooks reports whether a service has commands that only compose runs, and docker does not.
func (s service) hasHooks() bool {
	return s.Settings["pre_start"]+s.Settings["post_start"]+s.Settings["pre_stop"] != ""
}

// isCreatedByRestore reports whether the step's restore has created a service's containers, and filled their anonymous volumes.
func (o *operator) isCreatedByRestore(name string) bool {
	return o.Restores && !o.isUndo && !o.From.Services[name].exists()
}

func (o *operator) upFlags(name string) []string {
	start, recreate := "--detach", "--force-recreate"
	if o.To.Services[name].has(statusDown) { // an undo restores a stopped service
		start = "--no-start"
	}
	if o.Actions[name].Verb == verbStart && o.From.Services[name].exists() { // the present containers stay
		recreate = "--no-recreate"
	}
	if o.isCreatedByRestore(name) {
		return []string{start} // compose 1.29 may not pass their anonymous volumes to new containers
	}
	return []string{start, recreate}
}

// up runs `compose up` for only the services in the call, with the images that the plan chose.
func (o *operator) up(ctx context.Context, call *upCall) error {
	for name, id := range call.images {
		if err := o.setTag(ctx, name, id); err != nil {
			return err
		}
	}
	args := []string{"up", "--no-deps", "--no-build"}
	isVersion1, err := o.isVersion1(ctx)
	if err != nil {
		return err
	}
	if !isVersion1 { // compose v1 ignores pull_policy
		args = append(args, "--pull=never")
	}
	if err := o.compose(ctx, slices.Concat(args, call.flags, call.services)...); err != nil {
		return fmt.Errorf("start %s: %w", phrases.AndList(call.services), err)
	}
	return nil
}

// setTag makes one of the change's image names refer to an image. It does nothing for an empty id.
func (o *operator) setTag(ctx context.Context, name, id string) error {
	tag, isListed := o.Tags[name]
	if id == "" || !isListed || cmp.Or(o.tagged[name], tag.Before) == id {
		return nil
	}
	if o.tagged == nil {
		o.tagged = map[string]string{}
	}
	o.tagged[name] = id
	return o.images().SetTag(ctx, name, id)
}

// reattachVolumes gives a service back the anonymous volumes of its earlier containers. Compose passes such volumes only
// from a container to its successor, so golem creates a predecessor that never runs.
func (o *operator) reattachVolumes(ctx context.Context, name string) error {
	if o.isCreatedByRestore(name) {
		return nil
	}
	a, now := o.Actions[name], o.From.Services[name]
	for _, earlier := range a.earlier {
		var present container
		if at := slices.IndexFunc(now.Containers, func(c container) bool { return c.Number == earlier.Number }); at >= 0 {
			present = now.Containers[at]
		}
		anonymous := slices.DeleteFunc(slices.Clone(earlier.Mounts), func(m mount) bool { return !m.isAnonymous() })
		if !slices.ContainsFunc(anonymous, func(m mount) bool { return !slices.Contains(present.Mounts, m) }) {
			continue
		}
		if present.ID != "" {
			if err := cmp.Or(o.onContainers(ctx, "stop", []string{present.ID}), o.onContainers(ctx, "rm", []string{present.ID})); err != nil {
				return err
			}
		}
		args := []string{
			"create", "--name=" + earlier.Name, "--network=none", "--label=" + labelProject + "=" + o.name, "--label=" + labelService + "=" + name,
			"--label=" + labelNumber + "=" + earlier.Number, "--label=" + labelOneOff + "=False", "--label=" + labelHash + "=golem",
		}
		for _, m := range anonymous {
			args = append(args, "--volume="+m.Source+":"+m.Target)
		}
		if err := o.docker(ctx, append(args, cmp.Or(a.ImageID, o.To.Services[name].Image), "never-started")...); err != nil {
			return fmt.Errorf("give %s its anonymous volumes back: %w", name, err)
		}
	}
	return nil
}
