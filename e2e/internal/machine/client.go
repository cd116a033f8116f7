package machine

import (
	"os"
	"strconv"
	"strings"

	"golem/e2e/internal/harness"
)

// The addresses of a host and of its Client, from the ranges for documentation.
const (
	HostAddress    = "192.0.2.1"
	HostAddress6   = "2001:db8::1"
	ClientAddress  = "192.0.2.2"
	ClientAddress6 = "2001:db8::2"
)

// A Client is a network namespace in a machine, joined to it by a cable. It has the machine's files and programs, and no other network.
type Client struct{ m *Machine }

// Client plugs a client into the machine's interface "lan", and makes it the machine's default route. A reboot removes it.
func (m *Machine) Client() Client {
	m.T.Helper()
	m.Sh(`ip netns add client
ip link add lan type veth peer name lan netns client
ip address add ` + HostAddress + `/24 dev lan; ip address add ` + HostAddress6 + `/64 dev lan nodad; ip link set lan up
nsenter --net=/run/netns/client sh -ec 'ip link set lo up
	ip address add ` + ClientAddress + `/24 dev lan; ip address add ` + ClientAddress6 + `/64 dev lan nodad; ip link set lan up'
ip route add default via ` + ClientAddress)
	return Client{m}
}

// Argv returns a command of the machine that runs argv in the client.
func (Client) Argv(argv ...string) []string {
	return append([]string{"nsenter", "--net=/run/netns/client"}, argv...)
}

// Run runs a command in the client.
func (c Client) Run(argv ...string) harness.Answer {
	c.m.T.Helper()
	return c.m.Run(c.Argv(argv...)...)
}

// Must runs a command in the client that must succeed, and returns what it printed.
func (c Client) Must(argv ...string) string {
	c.m.T.Helper()
	return c.m.Must(c.Argv(argv...)...)
}

func (c Client) connect(address string, port int) harness.Answer {
	c.m.T.Helper()
	return c.Run("timeout", "30", "bash", "-c", `exec 3<>"/dev/tcp/$0/$1"`, address, strconv.Itoa(port))
}

// Reaches wants TCP ports of an address to accept the client.
func (c Client) Reaches(address string, ports ...int) {
	c.m.T.Helper()
	for _, port := range ports {
		if a := c.connect(address, port); a.Code != 0 {
			c.m.T.Errorf("the client does not reach port %d of %s: exit %d\n%s", port, address, a.Code, a.Stderr)
		}
	}
}

// IsRefused wants TCP ports of an address to refuse the client. A port without a server does that, too.
func (c Client) IsRefused(address string, ports ...int) {
	c.m.T.Helper()
	for _, port := range ports {
		if a := c.connect(address, port); !strings.Contains(a.Stderr, "Connection refused") {
			c.m.T.Errorf("port %d of %s does not refuse the client: exit %d\n%s", port, address, a.Code, a.Stderr)
		}
	}
}

// Connect joins another machine to this one by a cable. This one gets HostAddress, and the other ClientAddress.
func (m *Machine) Connect(other *Machine) {
	m.T.Helper()
	network, err := os.Open("/proc/" + strconv.Itoa(other.Leader) + "/ns/net")
	m.Check(err)
	defer network.Close()
	cmd := m.Command("ip", "link", "add", "lan", "type", "veth", "peer", "name", "lan", "netns", "/proc/self/fd/3")
	cmd.ExtraFiles = []*os.File{network}
	m.Check(harness.Quiet(cmd))
	m.Sh("ip address add " + HostAddress + "/24 dev lan; ip link set lan up")
	other.Sh("ip address add " + ClientAddress + "/24 dev lan; ip link set lan up")
}
