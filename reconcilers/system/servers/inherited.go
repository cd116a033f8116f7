package servers

import (
	"slices"
	"strings"
)

// A reload inherits the listening sockets and open files whose address stays, and opens the new ones before it closes the old ones.
// This file finds the changes that such a reload misses or fails on.

// heldOpen has the sockets or files of a server by their address, each with the settings that apply only when it is opened.
type heldOpen map[string]Settings

// staleOptions returns the changed settings of the sockets or files that a reload inherits.
func (before heldOpen) staleOptions(after heldOpen) (stale Settings) {
	for address, options := range after {
		if old, isInherited := before[address]; isInherited {
			stale = append(stale, unscoped(old).differingFrom(unscoped(options))...)
		}
	}
	slices.SortStableFunc(stale, func(a, b Setting) int { return strings.Compare(a.Name, b.Name) })
	return stale
}

func unscoped(all Settings) Settings {
	all = slices.Clone(all)
	for i := range all {
		all[i].Scope = ""
	}
	return all
}

// The hosts of a tcpAddress that stand for many addresses.
const (
	anyHost     = ""
	anyIPv4Host = "0.0.0.0"
	anyIPv6Host = "[::]" // without IPv4
)

// A tcpAddress is the address of a listening socket.
type tcpAddress struct{ host, port string }

// parseTCPAddress reads PORT, HOST:PORT or HOST. An IPv6 host keeps its brackets.
func parseTCPAddress(text string) tcpAddress {
	if strings.Trim(text, "0123456789") == "" {
		return tcpAddress{anyHost, text}
	}
	if colon := strings.LastIndex(text, ":"); colon > strings.LastIndex(text, "]") {
		return tcpAddress{text[:colon], text[colon+1:]}
	}
	return tcpAddress{host: text}
}

// covers reports whether a socket has the port on all addresses of another one, so that the other one cannot be bound.
func (a tcpAddress) covers(other tcpAddress) bool {
	wildcard := anyIPv4Host
	if strings.HasPrefix(other.host, "[") {
		wildcard = anyIPv6Host
	}
	return a.port == other.port && (a.host == anyHost || a.host == wildcard)
}

// tcpListeners has a server's listening sockets, each with a setting that opens it.
type tcpListeners map[tcpAddress]Setting

// blocking returns the settings of each new socket that cannot be bound while a dropped one is still open, and of that one.
func (before tcpListeners) blocking(after tcpListeners) (found Settings) {
	for old, dropped := range before {
		if _, stays := after[old]; stays {
			continue
		}
		for address, added := range after {
			if _, isInherited := before[address]; !isInherited && (old.covers(address) || address.covers(old)) {
				found = append(found, added, dropped)
			}
		}
	}
	return found
}
