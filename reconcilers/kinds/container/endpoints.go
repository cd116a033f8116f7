package container

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"golem/reconcilers/port"
)

// An endpoint is a container on a network.
type endpoint struct {
	*container
	// ours is true if golem connected the container. stays is true if it will still be connected after the run.
	ours, stays bool
	resource    string // the container's resource name in the journal; "" unless ours
}

// endpoints returns the containers on a network, including those that do not run.
func (e engine) endpoints(ctx context.Context, network string) ([]endpoint, error) {
	all, err := e.filtered(ctx, "network="+network)
	if err != nil {
		return nil, err
	}
	var ends []endpoint
	for _, c := range all {
		end := endpoint{container: c, stays: true}
		if left, ok := e.recorded(c); ok && !slices.Contains(left.found, network) {
			g := e.w.Declares(Sort, left.resource)
			end.ours, end.resource = true, left.resource
			end.stays = g != nil && slices.Contains(networksOf(g), network)
		}
		ends = append(ends, end)
	}
	slices.SortFunc(ends, func(a, b endpoint) int { return strings.Compare(a.Name, b.Name) })
	return ends, nil
}

// strangers names the containers that golem did not connect to the network, for a message. It returns "" if there are none.
func strangers(ends []endpoint) string {
	var names []string
	for _, end := range ends {
		if !end.ours {
			names = append(names, end.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return port.NounNames("container", names)
}

// recorded is a container's state after golem's last change, according to the journal.
type recorded struct {
	containerState
	resource string
	found    []string // the container's networks before golem adopted it; empty if golem created it
}

// recorded looks up a container in the journal. It finds containers that golem created, adopted or replaced.
func (e engine) recorded(c *container) (recorded, bool) {
	if mark := c.mark(); mark != "" {
		left := recorded{resource: e.resourceOf(c)}
		rec := e.w.Record(Sort, left.resource)
		ok := rec != nil && json.Unmarshal(rec.After, &left.containerState) == nil && left.Make == mark
		return left, ok
	}
	for _, rec := range e.w.Records {
		var left, found containerState
		isContainerOfEngine := rec != nil && rec.Sort == Sort && strings.HasPrefix(rec.Resource, e.name+":")
		if !isContainerOfEngine || json.Unmarshal(rec.After, &left) != nil || json.Unmarshal(rec.Found, &found) != nil {
			continue
		}
		switch {
		case c.ID == left.ID && left.Make == "":
			return recorded{left, rec.Resource, found.Networks}, true
		case c.ID == left.Aside:
			left.Networks = nil // golem has replaced c, so the journal lists the networks of the new container
			return recorded{left, rec.Resource, found.Networks}, true
		}
	}
	return recorded{}, false
}

// reconnect connects golem's containers to a network again after this run, or an interrupted run, has recreated it.
func (e engine) reconnect(ctx context.Context, network string) error {
	var names []string
	for _, rec := range e.w.Records {
		var left containerState
		isContainer := rec != nil && rec.Sort == Sort
		if !isContainer || json.Unmarshal(rec.After, &left) != nil || !slices.Contains(left.Networks, network) {
			continue
		}
		if of, name := splitResource(e.w, rec.Resource); of == e {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	all, err := e.containers(ctx, names...)
	if err != nil {
		return err
	}
	for _, c := range all {
		if left, ok := e.recorded(c); !ok || !slices.Contains(left.Networks, network) || slices.Contains(c.networks(), network) {
			continue
		}
		if err := e.do(ctx, "put the container "+c.Name+" on the network "+network, "network", "connect", network, c.ID); err != nil {
			return err
		}
	}
	return nil
}
