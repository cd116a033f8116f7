package container

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// madeAlike reports whether two glyphs would create the same container. It ignores state, name and engine.
func madeAlike(old, next *scrolls.Glyph) bool {
	shape := func(g *scrolls.Glyph) string {
		return string(host.Encode(port.Without(canonical(g.Attrs), "state", "name", "engine")))
	}
	return old != nil && shape(old) == shape(next)
}

// changedAttrs lists, for the plan, the changed arguments that require a new container.
func changedAttrs(old, next *scrolls.Glyph) []string {
	var names []string
	a, b := canonical(old.Attrs), canonical(next.Attrs)
	for _, attr := range Kind.Attrs {
		if attr.Name == "state" || attr.Name == "adopt" || string(host.Encode(a[attr.Name])) == string(host.Encode(b[attr.Name])) {
			continue
		}
		text := attr.Name
		if text == "image" && !slices.Contains(old.Secret, "image") && !slices.Contains(next.Secret, "image") {
			text = fmt.Sprintf("image %s → %s", containerArgumentsOf(old.Attrs).image, containerArgumentsOf(next.Attrs).image)
		}
		names = append(names, text)
	}
	return names
}

// differences lists the arguments in which a container differs from a glyph. It ignores unset arguments, and networks
// to which the existing container can simply be connected.
func (e engine) differences(ctx context.Context, c *container, g *scrolls.Glyph) ([]string, error) {
	var names []string
	args := containerArgumentsOf(g.Attrs)
	if image := args.image; image != "" && image != c.Config.Image {
		id, err := e.imageID(ctx, image)
		if err != nil {
			return nil, err
		}
		if id == "" || id != strings.TrimPrefix(c.Image, "sha256:") {
			names = append(names, fmt.Sprintf("image %s, not %s", c.Config.Image, image))
		}
	}
	networks := args.networks
	labelled := true
	for name, value := range args.labels {
		labelled = labelled && c.Config.Labels[name] == value
	}
	for name, differs := range map[string]bool{
		"command":  args.hasCommand && !slices.Equal(c.Config.Cmd, args.command),
		"env":      len(lists.Without(pairs("", args.env), c.Config.Env)) > 0,
		"labels":   !labelled,
		"mounts":   slices.ContainsFunc(args.mounts, func(m mount) bool { return !c.has(m) }),
		"ports":    slices.ContainsFunc(args.portMappings(), func(p portMapping) bool { return !c.publishes(p) }),
		"restart":  args.hasRestart && args.restart != c.restart(),
		"networks": len(networks) == 1 && slices.Contains(networkModes, networks[0]) && c.HostConfig.NetworkMode != networks[0],
	} {
		if differs {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// has reports whether the container has a mount.
func (c *container) has(want mount) bool {
	for _, m := range c.Mounts {
		sameVolume := want.volume != "" && m.Name == want.volume
		sameSource := want.source != "" && m.Type == "bind" && m.Source == want.source
		sameTarget := m.Destination == want.target && m.RW == !want.readOnly
		if sameTarget && (sameVolume || sameSource) {
			return true
		}
	}
	return false
}

// publishes reports whether the container has exactly this port mapping.
func (c *container) publishes(want portMapping) bool {
	for _, b := range c.HostConfig.PortBindings[fmt.Sprintf("%d/%s", want.in, want.Protocol)] {
		ip := b.HostIP
		if ip == "0.0.0.0" {
			ip = ""
		}
		if b.HostPort == fmt.Sprint(want.Number) && ip == want.IP {
			return true
		}
	}
	return false
}

// ports returns the container's published ports, sorted, in the syntax of the argument "ports".
func (c *container) ports() []string {
	var all []string
	for in, bindings := range c.HostConfig.PortBindings {
		for _, b := range bindings {
			ip := b.HostIP
			if strings.Contains(ip, ":") {
				ip = "[" + ip + "]"
			}
			text := strings.TrimPrefix(fmt.Sprintf("%s:%s:%s", ip, b.HostPort, in), ":")
			if _, ok := parsePort(text); ok {
				all = append(all, text)
			}
		}
	}
	slices.Sort(all)
	return all
}

// restart returns the container's restart policy in the syntax of the argument "restart".
func (c *container) restart() string {
	policy := c.HostConfig.RestartPolicy
	switch {
	case c.foundRestart != "":
		return c.foundRestart
	case policy.Name == "":
		return "no"
	case policy.MaximumRetryCount > 0:
		return fmt.Sprintf("%s:%d", policy.Name, policy.MaximumRetryCount)
	}
	return policy.Name
}
