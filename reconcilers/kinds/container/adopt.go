package container

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// builtinNetworks are each engine's predefined networks. docker's include podman's, because docker may be an alias of podman.
var builtinNetworks = map[string][]string{"podman": {"podman"}, "docker": {"bridge", "host", "none", "podman"}}

// engineWith calls the given function for podman and then docker, and returns the first engine for which it is true.
// It returns a NoEngineError if neither is installed, and a Refusal like "podman has no such network" if neither matches.
func engineWith(w *port.World, noun string, has func(e engine) (bool, error)) (engine, error) {
	if err := port.RefuseTree(w); err != nil {
		return engine{}, err
	}
	var asked string
	var missing error
	for _, name := range Engines {
		e := engine{w, name}
		there, err := has(e)
		if errors.As(err, new(*NoEngineError)) {
			missing = cmp.Or(missing, err)
			continue
		}
		if there || err != nil {
			return e, err
		}
		asked = cmp.Or(asked, name)
	}
	if asked == "" {
		return engine{}, missing
	}
	return engine{}, port.Refuse("%s has no such %s", asked, noun)
}

// Adopt returns the arguments that describe an existing container. It omits the environment, which may hold secrets.
func (containers) Adopt(ctx context.Context, w *port.World, name string) (scrolls.Attrs, error) {
	var c *container
	e, err := engineWith(w, "container", func(e engine) (bool, error) {
		all, err := e.containers(ctx, name)
		c = byName(all, name)
		return c != nil, err
	})
	if err != nil {
		return nil, err
	}
	a := scrolls.Attrs{"name": name, "adopt": true, "state": "stopped"}
	if e.name != Engines[0] {
		a["engine"] = e.name
	}
	if imageForm().MatchString(c.Config.Image) {
		a["image"] = c.Config.Image
	}
	if c.up() {
		a["state"] = "running"
		if policy := c.restart(); policy != "no" {
			a["restart"] = policy
		}
	}
	networks := slices.DeleteFunc(c.networks(), func(name string) bool {
		return slices.Contains(builtinNetworks[e.name], name) || !nameForm().MatchString(name)
	})
	if mode := c.HostConfig.NetworkMode; slices.Contains(networkModes, mode) {
		networks = []string{mode}
	}
	for attr, list := range map[string][]string{"command": c.Config.Cmd, "ports": c.ports(), "networks": networks} {
		if len(list) > 0 {
			a[attr] = port.AnyList(list)
		}
	}
	var mounts []any
	for _, m := range c.Mounts {
		switch {
		case m.Type == "bind" && canMount(m.Source):
			mounts = append(mounts, map[string]any{"source": m.Source, "target": m.Destination, "read_only": !m.RW})
		case m.Type == "volume" && !isAnonymous(m.Name):
			mounts = append(mounts, map[string]any{"volume": m.Name, "target": m.Destination, "read_only": !m.RW})
		}
	}
	if len(mounts) > 0 {
		a["mounts"] = mounts
	}
	return a, nil
}

// Adopt returns the arguments that describe an existing network.
func (networks) Adopt(ctx context.Context, w *port.World, name string) (scrolls.Attrs, error) {
	var n *network
	e, err := engineWith(w, "network", func(e engine) (_ bool, err error) {
		n, err = e.network(ctx, name)
		return n != nil, err
	})
	if err != nil {
		return nil, err
	}
	a := scrolls.Attrs{"name": name}
	if e.name != Engines[0] {
		a["engine"] = e.name
	}
	if n.Driver != "bridge" {
		a["driver"] = n.Driver
	}
	if subnets := n.subnets(); len(subnets) > 0 {
		a["subnet"] = subnets[0].Subnet
		if subnets[0].Gateway != "" {
			a["gateway"] = subnets[0].Gateway
		}
	}
	if n.Internal {
		a["internal"] = true
	}
	labels := maps.Clone(n.Labels)
	maps.DeleteFunc(labels, func(name, _ string) bool { return strings.HasPrefix(name, labelPrefix) })
	for attr, values := range map[string]map[string]string{"labels": labels, "options": n.Options} {
		if len(values) == 0 {
			continue
		}
		object := map[string]any{}
		for name, value := range values {
			object[name] = value
		}
		a[attr] = object
	}
	return a, nil
}

// ByHand returns the containers (mapped to their images) and the networks that were created by hand in an engine.
// It omits predefined networks, and anything that golem, docker compose or a systemd unit created.
func ByHand(ctx context.Context, w *port.World, engineName string) (images map[string]string, networks []string, err error) {
	e := engine{w, engineName}
	if _, err := e.containers(ctx); err != nil {
		return nil, nil, err
	}
	all, err := e.containers(ctx, slices.Collect(maps.Values(e.inventory().names))...)
	if err != nil {
		return nil, nil, err
	}
	isOfProject := func(labels map[string]string) bool {
		return engineName == "docker" && labels["com.docker.compose.project"] != ""
	}
	images = map[string]string{}
	for _, c := range all {
		if c.mark() == "" && c.Config.Labels["PODMAN_SYSTEMD_UNIT"] == "" && !isOfProject(c.Config.Labels) {
			images[c.Name] = c.Config.Image
		}
	}
	found, err := e.networks(ctx)
	for _, n := range found {
		if n.Labels[LabelMake] == "" && !isOfProject(n.Labels) && !slices.Contains(builtinNetworks[e.name], n.Name) {
			networks = append(networks, n.Name)
		}
	}
	return images, networks, err
}
