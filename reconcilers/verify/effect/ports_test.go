package effect

import (
	"slices"
	"strings"
	"testing"
)

func TestADNSServersQueriesOpenNoPort(t *testing.T) {
	for name, c := range map[string]struct{ open, want string }{
		"Unbound asks a primary":       {"127.0.0.1:53/tcp 127.0.0.1:53/udp 17234/udp", "127.0.0.1:53/tcp 127.0.0.1:53/udp"},
		"Unbound on a high port":       {"1024/udp [::1]:5335/tcp [::1]:5335/udp 10.0.0.5:9000/udp", "[::1]:5335/tcp [::1]:5335/udp"},
		"dnsmasq also serves DHCP":     {"53/tcp 53/udp 10.0.0.5:67/udp 8080/tcp", "53/tcp 53/udp 10.0.0.5:67/udp 8080/tcp"},
		"OpenVPN is no server for DNS": {"1194/udp 127.0.0.1:7505/tcp", "1194/udp 127.0.0.1:7505/tcp"},
	} {
		if got := withoutQueryPorts(strings.Fields(c.open)); !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
