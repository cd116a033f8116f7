package fleet

import (
	"os"
	"path/filepath"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// toy returns a package in a version. postinst may be empty.
func toy(name, version, postinst string) machine.Package {
	return machine.Package{Name: name, Version: version, Postinst: postinst, Files: map[string]string{"/usr/share/" + name: version}}
}

// withToy has a host install version 1 of a package, and leaves nothing else to upgrade.
func withToy(m *machine.Machine, name string) {
	m.T.Helper()
	m.Repo(toy(name, "1", ""))
	m.Sh("apt-get upgrade -qy; apt-get install -qy " + name)
}

func TestAFleetIsUpgradedAndRolledBackByRuns(t *testing.T) {
	t.Parallel()
	web1, web2 := machine.Boot(t), machine.Boot(t)
	c := harness.Call{Env: []string{reachable(t, map[string]*machine.Machine{"web1": web1, "web2": web2})}, Dir: t.TempDir()}
	on := func(code int, args ...string) harness.Answer {
		t.Helper()
		return c.Must(t, code, append([]string{"--on", "web1,web2"}, args...)...)
	}
	have := func(one, two string) {
		t.Helper()
		web1.Holds("/usr/share/app", one)
		web2.Holds("/usr/share/app", two)
	}
	for _, m := range []*machine.Machine{web1, web2} {
		withToy(m, "app")
		m.Repo(toy("app", "2", ""))
	}
	web2.Repo(toy("tool", "1", ""))
	web2.Must("apt-get", "install", "-qy", "tool")
	web2.Repo(toy("tool", "2", ""))

	harness.Says(t, on(2, "plan", "--upgrade", "--detailed-exitcode").Stdout, "apt:tool")
	harness.Says(t, on(1, "upgrade").Stdout, "HOSTS PLAN web1 1 to upgrade: app web2 2 to upgrade: app, tool") // nobody approves it
	ended(t, on(0, "upgrade", "app", "--auto-approve", "--json"), "web1=settled web2=settled")
	have("2", "2")
	web2.Holds("/usr/share/tool", "1")
	harness.Says(t, on(3, "rollback", "--auto-approve").Stderr, "no scroll was applied here yet")

	// A host that the newest upgrade did not change keeps its older one.
	on(0, "upgrade", "--auto-approve")
	harness.Says(t, on(0, "rollback", "--upgrade", "--auto-approve").Stdout, "== web1 No changes. The newest run changed nothing here.")
	have("2", "2")
	web2.Holds("/usr/share/tool", "1")

	// So does a host on which this upgrade has failed.
	web1.Repo(toy("app", "3", ""))
	web2.Repo(toy("app", "3", "exit 1\n"))
	ended(t, on(3, "upgrade", "app", "--auto-approve", "--batch", "1", "--rollback-all", "--json"), "web1=rolled_back web2=rolled_back")
	have("2", "2")
}

func TestRollbackAllSparesAServerThatMayHaveConvertedItsData(t *testing.T) {
	t.Parallel()
	db1, db2 := machine.Boot(t), machine.Boot(t)
	c := harness.Call{Env: []string{reachable(t, map[string]*machine.Machine{"db1": db1, "db2": db2})}, Dir: t.TempDir()}
	withToy(db1, "mariadb-server")
	db1.Write("/var/lib/mysql/ibdata1", "rows")
	db1.Repo(toy("mariadb-server", "2", ""))
	withToy(db2, "app")
	db2.Repo(toy("app", "2", "exit 1\n"))
	a := c.Must(t, 3, "--on", "db1,db2", "upgrade", "--auto-approve", "--batch", "1", "--rollback-all")
	harness.Says(t, a.Stdout+a.Stderr, "if its data allows that: golem --on db1 rollback --upgrade")
	db1.Holds("/usr/share/mariadb-server", "2")
	db2.Holds("/usr/share/app", "1")
}

func TestAnUpgradeWithRebootsLosesNoRequestAndStopsAtABadHost(t *testing.T) {
	t.Parallel()
	f := bootShop(t, "web1", "web2", "web3")
	webs := []*machine.Machine{f.hosts["web1"], f.hosts["web2"], f.hosts["web3"]}
	for _, m := range webs {
		withToy(m, "app")
	}
	const wantsReboot = "touch /run/reboot-required\n"
	release := func(p machine.Package) {
		for _, m := range webs {
			m.Repo(p)
		}
	}
	have := func(versions ...string) {
		t.Helper()
		for i, version := range versions {
			webs[i].Holds("/usr/share/app", version)
		}
	}
	rolling := []string{"upgrade", "--auto-approve", "--batch", "1", "--reboot"}
	f.losesNoRequest(func() {
		release(toy("app", "2", wantsReboot))
		harness.Says(t, f.on(0, "@web", rolling...).Stdout, "BATCH HOSTS REBOOT PLAN 1 web1 maybe 1 to upgrade: app 2 web2")
		f.rebooted("web1 web2 web3")
		have("2", "2", "2")

		t.Log("a version that stops nginx")
		release(toy("app", "3", "systemctl stop nginx\n"))
		ended(t, f.on(3, "@web", append(rolling, "--json")...), "web1=rolled_back web2=skipped web3=skipped")
		f.rebooted("")
		have("2", "2", "2")

		t.Log("a version that fails only after a boot")
		bad := toy("app", "4", wantsReboot)
		bad.Files[breaksAtBoot] = breaksAtBootText
		release(bad)
		a := f.on(3, "@web", rolling...)
		harness.SaysAll(t, a.Stdout, "Skipped, because web1 failed: web2, web3.", "A check failed after the reboot, so golem rolled back")
		saysNot(t, a.Stdout, "drained")
		f.rebooted("web1 web1")
		have("2", "2", "2")
		harness.Says(t, f.on(3, "@web", rolling...).Stderr, "an unattended run does not repeat it")

		t.Log("a host that does not come back")
		release(toy("app", "5", wantsReboot))
		f.dead["web1"] = true
		ended(t, f.on(3, "@web", append(rolling, "--reboot-timeout", "5s", "--json")...), "web1=not_back web2=skipped web3=skipped")
		webs[1].Holds("/usr/share/app", "2")

		t.Log("the upgrade that the others have is rolled back, last host first")
		f.wantReboot("web2", "web3")
		f.on(0, "web2,web3", "rollback", "--upgrade", "--auto-approve", "--batch", "1", "--reboot")
		f.rebooted("web3 web2")
		webs[1].Holds("/usr/share/app", "1")
	})
}

func TestARolloutGoesOnPastADeadSourceAndHeedsBars(t *testing.T) {
	t.Parallel()
	web1, web2 := machine.Boot(t), machine.Boot(t)
	c := harness.Call{Env: []string{reachable(t, map[string]*machine.Machine{"web1": web1, "web2": web2})}, Dir: t.TempDir()}
	on := func(code int, hosts string, args ...string) string {
		t.Helper()
		a := c.Must(t, code, append(append([]string{"--on", hosts}, args...), "--auto-approve")...)
		return a.Stdout + a.Stderr
	}
	write := func(name, text string) { web1.Check(os.WriteFile(filepath.Join(c.Dir, name), []byte(text), 0o644)) }
	write("golem.hosts.hcl", "host \"web1\" {\nbefore = [\"true\"]\nafter = [\"true\"]\n}\nhost \"web2\" {}\n")
	for _, m := range []*machine.Machine{web1, web2} {
		withToy(m, "app")
		m.Repo(toy("app", "2", ""))
	}
	web1.Write("/etc/apt/sources.list.d/gone.list", "deb [trusted=yes] file:/srv/gone ./\n")
	said := on(3, "web1,web2", "upgrade", "--batch", "1")
	harness.SaysAll(t, said, "the source file:/srv/gone ./ failed", "remove it from apt's sources")
	saysNot(t, said, "Left drained")
	web1.Has("app=2")
	web2.Has("app=2")

	t.Log("a blocked version stops no rollout either")
	web1.Must("rm", "/etc/apt/sources.list.d/gone.list")
	withToy(web1, "bad")
	web1.Repo(machine.Package{Name: "bad", Version: "2", Postinst: "exit 1\n"}, toy("app", "3", ""))
	web2.Repo(toy("app", "3", ""))
	harness.Says(t, on(3, "web1,web2", "upgrade", "--batch", "1"), "leaves out bad")
	web2.Has("app=2")
	said = on(3, "web1,web2", "upgrade", "--batch", "1")
	harness.Says(t, said, "these versions of bad")
	saysNot(t, said, "Left drained")
	web1.Has("app=3", "bad=1")
	web2.Has("app=3")

	for _, version := range []string{"one", "two"} {
		write("main.hcl", "name = \"web\"\nfile \"/etc/app.conf\" { content = \""+version+"\" }\n")
		on(0, "web2", "apply", "main.hcl")
	}
	web2.Golem(0, "rollback", "--auto-approve")
	harness.Says(t, on(3, "web2", "apply", "--no-repeat", "main.hcl"), "somebody rolled this version back")
	web2.Holds("/etc/app.conf", "one")
	on(0, "web2", "apply", "--no-repeat", "--again", "main.hcl")
	web2.Holds("/etc/app.conf", "two")
}
