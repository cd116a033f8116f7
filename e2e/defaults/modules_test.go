package defaults

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// sendPackets sends to the host one packet of VRRP with each TTL, and one to each UDP port.
const sendPackets = `use Socket qw(:all);
my $host = inet_aton("10.0.3.1");
for my $ttl (254, 255) {
	socket(my $raw, AF_INET, SOCK_RAW, 112) or die $!;
	setsockopt($raw, IPPROTO_IP, IP_TTL, $ttl) or die $!;
	send($raw, "x" x 20, 0, pack_sockaddr_in(0, $host)) or die $!;
}
for my $port (69, 67, 53) {
	socket(my $udp, AF_INET, SOCK_DGRAM, 0) or die $!;
	send($udp, "x", 0, pack_sockaddr_in($port, $host)) or die $!;
}`

// statusServer answers each request with the status in its file "status".
const statusServer = `use IO::Socket::INET;
$SIG{PIPE} = "IGNORE";
open(my $file, "status") or die $!;
my $status = <$file>;
my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$ENV{PORT}", Listen => 9, ReuseAddr => 1) or die $!;
while (my $client = $server->accept) {
	while (<$client>) { last if /^\r$/ }
	print $client "HTTP/1.0 $status Status\r\n\r\n";
}`

func TestTheModulesCauseNoOutageWithNothingSet(t *testing.T) {
	t.Parallel()
	serversHost(t, "nginx").Rules(
		machine.Rule{Name: "AReleaseThatAnswers500IsUndoneWithoutHealth", Test: testReleaseWithoutHealth},
		machine.Rule{Name: "SshdAndTheFirewallKeepWhatTheHostHad", Test: testBaseModules},
	)
}

func testReleaseWithoutHealth(t *testing.T, m *machine.Machine) {
	m.AddModules("site")
	m.CopyTree(machine.ModulesDir+"/app", machine.Site+"/modules/app") // with the targets of its links
	m.Write("/root/code/server.pl", statusServer)
	m.Declare(`scroll "api" {
  source  = "./modules/app"
  name    = "api"
  archive = { source = "api.tar" }
  command = ["perl", "server.pl"]
  port    = 3000
}
scroll "site" {
  source  = "./modules/site"
  domains = ["api.test"]
  app     = scroll.api.site
}
`)
	pack := func(status string) {
		m.Sh("cd /root/code; printf " + status + " >status; tar -cf " + machine.Site + "/api.tar server.pl status")
	}
	pack("200")
	m.Apply()
	pack("500")
	harness.SaysAll(t, m.ApplyFails(3), "rolled back", "500")
	wantAnswer(m, 3000, "after the bad release")
}

func testBaseModules(t *testing.T, m *machine.Machine) {
	m.AddModules("firewall", "sshd")
	m.Sh("echo 'AllowUsers root@10.0.3.*' >>/etc/ssh/sshd_config")
	m.Declare(`scroll "sshd" {
  source = "./modules/sshd"
  users  = ["root", "ops"]
}
scroll "firewall" { source = "./modules/firewall" }
`)
	m.Apply()
	m.Settled()

	t.Log("sshd's users does not lift the limit on root's addresses")
	if got := m.Sh("sshd -T | grep -i '^allowusers' | sort -u | cut -d' ' -f2 | xargs"); got != "ops root@10.0.3.*\n" {
		t.Errorf("sshd admits %q", got)
	}

	t.Log("a neighbour's VRRP passes the firewall, and so do a guest's DHCP and DNS")
	m.Write("/root/send.pl", sendPackets)
	m.Sh(`ip netns add guest; ip link add lxcbr0 type veth peer name eth0 netns guest
ip address add 10.0.3.1/24 dev lxcbr0; ip link set lxcbr0 up; ip -n guest address add 10.0.3.2/24 dev eth0; ip -n guest link set eth0 up
nft add table inet tally '{ chain after { type filter hook input priority 10; ip ttl 254 counter; ip ttl 255 counter;
  udp dport 69 counter; udp dport 67 counter; udp dport 53 counter; }; }'
nsenter --net=/run/netns/guest perl /root/send.pl`)
	m.Until("the last packet has come", func() bool {
		return m.Run("sh", "-c", "nft list table inet tally | grep 'dport 53 counter packets 1'").Code == 0
	})
	harness.SaysAll(t, m.Sh("nft list table inet tally"),
		"ttl 254 counter packets 0", "ttl 255 counter packets 1", "dport 69 counter packets 0", "dport 67 counter packets 1")
}
