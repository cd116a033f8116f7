package sshd

import (
	"net/netip"
	"path"
	"slices"
	"strings"
)

// refusingSetting returns the keyword by which sshd refuses an account before any authentication, or "". Without a
// client's address, the account counts as admitted if it may be from some address.
func (s Settings) refusingSetting(a account, from Client) string {
	lists := func(keyword string, inDoubt bool) bool {
		return slices.ContainsFunc(s[keyword], func(pattern string) bool {
			user, hosts, hasHosts := strings.Cut(pattern, "@")
			return matches([]string{user}, a.name) && (!hasHosts || s.matchesClient(hosts, from, inDoubt))
		})
	}
	switch {
	case s.Is("refuseconnection", "yes"):
		return "RefuseConnection"
	case s.Is("maxauthtries", "0"):
		return "MaxAuthTries"
	case a.uid == 0 && s.Is("permitrootlogin", "no"):
		return "PermitRootLogin"
	case lists("denyusers", false):
		return "DenyUsers"
	case len(s["allowusers"]) > 0 && !lists("allowusers", true):
		return "AllowUsers"
	case matches(s["denygroups"], a.groups...):
		return "DenyGroups"
	case len(s["allowgroups"]) > 0 && !matches(s["allowgroups"], a.groups...):
		return "AllowGroups"
	}
	return ""
}

// matchesClient reports whether a list like "10.0.0.0/8,!10.0.0.9" has the client. It returns inDoubt if the client's
// address is unknown, or if its name in DNS may decide.
func (s Settings) matchesClient(hosts string, from Client, inDoubt bool) bool {
	address, err := netip.ParseAddr(from.Address)
	if err != nil {
		return inDoubt
	}
	isListed := false
	for entry := range strings.SplitSeq(hosts, ",") {
		pattern, isNegated := strings.CutPrefix(entry, "!")
		network, _ := netip.ParsePrefix(pattern) // any other pattern gives a network without addresses
		if network.Contains(address) || matches([]string{pattern}, from.Address) {
			if isNegated {
				return false
			}
			isListed = true
		}
	}
	return isListed || (inDoubt && s.Is("usedns", "yes"))
}

// isSet reports whether a keyword has a value other than "none".
func (s Settings) isSet(keyword string) bool { return len(s[keyword]) > 0 && s[keyword][0] != "none" }

// matches reports whether one of sshd's patterns, with * and ?, matches one of the names.
func matches(patterns []string, names ...string) bool {
	quote := strings.NewReplacer(`\`, `\\`, `[`, `\[`)
	for _, pattern := range patterns {
		for _, name := range names {
			if isMatch, err := path.Match(quote.Replace(pattern), name); err == nil && isMatch {
				return true
			}
		}
	}
	return false
}
