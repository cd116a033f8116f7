package modules

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// listenOn has systemd accept connections on TCP ports, by IPv4 and IPv6, also after a reboot.
func listenOn(m *machine.Machine, ports ...int) {
	m.T.Helper()
	socket := "[Socket]\nAccept=yes\n"
	for _, port := range ports {
		socket += fmt.Sprintf("ListenStream=%d\n", port)
	}
	m.Write("/etc/systemd/system/listener.socket", socket+"[Install]\nWantedBy=sockets.target\n")
	m.Write("/etc/systemd/system/listener@.service", "[Service]\nExecStart=/bin/true\n")
	m.Sh("systemctl enable -q --now listener.socket")
}

func TestTheFirewallOpensOnlyItsPortsAndFlushesNobody(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("firewall")
	listenOn(m, 80, 81, 5432, 5433, 5434, 8050)
	// Somebody else's table is loaded first at boot, so that a flush would show.
	m.Write("/etc/systemd/system/others.service", "[Unit]\nDefaultDependencies=no\nBefore=golem-firewall.service nftables.service\n"+
		"[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/sbin/nft add table inet others\n[Install]\nWantedBy=sysinit.target\n")
	m.Sh("systemctl enable -q --now others.service")
	c := m.Client()
	hasTables := func(want ...string) {
		t.Helper()
		if got := strings.Fields(m.Sh("nft list tables | cut -d' ' -f3 | sort")); !slices.Equal(got, want) {
			t.Errorf("the tables are %v, want %v", got, want)
		}
	}
	filters := func() {
		t.Helper()
		c.Reaches(machine.HostAddress, 22, 80, 5432, 8050)
		c.Reaches(machine.HostAddress6, 22, 80, 5433, 8050)
		c.IsRefused(machine.HostAddress, 81, 5433, 5434)
		c.IsRefused(machine.HostAddress6, 81, 5432, 5434)
	}
	scroll := func(more ...string) {
		m.Declare(hurried + useModule("firewall", append(more, `tcp = [22, 80, "8000-8100"]`, `udp = [53]`, `rules = [
  { tcp = [5432], from = ["192.0.2.0/24", "192.0.2.2"] },
  { tcp = [5433], from = ["2001:db8::/64"] },
  { tcp = [5434], udp = [5434], from = ["192.0.2.3", "2001:db8::3"] },
]`)...))
	}
	awaitSshd(m, 22) // under ssh.socket, the first client starts it
	found := m.Print()
	scroll()
	m.Apply()
	m.Settled()
	filters()
	m.Sh(`nft add table inet tally '{ chain after { type filter hook input priority 10; udp dport 53 counter; udp dport 54 counter; }; }'`)
	c.Must("bash", "-c", "for port in 54 53; do echo >/dev/udp/"+machine.HostAddress+"/$port; done")
	harness.SaysAll(t, m.Sh("nft list table inet tally; nft delete table inet tally"), "dport 53 counter packets 1", "dport 54 counter packets 0")

	scroll(`trusted_interfaces = ["la*"]`)
	m.Apply()
	c.Reaches(machine.HostAddress, 81)
	hasTables("golem", "others")
	m.Destroy()
	hasTables("others")
	m.Same("after destroy", found)

	scroll()
	m.Apply()
	m.Reboot()
	c = m.Client()
	filters()
	m.Sh("systemctl stop nftables.service")
	hasTables("golem", "others")

	m.Sh("nft delete table inet golem")
	m.Golem(2, "plan", "--detailed-exitcode", machine.Site)
	m.Apply()
	filters()

	// Debian's own unit flushes all tables whenever it runs.
	for _, verb := range []string{"start", "reload", "stop"} {
		m.Must("systemctl", verb, "nftables.service")
		c.IsRefused(machine.HostAddress, 81)
	}
}

func TestRulesThatWouldCloseSshAreRefused(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("firewall")
	d := newDesk(m)
	addSudoer(m, "ada")
	authorize(m, "ada", d.key("ada"))
	by4, by6 := login{user: "ada", key: "ada"}, login{user: "ada", key: "ada", address: machine.HostAddress6}
	sshFrom := func(sources string, more ...string) {
		m.Declare(hurried + useModule("firewall", append(more, "tcp = []", "rules = [{ tcp = [22], from = ["+sources+"] }]")...))
	}

	found := m.Print()
	m.Declare(hurried + useModule("firewall", "tcp = [80, 443]", "udp = [22]"))
	saysOnce(m, m.Golem(1, "plan", machine.Site).Stderr, "These rules would close ssh: sshd listens on port 22")
	m.Golem(1, machine.ApplySite...)
	m.Same("after the refusal", found)

	// The apply asks again: sshd has not moved.
	m.Declare(hurried + useModule("firewall", "tcp = [2222]", "ssh_port = 2222"))
	saysOnce(m, d.applies(by4, 3), "These rules would close ssh: sshd listens on port 22")
	if tables := m.Must("nft", "list", "tables"); tables != "" {
		t.Errorf("the host has %s", tables)
	}

	sshFrom(`"192.0.2.0/24"`)
	saysOnce(m, d.applies(by6, 1), "These rules would close ssh to "+machine.ClientAddress6)
	d.applies(by4, 0)
	d.logsIn(by4)
	d.IsRefused(machine.HostAddress6, 22)

	sshFrom(`"192.0.2.128/25", "2001:db8::/64"`)
	saysOnce(m, d.applies(by4, 1), "These rules would close ssh to "+machine.ClientAddress)
	d.logsIn(by4)
	sshFrom(`"192.0.2.128/25"`, `trusted_interfaces = ["lan"]`)
	d.applies(by4, 0)
	sshFrom(`"2001:db8::/64"`)
	d.applies(by6, 0)
	d.logsIn(by6)
	d.IsRefused(machine.HostAddress, 22)
}

func TestTheFirewallCoversThePublishedPortsOfContainers(t *testing.T) {
	t.Parallel()
	for _, engine := range []string{"docker", "podman"} {
		t.Run(engine, func(t *testing.T) {
			boot := map[string]func() *machine.Machine{
				"docker": func() *machine.Machine { return machine.BootDocker(t) },
				"podman": func() *machine.Machine { return machine.BootPodman(t) },
			}
			m := boot[engine]()
			if machine.Suite == "bullseye" { // Debian 11 installs the DNS plugin where podman does not look for it
				m.Must("ln", "-s", "../dnsname", "/usr/lib/cni/dnsname")
			}
			m.AddModules("firewall")
			// The listed port 80 is also the one inside the containers.
			m.Sh(fmt.Sprintf(`%s network create --subnet 10.77.0.0/24 own
for n in 0 1 2; do %[1]s run --detach --name web$n --network own --ip 10.77.0.1$n --publish 808$n:80 %s serve 80 inside; done`, engine, machine.PodImage))
			var c machine.Client
			plugIn := func() {
				c = m.Client()
				c.Must("ip", "route", "add", "10.77.0.0/24", "via", machine.HostAddress)
				m.Must(append([]string{"systemd-run", "--quiet"}, c.Argv("/srv/repo/pod/pod", "serve", "9000", "outside")...)...)
				m.Until("the client serves", func() bool { return c.Must("ss", "-Htln") != "" })
			}
			filters := func() {
				t.Helper()
				c.Reaches(machine.HostAddress, 8080, 8082)
				c.IsRefused(machine.HostAddress, 8081)
				c.IsRefused(machine.HostAddress6, 8081)
				c.IsRefused("10.77.0.11", 80)
				harness.Says(t, m.Must(engine, "run", "--rm", machine.PodImage, "ask", machine.ClientAddress+":9000"), "outside")
				harness.Says(t, m.Must(engine, "run", "--rm", "--network", "own", machine.PodImage, "ask", "web1:80"), "inside")
			}
			plugIn()
			c.Reaches(machine.HostAddress, 8081)
			othersRules := func() string { return m.Must("iptables", "-S") + m.Must("iptables", "-t", "nat", "-S") }
			before := othersRules()
			m.Declare(useModule("firewall", "tcp = [22, 80, 8080]", `rules = [{ tcp = [8082], from = ["192.0.2.2"] }, { tcp = [8081], from = ["192.0.2.3"] }]`))
			m.Apply()
			if now := othersRules(); now != before {
				t.Errorf("the rules of %s were\n%s\nand are\n%s", engine, before, now)
			}
			filters()

			m.Reboot()
			m.Sh("[ " + engine + " = podman ] || systemctl start docker; " + engine + " start web0 web1 web2")
			plugIn()
			filters()

			m.Destroy()
			c.Reaches(machine.HostAddress, 8080, 8081)
			harness.Says(t, m.Must(engine, "run", "--rm", machine.PodImage, "ask", machine.ClientAddress+":9000"), "outside")
		})
	}
}

func TestThePlanBeginsWithTheOpenPortsAndARuleByHandIsDrift(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("firewall")
	listenOn(m, 9001)
	c := m.Client()
	m.Declare(hurried + useModule("firewall", "tcp = [22, 80]", `rules = [{ udp = [53], from = ["10.0.0.0/8"] }]`))
	said := m.Apply().Stdout
	harness.SaysAll(t, strings.Join(strings.Split(said, "\n")[:15], "\n"), "open to everybody: tcp 22, 80", "open to 10.0.0.0/8: udp 53")
	harness.Hides(t, "#!/bin/sh", said)

	for _, change := range []string{"insert rule inet golem input tcp dport 9001 accept", "add element inet golem ssh { 9001 }"} {
		m.Must("nft", change)
		c.Reaches(machine.HostAddress, 9001)
		harness.SaysAll(t, m.Golem(3, "check").Stdout, "added:", "9001")
		m.Apply()
		c.IsRefused(machine.HostAddress, 9001)
	}
}
