package modulecheck

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/sockets"
	"golem/reconcilers/system/ufw"
)

const rulesFile = "/etc/golem-firewall.nft"

// An opening is a rule of the module firewall that accepts a port, or a range of ports.
type opening struct {
	protocol    string
	first, last int
	source      string // "" for everybody
}

// A ruleSet is the chain "listed" of the module firewall.
type ruleSet struct {
	openings []opening
	trusted  []string // interfaces
}

var (
	openingRule = pattern.Of(`(?m)^\s*(?:add rule inet golem listed )?(?:ip6? saddr (\S+) )?meta l4proto (tcp|udp) ct original proto-dst (\d+)(?:-(\d+))? accept`)
	trustedRule = pattern.Of(`(?m)^\s*iifname "(.*)" accept`)
)

// parseRules reads the text of rules.nft.tftpl, and the rules that the module open-port adds. Without a text, every port is open.
func parseRules(text, added string) (rules ruleSet) {
	if text == "" {
		return ruleSet{openings: []opening{{"tcp", 1, 65535, ""}, {"udp", 1, 65535, ""}}}
	}
	_, chain, _ := strings.Cut(text, "chain listed")
	for _, match := range openingRule().FindAllStringSubmatch(chain+"\n"+added, -1) {
		first, _ := strconv.Atoi(match[3]) // the module refuses a number that is no port
		last, _ := strconv.Atoi(cmp.Or(match[4], match[3]))
		rules.openings = append(rules.openings, opening{match[2], first, min(last, 65535), match[1]})
	}
	for _, match := range trustedRule().FindAllStringSubmatch(chain, -1) {
		rules.trusted = append(rules.trusted, match[1])
	}
	return rules
}

// sources returns who may reach a port: addresses, networks and interfaces. It returns none if everybody may.
func (r ruleSet) sources(p sockets.Port) (sources []string, isForEverybody bool) {
	for _, o := range r.openings {
		if o.protocol != p.Protocol || p.Number < o.first || p.Number > o.last {
			continue
		}
		if o.source == "" {
			return nil, true
		}
		sources = append(sources, o.source)
	}
	for _, name := range r.trusted {
		sources = append(sources, "the interface "+name)
	}
	return sources, false
}

// narrows reports whether somebody who reaches a port under the old rules does not under r.
func (r ruleSet) narrows(old ruleSet, p sockets.Port) bool {
	before, wasForEverybody := old.sources(p)
	after, isForEverybody := r.sources(p)
	losesSource := slices.ContainsFunc(before, func(source string) bool { return !slices.Contains(after, source) })
	return !isForEverybody && (wasForEverybody || losesSource)
}

// foreseeFirewall returns a plan's warnings: of the servers that new rules cut off, and of the open ports that ufw closes.
func foreseeFirewall(h *host.Host, text string) (lines []string) {
	root := rootfs.Root(h.Root)
	added := openPortRules(root)
	rules, old, other := parseRules(text, added), parseRules(root.Read(rulesFile), added), ufw.Read(root)
	cutOff := sockets.Listeners(h, func(l sockets.Listener) bool {
		return !l.IsLoopback() && rules.narrows(old, l.Port) && !isAlwaysOpen(l.Port)
	})
	cutOff = slices.DeleteFunc(cutOff, func(l sockets.Listener) bool {
		isClosedAlready := other.Closes(l.Protocol, l.Number) && !bypassesUfw(l)
		return isClosedAlready || isClientSocket(l)
	})
	if names := describeListeners(cutOff, rules); len(names) > 0 {
		lines = append(lines, warning("The firewall closes ports on which programs listen: %s. To keep one open, add it to tcp, udp or rules.", strings.Join(names, "; ")))
	}
	if closed := closedByUfw(h, other, rules); len(closed) > 0 {
		lines = append(lines, warning("ufw closes ports that this module opens: %s. Allow them there, as with ufw allow %s, or run ufw disable after this apply.",
			strings.Join(closed, ", "), closed[0]))
	}
	return lines
}

// isAlwaysOpen reports whether a port is that of a DHCP client.
func isAlwaysOpen(p sockets.Port) bool {
	return p.Protocol == "udp" && (p.Number == 68 || p.Number == 546)
}

// isClientSocket reports whether a socket is taken to wait only for answers, which always pass. A program's UDP socket
// with a port from the kernel's range for clients is. The kernel's own, like WireGuard's, is not.
func isClientSocket(l sockets.Listener) bool {
	const firstClientPort = 32768
	return l.Protocol == "udp" && l.Number >= firstClientPort && l.Program != ""
}

// bypassesUfw reports whether a port is a container's. Its packets are forwarded, and never meet ufw's incoming rules.
func bypassesUfw(l sockets.Listener) bool {
	return l.Program == "docker-proxy" || l.Program == "conmon"
}

// describeListeners returns texts like "8443/tcp (nginx), except from 10.0.0.0/8", sorted by port and each once.
func describeListeners(all []sockets.Listener, rules ruleSet) (names []string) {
	slices.SortStableFunc(all, func(a, b sockets.Listener) int { return a.Number - b.Number })
	for _, l := range all {
		name := l.Port.String()
		if l.Program != "" {
			name += " (" + host.Quoted(l.Program) + ")"
		}
		if sources, _ := rules.sources(l.Port); len(sources) > 0 {
			name += ", except from " + strings.Join(sources, " and ")
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// closedByUfw returns the openings of which ufw closes every port, as ufw writes them: "80/tcp" or "8000:8100/tcp".
func closedByUfw(h *host.Host, other ufw.Firewall, rules ruleSet) (closed []string) {
	for _, o := range rules.openings {
		port := o.first
		for port <= o.last && other.Closes(o.protocol, port) {
			port++
		}
		name := fmt.Sprintf("%d/%s", o.first, o.protocol)
		if o.last != o.first {
			name = fmt.Sprintf("%d:%d/%s", o.first, o.last, o.protocol)
		}
		if port <= o.last || slices.Contains(closed, name) {
			continue
		}
		isInRange := func(l sockets.Listener) bool {
			return l.Protocol == o.protocol && o.first <= l.Number && l.Number <= o.last
		}
		if !slices.ContainsFunc(sockets.Listeners(h, isInRange), bypassesUfw) {
			closed = append(closed, name)
		}
	}
	return closed
}
