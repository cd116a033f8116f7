// Package sockets finds out whether a port of the host is free, and which program has it.
package sockets

import (
	"encoding/hex"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
)

// A Port is a port of the host.
type Port struct {
	IP       string // "" for every address
	Number   int
	Protocol string // tcp, udp or sctp
}

// String formats the port, like "127.0.0.1:8080/tcp".
func (p Port) String() string {
	text := strconv.Itoa(p.Number) + "/" + p.Protocol
	switch {
	case strings.Contains(p.IP, ":"):
		return "[" + p.IP + "]:" + text
	case p.IP != "":
		return p.IP + ":" + text
	}
	return text
}

// Overlaps reports whether two programs cannot have the ports at once.
func (p Port) Overlaps(o Port) bool {
	return p.Number == o.Number && p.Protocol == o.Protocol && addressesOverlap(address(p.IP), address(o.IP))
}

// address parses an IP address. An empty or invalid text gives the zero Addr, which means all addresses.
func address(ip string) netip.Addr {
	a, _ := netip.ParseAddr(ip)
	return a
}

// addressesOverlap reports whether two listening addresses conflict: they are equal, or either is a wildcard.
func addressesOverlap(a, b netip.Addr) bool {
	isWildcard := func(ip netip.Addr) bool { return !ip.IsValid() || ip.IsUnspecified() }
	return isWildcard(a) || isWildcard(b) || a == b
}

// A Set has the addresses on which the host listens, by protocol and port.
type Set map[string][]netip.Addr

// Listening reads the host's listening sockets from /proc/net. It skips unreadable files: the engine still reports a
// conflict when it starts the container.
func Listening(h *host.Host) Set {
	all := Set{}
	for _, l := range listeners(h) {
		key := l.Protocol + strconv.Itoa(l.Number)
		all[key] = append(all[key], address(l.IP))
	}
	return all
}

// parseSocket parses a hexadecimal ADDRESS:PORT of /proc/net. The address consists of little-endian 32-bit words.
func parseSocket(text string) (netip.Addr, int, bool) {
	hexIP, hexPort, _ := strings.Cut(text, ":")
	ip, err := hex.DecodeString(hexIP)
	n, perr := strconv.ParseUint(hexPort, 16, 16)
	if err != nil || perr != nil || len(ip)%4 != 0 {
		return netip.Addr{}, 0, false
	}
	for word := range slices.Chunk(ip, 4) {
		slices.Reverse(word)
	}
	a, ok := netip.AddrFromSlice(ip)
	return a.Unmap(), int(n), ok
}

// Has reports whether a socket already listens on the port.
func (s Set) Has(p Port) bool {
	return slices.ContainsFunc(s[p.Protocol+strconv.Itoa(p.Number)], func(ip netip.Addr) bool { return addressesOverlap(ip, address(p.IP)) })
}
