package compose

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A backup or restore stops a project's containers for a while. It does so in the order of depends_on, as an apply does.
// It starts exactly the containers that it has stopped: `compose start` would also repeat a finished migration.

// shortID is the length of a container's id in `docker ps`.
const shortID = 12

// killedCode is the exit code after SIGKILL, which docker sends at the end of stop_grace_period.
const killedCode = 137

// RunningContainers returns the ids of a project's running containers. It also reads the project's order, so that
// StopContainers and StartContainers lose no time.
func RunningContainers(ctx context.Context, w *port.World, name string) (ids []string, _ error) {
	c := client{w, name}
	now, err := c.observe(ctx)
	for _, k := range now.containers() {
		if k.Status == statusUp {
			ids = append(ids, k.ID[:shortID])
		}
	}
	if len(ids) > 0 {
		c.dependencies(ctx, now.invocation)
	}
	return ids, err
}

// ServiceOf returns the project and the service in a container's labels, or "" if the container is none of a service.
func ServiceOf(labels map[string]string) (project, service string) {
	if labels[labelOneOff] != "False" {
		return "", ""
	}
	return labels[labelProject], labels[labelService]
}

// RunningDependents returns the ids of a project's running containers that need a service, directly or not.
func RunningDependents(ctx context.Context, w *port.World, name, needed string) (ids []string, _ error) {
	c := client{w, name}
	now, err := c.observe(ctx)
	if err != nil {
		return nil, err
	}
	needs := c.dependencies(ctx, now.invocation)
	for _, service := range now.names() {
		_, isDependent := needs[service][needed]
		for _, k := range now.Services[service].Containers {
			if isDependent && k.Status == statusUp {
				ids = append(ids, k.ID[:shortID])
			}
		}
	}
	return ids, nil
}

// StopContainers stops containers of any projects, each before the services that it needs. It returns the names of the ones
// that docker had to kill.
func StopContainers(ctx context.Context, w *port.World, ids []string) (killed []string, _ error) {
	all, err := operatorsFor(ctx, w, ids)
	for _, o := range all {
		for _, group := range slices.Backward(o.To.startOrder()) {
			err = errors.Join(err, o.onContainers(ctx, "stop", o.To.idsOf(group)))
		}
		now, observeErr := o.observe(ctx)
		err = errors.Join(err, observeErr)
		for _, k := range now.containers() {
			if isAmong(ids, k) && k.details.State.ExitCode == killedCode {
				killed = append(killed, k.Name)
			}
		}
	}
	return killed, err
}

// StartContainers starts containers of any projects, each after the services that it needs. It waits up to patience for a
// condition like service_healthy. If that fails, it starts the others all the same. It skips containers that are gone.
func StartContainers(ctx context.Context, w *port.World, ids []string, patience time.Duration) error {
	all, err := operatorsFor(ctx, w, ids)
	for _, o := range all {
		o.patience = patience
		for _, group := range o.To.startOrder() {
			err = errors.Join(err, o.awaitDependencies(ctx, group), o.onContainers(ctx, "start", o.To.idsOf(group)))
		}
	}
	return err
}

// StartedSince returns the names of a project's containers that run, or have started since a time.
func StartedSince(ctx context.Context, w *port.World, name string, since time.Time) (names []string, _ error) {
	now, err := client{w, name}.observe(ctx)
	for _, k := range now.containers() {
		if k.hasRunSince(since) {
			names = append(names, k.Name)
		}
	}
	return names, err
}

// IsStoppedSince reports whether a project has containers, and docker says that none has run since a time.
func IsStoppedSince(ctx context.Context, w *port.World, name string, since time.Time) bool {
	now, err := client{w, name}.observeExisting(ctx)
	return err == nil && !slices.ContainsFunc(now.containers(), func(k container) bool { return k.hasRunSince(since) })
}

func (c container) hasRunSince(since time.Time) bool {
	return c.Status == statusUp || c.details.facts().Started().After(since)
}

// operatorsFor returns an operator for each project that has some of the containers. Its To has only those containers.
func operatorsFor(ctx context.Context, w *port.World, ids []string) (all []*operator, _ error) {
	if len(ids) == 0 {
		return nil, nil
	}
	args := []string{"ps", "--all", `--format={{.Label "` + labelProject + `"}}`}
	for _, id := range ids {
		args = append(args, "--filter=id="+id)
	}
	out, err := client{w: w}.query(ctx, args...)
	for _, name := range slices.Compact(slices.Sorted(strings.FieldsSeq(out))) {
		c := client{w, name}
		chosen, observeErr := c.observe(ctx)
		err = errors.Join(err, observeErr)
		needs := c.dependencies(ctx, chosen.invocation)
		for name, s := range chosen.Services {
			s.Containers, s.Needs = slices.DeleteFunc(s.Containers, func(k container) bool { return !isAmong(ids, k) }), needs[name]
			chosen.Services[name] = s
		}
		maps.DeleteFunc(chosen.Services, func(_ string, s service) bool { return !s.exists() })
		all = append(all, &operator{client: c, change: &change{To: chosen}})
	}
	return all, err
}

// dependencies returns the needs of each service, and those of its needs, since a service between two others may not run.
// They come from the journal, or from compose for a project that no compose glyph manages.
func (c client) dependencies(ctx context.Context, in invocation) map[string]map[string]dependency {
	return host.Remember(&c.w.Host.Cache, "the dependencies of "+c.name, func() map[string]map[string]dependency {
		_, defined, err := readRecord(c.w.Record(Sort, c.name))
		if err != nil || len(defined.Services) == 0 {
			if m, err := c.config(ctx, in, "", []string{"*"}); err == nil { // without its files, a project has no order
				defined = m.describe(c.w, in)
			}
		}
		all := map[string]map[string]dependency{}
		for _, name := range slices.Concat(defined.startOrder()...) {
			all[name] = map[string]dependency{}
			for direct := range defined.Services[name].Needs {
				for indirect := range all[direct] {
					all[name][indirect] = dependency{}
				}
			}
			maps.Copy(all[name], defined.Services[name].Needs)
		}
		return all
	})
}

func isAmong(ids []string, k container) bool {
	return slices.ContainsFunc(ids, func(id string) bool { return strings.HasPrefix(k.ID, id) })
}

// idsOf lists the containers of some services.
func (p project) idsOf(services []string) (ids []string) {
	for _, name := range services {
		ids = append(ids, p.Services[name].ids()...)
	}
	return ids
}
