package effect

import (
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/host/sockdiag"
)

// A PortChange has the ports that a service opened or closed during a run, like "80/tcp" or "127.0.0.1:53/udp".
type PortChange struct {
	Unit   string   `json:"unit"`
	Opened []string `json:"opened"`
	Closed []string `json:"closed"`
}

// A portTracker compares the listening sockets of a run's services before and after the run.
type portTracker struct {
	before  map[string]string   // the host's ports, by socket
	ofUnit  map[string][]string // the ports of each tracked unit; nil until start
	actedAt map[string]time.Duration
	// tracksNewUnits is set once golem has executed a program, like apt, that may have started any service.
	tracksNewUnits bool
}

// start lists the host's ports, the first time that it is called.
func (t *portTracker) start() {
	if t.ofUnit == nil {
		t.before, t.ofUnit, t.actedAt = listeningSockets(), map[string][]string{}, map[string]time.Duration{}
	}
}

// track records the ports that a unit had before the run.
func (t *portTracker) track(unit string, open map[string]string) {
	t.start()
	if _, isTracked := t.ofUnit[unit]; !isTracked {
		t.ofUnit[unit] = withoutQueryPorts(portsAmong(open, t.before))
	}
}

// listeningSockets maps names like "socket:[4711]" to ports.
func listeningSockets() map[string]string {
	all := map[string]string{}
	for _, s := range sockdiag.Internet(sockdiag.Listening) {
		switch address, number := s.Local.Addr(), s.Local.Port(); {
		case !s.Listens():
		case address.IsUnspecified():
			all[s.Link] = fmt.Sprintf("%d/%s", number, s.Protocol)
		default:
			all[s.Link] = fmt.Sprintf("%s/%s", netip.AddrPortFrom(address.Unmap(), number), s.Protocol)
		}
	}
	return all
}

func portsAmong(open, listening map[string]string) (ports []string) {
	for socket, address := range listening {
		if open[socket] != "" {
			ports = appendNew(ports, address)
		}
	}
	slices.Sort(ports)
	return ports
}

// withoutQueryPorts drops the ports on which a DNS server waits for the answers to its own queries. Unbound and dnsmasq draw such
// a port from 1024 up, so it need not be ephemeral. A DNS server is known by a port that it serves over both TCP and UDP.
func withoutQueryPorts(ports []string) []string {
	const firstUnprivileged = 1024
	hasTCP := func(address string) bool { return slices.Contains(ports, address+"/tcp") }
	var isDNSServer bool
	var kept []string
	for _, port := range ports {
		address, isUDP := strings.CutSuffix(port, "/udp")
		isDNSServer = isDNSServer || (isUDP && hasTCP(address))
		number, _ := strconv.Atoi(address[strings.LastIndex(address, ":")+1:]) // listeningSockets wrote a number there
		if !isUDP || hasTCP(address) || number < firstUnprivileged {
			kept = append(kept, port)
		}
	}
	if !isDNSServer {
		return ports
	}
	return kept
}

// changes returns the differences for the tracked units, and for the services that started during the run.
func (t *portTracker) changes(root rootfs.Root, began time.Time) (all []PortChange) {
	if t.before == nil {
		return nil
	}
	now := listeningSockets()
	if maps.Equal(now, t.before) {
		return nil
	}
	for _, link := range root.Glob(invocationPrefix + "*.service") {
		if info, err := os.Lstat(root.Path(link)); err == nil && t.tracksNewUnits && info.ModTime().After(began) {
			t.track(strings.TrimPrefix(link, invocationPrefix), nil)
		}
	}
	missingFrom := func(listening map[string]string, ports []string) []string {
		present := slices.Collect(maps.Values(listening))
		return slices.DeleteFunc(append([]string{}, ports...), func(p string) bool { return slices.Contains(present, p) })
	}
	for _, unit := range slices.Sorted(maps.Keys(t.ofUnit)) {
		open := openFiles(root, unit)
		ports := withoutQueryPorts(portsAmong(open, now))
		c := PortChange{unit, missingFrom(t.before, ports), missingFrom(now, t.ofUnit[unit])}
		mayBeStarting := len(open) > 0 && len(ports) == 0 && host.MonotonicNow()-t.actedAt[unit] < settleTime
		if len(c.Opened)+len(c.Closed) > 0 && !mayBeStarting {
			all = append(all, c)
		}
	}
	return all
}
