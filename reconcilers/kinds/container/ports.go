package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sockets"
	"golem/scrolls"
)

// A portMapping publishes a container's port on the host.
type portMapping struct {
	sockets.Port
	in int // the container's port
}

var portForm = pattern.Of(`^(?:(\[[0-9A-Fa-f:.]+\]|[0-9.]+):)?([0-9]{1,5}):([0-9]{1,5})(?:/(tcp|udp|sctp))?$`)

// parsePort parses a mapping like "8080:80" or "127.0.0.1:8080:80/tcp".
func parsePort(text string) (portMapping, bool) {
	m := portForm().FindStringSubmatch(text)
	if m == nil {
		return portMapping{}, false
	}
	p := portMapping{Port: sockets.Port{IP: strings.Trim(m[1], "[]"), Protocol: cmp.Or(m[4], "tcp")}}
	p.Number, _ = strconv.Atoi(m[2]) // cannot fail: portForm matched one to five digits
	p.in, _ = strconv.Atoi(m[3])
	isPort := func(n int) bool { return n > 0 && n < 1<<16 }
	_, err := netip.ParseAddr(p.IP)
	validAddress := p.IP == "" || err == nil
	return p, validAddress && isPort(p.Number) && isPort(p.in)
}

// portMappings parses the argument "ports". It skips invalid entries, which validation reports.
func (args containerArguments) portMappings() []portMapping {
	var all []portMapping
	for _, text := range args.ports {
		if p, ok := parsePort(text); ok {
			all = append(all, p)
		}
	}
	return all
}

func (p portMapping) overlaps(o portMapping) bool { return p.Overlaps(o.Port) }

// busyPorts returns the glyph's host ports that are in use. It ignores the ports of the given container, which is about
// to be replaced and may be nil.
func busyPorts(h *host.Host, g *scrolls.Glyph, own *container) []string {
	var busy []string
	taken := sockets.Listening(h)
	for _, p := range containerArgumentsOf(g.Attrs).portMappings() {
		heldByOwn := own != nil && own.holdsPorts() && own.publishes(p)
		if taken.Has(p.Port) && !heldByOwn {
			busy = append(busy, p.String())
		}
	}
	return busy
}

// sharedPorts reports pairs of containers that are declared as running and publish the same host port.
func sharedPorts(glyphs []*scrolls.Glyph) []port.Mistake {
	var mistakes []port.Mistake
	published := make([][]portMapping, len(glyphs)) // empty for a stopped container
	for i, g := range glyphs {
		if args := containerArgumentsOf(g.Attrs); args.state != "stopped" {
			published[i] = args.portMappings()
		}
		if slices.Contains(g.Secret, "ports") {
			continue
		}
		ports := published[i]
		for j, other := range glyphs[:i] {
			at := slices.IndexFunc(ports, func(p portMapping) bool { return slices.ContainsFunc(published[j], p.overlaps) })
			if at < 0 {
				continue
			}
			mistakes = append(mistakes, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
				Attr: "ports", Summary: "Port declared twice",
				Detail: fmt.Sprintf("Port %s of the host leads into %s, too. Only one of them can have it.", ports[at], other.Key),
			}})
		}
	}
	return mistakes
}

// checkPorts fails the plan of a container if one of its host ports is in use. It accepts the port if an earlier change
// in the plan stops the container that occupies it, or runs a program, which could free any port.
func (e engine) checkPorts(ctx context.Context, name string, c change) error {
	taken := sockets.Listening(e.w.Host)
	all, err := e.about(ctx, name)
	if err != nil {
		return err
	}
	now := byID(all, c.From.ID)
	for _, p := range containerArgumentsOf(c.Glyph.Attrs).portMappings() {
		if !taken.Has(p.Port) || (now != nil && now.holds(p)) {
			continue
		}
		by, stops, err := e.holder(ctx, p)
		holderLeaves := by != nil && (stops || by.ID == c.From.ID || by.ID == c.To.Aside)
		if err != nil || e.w.AfterPrograms || holderLeaves {
			continue // the port may be free when the container starts
		}
		busy := &portError{container: name, port: p.String()}
		if by != nil {
			busy.by = " by the container " + by.Name
		} else {
			busy.by = sockets.ByProgram(e.w.Host, p.Port)
		}
		return &port.AttrError{Glyph: c.Glyph, Attr: "ports", Summary: "Port is in use", Err: busy}
	}
	return nil
}

// awaitPorts waits up to five seconds until a stopped container's ports are free: podman 3's monitor holds them during
// its cleanup. A timeout is not an error, because the next container's start reports a busy port.
func (o *operation) awaitPorts(ctx context.Context, c *container) error {
	const patience, pause = 5 * time.Second, 50 * time.Millisecond
	for range patience / pause {
		taken := sockets.Listening(o.w.Host)
		if !slices.ContainsFunc(c.ports(), func(text string) bool { p, _ := parsePort(text); return taken.Has(p.Port) }) {
			break
		}
		if err := o.w.Host.Wait(ctx, pause); err != nil {
			return err
		}
	}
	return nil
}

// holds reports whether the container currently occupies the mapping's host port.
func (c *container) holds(p portMapping) bool {
	return c.holdsPorts() && slices.ContainsFunc(c.ports(), func(text string) bool {
		has, _ := parsePort(text)
		return has.overlaps(p)
	})
}

// holder returns the podman or docker container that occupies a host port, or nil. The second result is true if the plan
// so far stops or removes that container.
func (e engine) holder(ctx context.Context, p portMapping) (by *container, stops bool, err error) {
	for _, name := range Engines {
		other := engine{e.w, name}
		all, err := other.containers(ctx)
		if errors.As(err, new(*NoEngineError)) || (err != nil && other.name != e.name) {
			continue // a missing or stopped engine occupies no port
		}
		if err != nil {
			return nil, false, err
		}
		by := find(all, func(c *container) bool { return c.holds(p) })
		if by != nil {
			left, ok := other.foreseen(by)
			return by, ok && (!left.Running || left.ID != by.ID), nil
		}
	}
	return nil, false, nil
}

// A portError reports that a port of the host is in use.
type portError struct {
	container, port string
	by              string // like " by nginx"; "" if unknown
}

func (e *portError) Error() string {
	return fmt.Sprintf("make the container %s: port %s of the host is in use%s", e.container, e.port, e.by)
}

// Retryable returns true: the port may become free.
func (*portError) Retryable() bool { return true }

// Hint explains how to find the process that listens on the port.
func (*portError) Hint() string { return "see who listens there with: ss -lntup" }
