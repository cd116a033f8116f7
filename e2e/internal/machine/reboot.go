package machine

import (
	"fmt"
	"os"
	"testing"
	"time"

	"golem/e2e/internal/harness"
)

// This file is for machines that reboot themselves. systemd-nspawn ends then, and the test boots the machine again.

// rebootStatus is how systemd-nspawn exits after a reboot from inside.
const rebootStatus = 133

// IsDown reports whether the machine has ended.
func (m *Machine) IsDown() bool {
	select {
	case <-m.ended:
		return true
	default:
		return false
	}
}

// AwaitReboot waits until the machine has shut itself down for a reboot.
func (m *Machine) AwaitReboot() {
	m.T.Helper()
	select {
	case <-m.ended:
	case <-time.After(harness.Patience):
		m.Leader = leaderOf(m.nspawn.Process.Pid)
		m.T.Fatalf("the machine does not reboot:\n%s", m.Run("journalctl", "-b", "--no-pager", "-n", "40").Stdout)
	}
	if code := m.nspawn.ProcessState.ExitCode(); code != rebootStatus {
		m.T.Fatalf("the machine ended with status %d, and not for a reboot:\n%s", code, m.console())
	}
}

// ComeBack waits for the machine's own reboot, and boots it. Unlike PowerOn, it allows units that fail.
func (m *Machine) ComeBack() {
	m.T.Helper()
	m.AwaitReboot()
	m.start()
	m.awaitBoot("running", "degraded")
}

// ComeBackTwice is ComeBack for a machine that reboots once more by itself. No command can run between the two reboots, since the
// machine may go down at any time.
func (m *Machine) ComeBackTwice() {
	m.T.Helper()
	m.AwaitReboot()
	m.start()
	m.ComeBack()
}

// ComeBackStarting is ComeBack for a boot that does not end by itself.
func (m *Machine) ComeBackStarting() {
	m.T.Helper()
	m.AwaitReboot()
	m.start()
	m.awaitBoot("starting")
}

// Cable joins two machines, each with its address. A reboot of either pulls the cable; another call plugs it in again.
func Cable(a *Machine, aAddress string, b *Machine, bAddress string) {
	a.T.Helper()
	end := "to" + bAddress
	a.Run("ip", "link", "delete", end)                                // the kernel takes its time with that of a machine that has ended
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", b.Leader)) // a's ip cannot see b's processes
	a.Check(err)
	defer network.Close()
	add := a.Command("ip", "link", "add", end, "type", "veth", "peer", "name", "to"+aAddress, "netns", "/proc/self/fd/3")
	add.ExtraFiles = []*os.File{network}
	a.Check(harness.Quiet(add))
	const plug = "ip address add %[1]s peer %[2]s dev to%[2]s; ip link set to%[2]s up"
	a.Sh(fmt.Sprintf(plug, aAddress, bAddress))
	b.Sh(fmt.Sprintf(plug, bAddress, aAddress))
}

// BootBalancer boots a host whose archive has haproxy and socat.
func BootBalancer(t testing.TB) *Machine {
	t.Helper()
	Need(t)
	tree, err := serverTree()
	if err != nil {
		t.Fatalf("no tree with haproxy: %v", err)
	}
	return BootOver(t, tree)
}
