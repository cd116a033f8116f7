// Package ufw reads from ufw's files which incoming ports it closes. `ufw status` would start Python and iptables.
package ufw

import (
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host/rootfs"
)

// A Firewall has the rules that were added with the command ufw. The zero value closes nothing.
type Firewall struct {
	closesByDefault bool
	rules4, rules6  []rule
}

type rule struct {
	allows          bool
	protocol, ports string
	isForEverybody  bool
}

// Read returns the host's ufw. That is the zero value if ufw is off, or if its rules are not readable, as without root.
func Read(root rootfs.Root) Firewall {
	rules := root.Read("/etc/ufw/user.rules")
	if rules == "" || root.Program("ufw") == "" || variable(root.Read("/etc/ufw/ufw.conf"), "ENABLED") != "yes" {
		return Firewall{}
	}
	policy := variable(root.Read("/etc/default/ufw"), "DEFAULT_INPUT_POLICY")
	return Firewall{policy == "drop" || policy == "reject", parseRules(rules), parseRules(root.Read("/etc/ufw/user6.rules"))}
}

// variable returns the last value of a shell variable in a text, in lower case.
func variable(text, name string) (value string) {
	for line := range strings.Lines(text) {
		if rest, isSet := strings.CutPrefix(line, name+"="); isSet {
			value = strings.ToLower(strings.Trim(rest, "\"' \r\n"))
		}
	}
	return value
}

// parseRules reads the incoming rules, from comments like "### tuple ### allow tcp 22 0.0.0.0/0 any 0.0.0.0/0 in".
// The names of applications may precede the direction, and a comment may follow it.
func parseRules(text string) (all []rule) {
	isAnywhere := func(network string) bool { return network == "0.0.0.0/0" || network == "::/0" }
	for line := range strings.Lines(text) {
		tuple, isTuple := strings.CutPrefix(line, "### tuple ### ")
		tuple, _, _ = strings.Cut(tuple, " comment=")
		words := strings.Fields(tuple)
		if !isTuple || len(words) < 7 || strings.HasPrefix(words[0], "route:") {
			continue
		}
		action, direction := words[0], words[len(words)-1]
		if strings.HasPrefix(direction, "in") {
			hasNoAddress := isAnywhere(words[3]) && isAnywhere(words[5])
			all = append(all, rule{
				allows:   strings.HasPrefix(action, "allow") || strings.HasPrefix(action, "limit"),
				protocol: words[1], ports: words[2], isForEverybody: hasNoAddress && words[4] == "any" && direction == "in",
			})
		}
	}
	return all
}

func (r rule) covers(protocol string, port int) bool {
	hasPort := func(entry string) bool {
		bounds := strings.Split(entry, ":")
		first, _ := strconv.Atoi(bounds[0]) // ufw writes numbers
		last, _ := strconv.Atoi(bounds[len(bounds)-1])
		return entry == "any" || (first <= port && port <= last)
	}
	return (r.protocol == protocol || r.protocol == "any") && slices.ContainsFunc(strings.Split(r.ports, ","), hasPort)
}

// Closes reports whether ufw opens a port of "tcp" or "udp" to nobody.
func (f Firewall) Closes(protocol string, port int) bool {
	closes := func(rules []rule) bool {
		for _, r := range rules {
			if r.covers(protocol, port) && (r.allows || r.isForEverybody) {
				return !r.allows
			}
		}
		return f.closesByDefault
	}
	return closes(f.rules4) && closes(f.rules6)
}
