package packages

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAServerStaysUntilTheLastScrollLetsGo(t *testing.T) {
	t.Parallel()
	shareAServer(machine.Boot(t), func(m *machine.Machine) { m.Apply() })
}

func TestAScrollSharesAServerThatAReleasedGolemInstalled(t *testing.T) {
	machine.NeedReleased(t)
	t.Parallel()
	shareAServer(machine.Boot(t), func(m *machine.Machine) {
		m.ApplyAsRelease("30cfcca3")
		m.Must("rm", "/root/released")
	})
}

// shareAServer has a second scroll join, and outlive, the scroll that installed a package and its dependency.
func shareAServer(m *machine.Machine, applyFirst func(*machine.Machine)) {
	server := machine.UnitPackage("toy")
	server.Depends = "toy-lib"
	m.Repo(server, machine.Package{Name: "toy-lib"})
	const second, scroll = "/srv/repo/second.hcl", "apt \"toy\" {}\nservice \"toy\" { state = \"running\" }\n"
	found := m.Print()
	m.Declare(scroll)
	applyFirst(m)
	pid := m.PID("toy")

	m.Write(second, `service "toy" { state = "stopped" }`)
	harness.Says(m.T, m.Golem(1, "apply", "--auto-approve", second).Stderr, "(state)")
	m.Write(second, scroll)
	harness.Says(m.T, m.Golem(0, "apply", "--auto-approve", second).Stdout, `shared with the scroll "web"`)
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	harness.Says(m.T, m.Destroy().Stdout, `stays for the scroll "second"`)
	m.Golem(0, "plan", "--detailed-exitcode", second)
	m.Golem(0, "status")
	if m.PID("toy") != pid {
		m.T.Error("the server was stopped")
	}
	m.Golem(0, "destroy", "--auto-approve", second)
	m.Same("after both destroys", found)
	m.Golem(0, "state", "check")
}
