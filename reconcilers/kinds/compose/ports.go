package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sockets"
)

// checkPorts fails the plan if a service needs a host port that is in use, so that its old container keeps running. If
// the port belongs to another service that this change affects, that service is planned to stop first.
func (t *turn) checkPorts(m *model) error {
	var taken sockets.Set
	for _, name := range t.services(verbStart, verbRecreate) {
		for _, p := range m.portsOf(name) {
			holder := t.From.publisherOf(p)
			if holder == name {
				continue
			}
			if t.Actions[holder] != nil && !slices.ContainsFunc(m.portsOf(holder), p.Overlaps) {
				t.Actions[holder].FreesPort = true
				continue
			}
			if taken == nil {
				taken = sockets.Listening(t.w.Host)
			}
			mayBeFreed := t.w.AfterPrograms || t.Actions[holder] != nil || recoveredProjects(t.w)[t.name].Services != nil
			if (holder != "" || taken.Has(p)) && !mayBeFreed {
				return &port.AttrError{Attr: t.sourceAttr(), Summary: "Port is in use", Err: phrases.WithHint(
					fmt.Sprintf("the service %s needs port %s of the host, which is in use%s", name, p, sockets.ByProgram(t.w.Host, p)),
					"see who listens there with: ss -lntup")}
			}
		}
	}
	return nil
}

// portsOf lists the ports of the host that a service publishes. It leaves out ranges, from which docker picks a free port.
func (m *model) portsOf(name string) (ports []sockets.Port) {
	for _, entry := range listOf(m.Services[name], "ports") {
		var ip, number, protocol string
		switch v := entry.(type) {
		case definition:
			ip, number, protocol = port.Str(v, "host_ip"), fmt.Sprint(v["published"]), port.Str(v, "protocol")
		case string: // compose v1 prints IP:PUBLISHED:TARGET/PROTOCOL
			_, protocol, _ = strings.Cut(v, "/")
			outside, _, _ := strings.CutLast(":"+v, ":")
			ip, number, _ = strings.CutLast(outside, ":")
			ip = strings.TrimPrefix(ip, ":")
		}
		if p, ok := newPort(ip, number, protocol); ok {
			ports = append(ports, p)
		}
	}
	return ports
}

func newPort(ip, number, protocol string) (sockets.Port, bool) {
	n, err := strconv.Atoi(number)
	return sockets.Port{IP: strings.Trim(ip, "[]"), Number: n, Protocol: cmp.Or(protocol, "tcp")}, err == nil && n > 0
}

// publisherOf returns the running service that has a port of the host; "" for none.
func (p project) publisherOf(wanted sockets.Port) string {
	for _, c := range p.containers() {
		if c.Status != statusUp || c.details == nil {
			continue
		}
		for inside, bindings := range c.details.HostConfig.PortBindings {
			_, protocol, _ := strings.Cut(inside, "/")
			for _, b := range bindings {
				if has, ok := newPort(b.HostIP, b.HostPort, protocol); ok && has.Overlaps(wanted) {
					return c.details.Config.Labels[labelService]
				}
			}
		}
	}
	return ""
}
