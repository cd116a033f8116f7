package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestNewCopiesAndNewNamesOfTheBaseModulesRestartNothing(t *testing.T) {
	t.Parallel()
	const released = "245d7e80"
	machine.NeedCommit(t, released)
	h := bootBaseHost(t)
	m, names := h.m, append([]string{"postgresql"}, baseModules...)
	old, err := machine.OfHistory(append([]string{"archive", machine.ModulesOf(released)}, names...)...).Output()
	m.Check(err)
	m.Write("/root/old.tar", string(old))
	m.Sh("useradd bob; cd " + machine.Site + "/modules; rm -r *; tar xf /root/old.tar")
	h.inputs["postgresql"] = `name = "shop"`
	h.inputs["admins"] += "\nleavers = [\"bob\"]"
	h.has(names...)
	url := "postgresql://shop:" + strings.TrimSpace(m.Golem(0, "secret", "shop-database").Stdout) + "@127.0.0.1/shop"
	m.Must("psql", "-Xc", "CREATE TABLE orders AS SELECT 'a row'", url)
	processes := func() string {
		id, started := database(m, "site")
		return strings.Join([]string{id, started, m.PID(machine.ServerUnit("postgresql")), m.PID("docker"), m.PID("ssh"), m.PID("golem-firewall")}, "\n")
	}
	before := processes()

	m.Sh("rm -r " + machine.Site + "/modules")
	m.AddModules(names...)
	h.has(names...)
	m.Golem(0, "check")

	found := m.Print()
	m.Write(machine.Site+"/main.hcl", strings.ReplaceAll(m.Read(machine.Site+"/main.hcl"), `scroll "`, `scroll "my-`))
	m.Apply()
	m.Settled()
	m.Same("after the blocks were renamed", found)
	harness.Says(t, m.Must("psql", "-Xc", "TABLE orders", url), "a row")
	if now := processes(); now != before {
		t.Errorf("something was restarted:\n%s\nand then\n%s", before, now)
	}
}
