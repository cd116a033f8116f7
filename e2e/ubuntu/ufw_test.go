package ubuntu

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// withUfw turns ufw on, with ssh open, and returns a client.
func withUfw(m *machine.Machine) machine.Client {
	m.T.Helper()
	m.Sh("ufw logging off; ufw allow OpenSSH; ufw --force enable")
	c := m.Client()
	c.Reaches(machine.HostAddress, 22)
	return c
}

// isDropped wants no answer from a port: ufw refuses nobody aloud.
func isDropped(m *machine.Machine, c machine.Client, port int) {
	m.T.Helper()
	if a := c.Run("timeout", "1", "bash", "-c", fmt.Sprintf("exec 3<>/dev/tcp/%s/%d", machine.HostAddress, port)); a.Code != 124 {
		m.T.Errorf("port %d answers: exit %d\n%s", port, a.Code, a.Stderr)
	}
}

func TestAPortMustPassBothUfwAndTheFirewallModule(t *testing.T) {
	m := boot(t)
	m.AddModules("firewall")
	m.Unit("listener@.service", "[Service]\nExecStart=/bin/true\n")
	m.Unit("listener.socket", "[Socket]\nAccept=yes\nListenStream=80\nListenStream=81\nListenStream=82\n")
	m.Sh("systemctl start listener.socket; ufw allow 80/tcp; ufw allow 81/tcp")
	c := withUfw(m)
	rules := m.Sh("iptables -S")

	m.Declare(hurried + "scroll \"firewall\" {\n  source = \"./modules/firewall\"\n  tcp = [22, 80, 82]\n}\n")
	m.Apply()
	for _, command := range []string{"true", "ufw reload"} {
		m.Sh(command)
		c.Reaches(machine.HostAddress, 22, 80)
		c.IsRefused(machine.HostAddress, 81)
		isDropped(m, c, 82)
	}
	m.Sh("ufw disable")
	m.Settled()
	c.Reaches(machine.HostAddress, 82)
	c.IsRefused(machine.HostAddress, 81)

	m.Sh("ufw --force enable")
	m.Destroy()
	c.Reaches(machine.HostAddress, 22, 80, 81)
	isDropped(m, c, 82)
	if now := m.Sh("iptables -S"); now != rules {
		t.Errorf("ufw's rules were\n%s\nand are\n%s", rules, now)
	}
}

func TestSshdDoesNotMoveToAPortThatUfwCloses(t *testing.T) {
	m := boot(t)
	m.AddModules("sshd")
	c := withUfw(m)
	moveTo := func(port int) {
		m.Declare(fmt.Sprintf("%sscroll \"sshd\" {\n  source = \"./modules/sshd\"\n  port = %d\n}\n", hurried, port))
	}
	m.Sh("ufw allow 2222/udp; ufw deny 2222/tcp; ufw allow out 2222; ufw allow 22220:22229/tcp")
	moveTo(2222)
	harness.Says(t, m.ApplyFails(3), "ufw closes port 2222, so this would lock you out. First run: ufw allow 2222/tcp")
	c.Reaches(machine.HostAddress, 22)

	for i, opens := range []string{
		"ufw allow 2300/tcp comment 'for ssh'",
		"ufw limit 2301",
		"ufw allow 80,2290:2302/tcp",
		"ufw allow in on lan from " + machine.ClientAddress + " to any port 2303",
		"ufw default allow incoming",
		"ufw default deny incoming; ufw disable",
	} {
		m.Sh(opens)
		moveTo(2300 + i)
		m.Apply()
		c.Reaches(machine.HostAddress, 2300+i)
	}
}
