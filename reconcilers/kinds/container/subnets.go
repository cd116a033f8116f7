package container

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// ownSubnet returns the declared subnet of a bridge network. It returns false if there is none, or for other drivers,
// whose subnets may overlap.
func ownSubnet(g *scrolls.Glyph) (netip.Prefix, bool) {
	args := networkArgumentsOf(g.Attrs)
	if !args.isBridge() {
		return netip.Prefix{}, false
	}
	p, err := netip.ParsePrefix(args.subnet)
	return p, err == nil
}

// sharedSubnets reports pairs of declared bridge networks whose subnets overlap.
func sharedSubnets(glyphs []*scrolls.Glyph) []port.Mistake {
	var mistakes []port.Mistake
	for i, g := range glyphs {
		p, ok := ownSubnet(g)
		for _, other := range glyphs[:i] {
			if o, too := ownSubnet(other); ok && too && p.Overlaps(o) {
				mistakes = append(mistakes, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
					Attr: "subnet", Summary: "Subnet declared twice",
					Detail: fmt.Sprintf("%s has addresses of %s in it. Give each its own.", p, other.Key),
				}})
			}
		}
	}
	return mistakes
}

// Prepare checks that the engine has a new network's driver, and that the subnet will not overlap with another network
// or with an interface of the host.
func (networks) Prepare(ctx context.Context, w *port.World, t *port.Turn, c networkChange) error {
	creates := c.To.Make != "" && c.To.Make != c.From.Make
	if w.Applying || len(t.Set) == 0 || !creates {
		return nil
	}
	e, _ := splitResource(w, c.Resource)
	if err := cmp.Or(e.require(ctx, t), e.checkVersion(ctx)); err != nil {
		return err
	}
	if err := e.checkDriver(ctx, c.Glyph); err != nil {
		return err
	}
	p, ok := ownSubnet(c.Glyph)
	if !ok {
		return nil
	}
	all, err := e.networks(ctx)
	if err != nil {
		return err
	}
	taken := func(format string, args ...any) error {
		return &port.AttrError{Glyph: c.Glyph, Attr: "subnet", Summary: "Subnet is in use", Err: fmt.Errorf(format+". Choose another subnet", args...)}
	}
	var bridges []string // the host's interfaces that belong to the engine's networks
	for _, n := range all {
		bridges = append(bridges, n.interfaces()...)
		left, foreseen := NetworkReconciler.Foreseen(w, e.name+":"+n.Name)
		isRemovedFirst := n.ID == c.From.ID || (foreseen && left.ID != n.ID)
		if isRemovedFirst || n.Driver != "bridge" {
			continue
		}
		for _, s := range n.subnets() {
			if o, err := netip.ParsePrefix(s.Subnet); err == nil && p.Overlaps(o) {
				return taken("the network %s has %s, and %s overlaps with that", host.Quoted(n.Name), o, p)
			}
		}
	}
	if w.AfterChanges || !w.Host.Booted || w.Host.Exec != nil {
		return nil // skip the host's interfaces: earlier changes may remove an address, or golem manages another root directory
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil // the engine reports a conflict when it creates the network
	}
	for _, i := range interfaces {
		addresses, err := i.Addrs()
		if err != nil || slices.Contains(bridges, i.Name) {
			continue
		}
		for _, a := range addresses {
			if has, err := netip.ParsePrefix(a.String()); err == nil && p.Overlaps(has.Masked()) {
				return taken("the host's interface %s has the address %s, and %s overlaps with its subnet", host.Quoted(i.Name), has, p)
			}
		}
	}
	return nil
}

// interfaces returns the possible names of the network's bridge on the host.
func (n *network) interfaces() []string {
	names := []string{n.Interface, n.Options["com.docker.network.bridge.name"]}
	if len(n.ID) >= 12 {
		names = append(names, "br-"+n.ID[:12])
	}
	return names
}

// checkDriver refuses a network whose driver the engine lacks. If the query fails, it leaves the check to "network create".
func (e engine) checkDriver(ctx context.Context, g *scrolls.Glyph) error {
	args := networkArgumentsOf(g.Attrs)
	if args.isBridge() || e.willBeInstalled() {
		return nil
	}
	out, err := e.ask(ctx, "info", "--format", "{{range .Plugins.Network}}{{.}} {{end}}")
	if has := strings.Fields(out); err == nil && len(has) > 0 && !slices.Contains(has, args.driver) {
		return &port.AttrError{Glyph: g, Attr: "driver", Summary: "Unknown driver", Err: fmt.Errorf(
			"%s has no driver %q here; it has %s", e.name, args.driver, strings.Join(has, ", "))}
	}
	return nil
}
