package testcmd

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"golem/commands/fleet"
	"golem/commands/testcmd/sandbox"
	"golem/internal/pattern"
	"golem/scrolls"
)

// addressesOf returns the IP addresses in a host's address and vars.
func addressesOf(m *scrolls.Member) (all []netip.Addr) {
	for _, text := range append(m.Texts(), sshHost(m)) {
		if ip := hostAddressIn(text); ip.IsGlobalUnicast() {
			all = append(all, ip)
		}
	}
	return all
}

func sshHost(m *scrolls.Member) string { return fleet.HostOfAddress(cmp.Or(m.Address, m.Name)) }

// hostAddressIn parses a text like "10.0.0.11", "10.0.0.11:80" or "10.0.0.11/24". For any other text, including a
// network like "10.0.0.0/24", it returns the zero address.
func hostAddressIn(text string) netip.Addr {
	ip, _ := netip.ParseAddr(text)
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		ip = withPort.Addr()
	}
	if prefix, err := netip.ParsePrefix(text); err == nil && (prefix.IsSingleIP() || prefix != prefix.Masked()) {
		ip = prefix.Addr()
	}
	return ip.Unmap().WithZone("")
}

// inventoryHosts returns the hosts of the version's inventory, if it has one.
func (v *version) inventoryHosts() []*scrolls.Member {
	if v.loader.Inventory == nil {
		return nil
	}
	return v.loader.Inventory.Hosts
}

// identityOf returns the name and the addresses for a container that runs these versions. The first one gives the name.
func identityOf(versions []*version) sandbox.Identity {
	id := sandbox.Identity{Hostname: versions[0].hostName()}
	for _, v := range versions {
		for _, m := range v.inventoryHosts() {
			if m == v.member {
				id.Own = append(id.Own, addressesOf(m)...)
			} else {
				id.Others = append(id.Others, addressesOf(m)...)
			}
		}
	}
	distinct := func(all []netip.Addr) []netip.Addr {
		return slices.Compact(slices.SortedFunc(slices.Values(all), netip.Addr.Compare))
	}
	id.Own = distinct(id.Own)
	id.Others = slices.DeleteFunc(distinct(id.Others), func(ip netip.Addr) bool { return slices.Contains(id.Own, ip) })
	return id
}

// hostInText matches a host's name or address in a message, after the scheme and the user of a URL.
var hostInText = pattern.Of(`(?:^|[\s"'(\[=@\\]|//)([0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:]*|[\w.-]+)`)

// namesHost reports whether a text has the name or an address of one of the hosts. A name may be followed by a domain.
func namesHost(text string, hosts []*scrolls.Member) bool {
	known := map[string]bool{}
	for _, m := range hosts {
		known[strings.ToLower(m.Name)], known[strings.ToLower(sshHost(m))] = true, true
		for _, ip := range addressesOf(m) {
			known[ip.String()] = true
		}
	}
	return slices.ContainsFunc(hostInText().FindAllStringSubmatch(strings.ToLower(text), -1), func(match []string) bool {
		label, _, _ := strings.Cut(match[1], ".")
		return known[strings.TrimRight(match[1], ".")] || known[label]
	})
}
