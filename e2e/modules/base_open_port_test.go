package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// openPort returns a block of the module open-port.
func openPort(name string, inputs ...string) string {
	return fmt.Sprintf("scroll %q {\nsource = \"./modules/open-port\"\nname = %[1]q\n%s\n}\n", name, strings.Join(inputs, "\n"))
}

// declareRole writes a further scroll beside the modules, and returns its path.
func declareRole(m *machine.Machine, name, text string) string {
	m.T.Helper()
	path := machine.Site + "/roles/" + name
	m.Write(path+"/main.hcl", fmt.Sprintf("name = %q\n", name)+hurried+strings.ReplaceAll(text, `"./modules`, `"../../modules`))
	return path
}

func TestEachScrollOpensItsOwnPortsOfTheFirewall(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("firewall", "open-port")
	listenOn(m, 80, 81, 6379, 8050)
	c := m.Client()
	awaitSshd(m, 22)
	const web = `tcp = [80, "8000-8100"]`
	common := declareRole(m, "common", useModule("firewall"))
	shop := declareRole(m, "shop", openPort("shop", web)+openPort("nobody", "tcp = [81]", "from = []"))
	cache := declareRole(m, "cache", openPort("cache", "tcp = [80, 6379]", `from = ["192.0.2.0/24"]`))
	m.Write(machine.Site+"/golem.hosts.hcl", fmt.Sprintf("host %q { scrolls = [%q, %q, %q] }\n", strings.TrimSpace(m.Must("hostname")), common, shop, cache))
	golem := func(line string) string { return m.Sh("cd " + machine.Site + "; golem " + line + " 2>&1") }
	applyOne := func(code int, path string) {
		t.Helper()
		m.Golem(code, "apply", "--auto-approve", "--inventory", machine.Site+"/golem.hosts.hcl", path)
	}
	found := m.Print()

	t.Log("the first apply opens them all")
	golem("apply --auto-approve")
	golem("plan --detailed-exitcode")
	filters := func() {
		t.Helper()
		c.Reaches(machine.HostAddress, 22, 80, 6379, 8050)
		c.Reaches(machine.HostAddress6, 80, 8050)
		c.IsRefused(machine.HostAddress, 81)
		c.IsRefused(machine.HostAddress6, 81, 6379)
		golem("check")
	}
	filters()

	t.Log("they outlast a reboot, a lost table, and new rules of the firewall")
	m.Reboot()
	c = m.Client()
	filters()
	m.Sh("nft delete table inet golem")
	golem("apply --auto-approve")
	filters()
	declareRole(m, "common", useModule("firewall", "udp = [53]"))
	golem("apply --auto-approve")
	m.Sh("sed -i '1s/.*/# unknown/' /run/golem-firewall.nft") // the check then compares each rule
	filters()

	t.Log("a change, a failed change and a rollback")
	declareRole(m, "shop", openPort("shop", "tcp = [81]"))
	golem("apply --auto-approve")
	c.Reaches(machine.HostAddress, 80, 81)
	c.IsRefused(machine.HostAddress, 8050)
	c.IsRefused(machine.HostAddress6, 80)
	const failing = machine.Site + "/modules/open-port/failing.hcl"
	m.Write(failing, `check "command" { run = "false" }`)
	applyOne(3, declareRole(m, "shop", openPort("shop", web)))
	m.Must("rm", failing)
	c.Reaches(machine.HostAddress, 81)
	c.IsRefused(machine.HostAddress, 8050)
	golem("rollback --auto-approve --name shop --to 1")
	filters()

	t.Log("a shared port closes with its last block")
	golem("destroy --auto-approve --name shop")
	c.Reaches(machine.HostAddress, 80, 6379)
	c.IsRefused(machine.HostAddress, 8050)
	applyOne(0, declareRole(m, "cache", ""))
	c.IsRefused(machine.HostAddress, 80, 6379)

	t.Log("the firewall may go first")
	applyOne(0, shop)
	harness.Says(t, m.Golem(3, "destroy", "--auto-approve", "--name", "common").Stdout, "this host lacks the module firewall")
	golem("destroy --auto-approve --name shop")
	m.Sh(`test -z "$(nft list tables)"`)
	m.Same("after destroy", found)
}

func TestOpenPortNeedsAFirewallThatReadsIt(t *testing.T) {
	t.Parallel()
	const released = "914d66eb"
	machine.NeedCommit(t, released)
	m := machine.Boot(t)
	m.AddModules("firewall", "open-port")
	listenOn(m, 80, 81)
	c := m.Client()
	awaitSshd(m, 22)
	firewall, web := hurried+useModule("firewall"), openPort("web", "tcp = [80]")

	m.Declare(hurried + web)
	found := m.Print()
	harness.Says(t, m.Golem(1, machine.ApplySite...).Stderr, "This needs the module firewall")
	m.Same("without a firewall", found)

	t.Log("a released copy of the firewall works on, and is named")
	old, err := machine.OfHistory("archive", machine.ModulesOf(released), "firewall").Output()
	m.Check(err)
	m.Write("/root/old.tar", string(old))
	m.Sh("cd " + machine.Site + "/modules; cp --remove-destination firewall/ports.hcl open-port; rm -r firewall; tar xf /root/old.tar")
	m.Declare(firewall)
	m.Apply()
	m.Declare(firewall + web)
	harness.Says(t, m.Golem(3, machine.ApplySite...).Stdout, "golem add --update firewall")
	c.IsRefused(machine.HostAddress, 80, 81)

	t.Log("the update and the port come in one run")
	m.Sh("rm -r " + machine.Site + "/modules/firewall")
	m.AddModules("firewall")
	m.Apply()
	m.Settled()
	c.Reaches(machine.HostAddress, 80)

	t.Log("the plan warns only of the ports that no block keeps open")
	m.Declare(hurried + useModule("firewall", "tcp = [22, 80, 81]") + web)
	m.Apply()
	m.Declare(firewall + web)
	harness.Says(t, m.Plan(), "programs listen: 81/tcp")
	m.Declare(firewall)
	m.Apply()
	c.IsRefused(machine.HostAddress, 80, 81)

	t.Log("a first apply and a destroy of one scroll")
	m.Destroy()
	m.Declare(firewall + web)
	m.Apply()
	c.Reaches(machine.HostAddress, 80)
	c.IsRefused(machine.HostAddress, 81)
	m.Destroy()
	m.Sh(`test -z "$(nft list tables)" && test ! -e /etc/golem-open-port`)
}
