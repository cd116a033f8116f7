package runs

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const wrongAddress = "198.51.100.1"

// A networkManager gives the interface "lan" the address that replaces %s in its settings.
type networkManager struct{ name, file, settings, start, trigger string }

var networkManagers = []networkManager{
	{
		"networkd", "/etc/systemd/network/10-lan.network", "[Match]\nName=lan\n[Network]\nAddress=%s/24\n",
		"systemctl start systemd-networkd", `service "systemd-networkd" { reload_on = ["file:/etc/systemd/network/*"] }`,
	},
	{
		"ifupdown", "/etc/network/interfaces", "auto lan\niface lan inet static\n  address %s/24\n",
		"systemctl start networking", `service "networking" { restart_on = ["file:/etc/network/interfaces"] }`,
	},
	{
		"netplan", "/etc/netplan/50-lan.yaml", "network:\n  version: 2\n  ethernets:\n    lan:\n      addresses: [%s/24]\n",
		"netplan apply", "command \"netplan\" {\n  run = [\"netplan\", \"apply\"]\n  triggered_by = [\"file:/etc/netplan/*\"]\n}",
	},
}

// TestAWrongAddressIsGoneAfterEveryRollback has a trigger that is new in each run, beginning with the first apply.
func TestAWrongAddressIsGoneAfterEveryRollback(t *testing.T) {
	steady.Programs.Only(t, "its host is large")
	t.Parallel()
	for _, n := range networkManagers {
		t.Run(n.name, func(t *testing.T) { n.undoWrongAddress(machine.BootForChores(t)) })
	}
}

func (n networkManager) undoWrongAddress(m *machine.Machine) {
	m.Sh("ip link delete lan") // the client brings its own
	client := m.Client()
	hasOnly := func(address, when string) {
		m.T.Helper()
		m.Until(when+", the only address is "+address, func() bool {
			return strings.TrimSpace(m.Sh("ip -4 -o address show lan | awk '{print $4}'")) == address+"/24"
		})
	}
	isBack := func(when string) {
		m.T.Helper()
		m.Until("no rollback is waiting", func() bool { return returnUnits(m) == "" })
		hasOnly(machine.HostAddress, when)
		client.Reaches(machine.HostAddress, 22)
	}
	// The check proves that the wrong address was in effect, and then runs a script.
	declare := func(then string) {
		check := "until ip address show lan | grep -qF " + wrongAddress + "; do sleep 0.1; done; " + then
		m.Declare(fmt.Sprintf("file %q { content = %q }\n%s\ncheck \"command\" { run = [\"sh\", \"-c\", %q] }\n",
			n.file, fmt.Sprintf(n.settings, wrongAddress), n.trigger, check))
	}
	m.Write(n.file, fmt.Sprintf(n.settings, machine.HostAddress))
	m.Sh("ip -4 address flush dev lan; systemctl start ssh; " + n.start)
	hasOnly(machine.HostAddress, "at first")

	declare("true")
	m.Apply("--confirm-within", "2s")
	isBack("without a confirmation")

	declare("touch /run/waits; while [ -e /run/waits ]; do sleep 0.1; done")
	run := m.Start("golem", "apply", "--auto-approve", "--confirm-within", "2s", machine.Site)
	m.Until("the check waits", func() bool { return m.Exists("/run/waits") })
	m.Signal(run, syscall.SIGKILL)
	m.Must("rm", "/run/waits")
	isBack("after a kill")

	declare("false")
	m.ApplyFails(3)
	isBack("after a failed check")

	m.Declare(motd("new"))
	m.Apply()
	declare("exit 0")
	m.Apply()
	hasOnly(wrongAddress, "after the apply")
	m.Golem(0, "rollback", "--auto-approve")
	isBack("after golem rollback")
}
