package health

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	unitDir = "/lib/systemd/system/"
	runs    = "#!/bin/sh\nwhile sleep 1000; do :; done\n"
	reloads = "systemctl daemon-reload\n"
)

// installToy installs version 1 of a package, and returns version 2, still to be edited and published.
func installToy(m *machine.Machine, name string, files map[string]string) machine.Package {
	m.T.Helper()
	p := machine.Package{Name: name, Version: "1", Files: files, Postinst: reloads, Postrm: reloads}
	p.Prerm = `[ "$1" = upgrade ] || systemctl stop '` + name + "*'\n"
	m.Repo(p)
	m.Must("apt-get", "install", "--yes", name)
	p.Version = "2"
	return p
}

func TestUnitsAroundAnUpgrade(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/etc/golem/golem.hcl", "policy {\n  stays_up = \"1s\"\n}\n")
	m.Rules(
		machine.Rule{Name: "TheSuccessorOfAnInstanceIsRestarted", Test: testSuccessor},
		machine.Rule{Name: "AFailedRestartFailsTheRun", Test: testFailedRestart},
		machine.Rule{Name: "AWorkerThatATargetStartsMustStayUp", Test: testWorkerOfTarget},
		machine.Rule{Name: "AServiceMustStayEnabled", Test: testStaysEnabled},
	)
}

func testSuccessor(t *testing.T, m *machine.Machine) {
	const generator = "/lib/systemd/system-generators/mail"
	next := installToy(m, "mail", map[string]string{
		"/usr/bin/mail":           runs,
		unitDir + "mail.service":  service("Type=oneshot", "RemainAfterExit=yes", "ExecStart=/bin/true"),
		unitDir + "mail@.service": service("ExecStart=/usr/bin/mail", "[Unit]", "PartOf=mail.service"),
		generator:                 "#!/bin/sh\nmkdir $1/mail.service.wants\nln -s " + unitDir + "mail@.service $1/mail.service.wants/mail@-.service\n",
	})
	m.Sh("chmod +x " + generator + "; systemctl enable --now mail")
	m.Is("mail@-.service active")
	next.Files = map[string]string{
		"/usr/bin/mail":           runs + "# 2\n",
		unitDir + "mail.service":  service("ExecStart=/usr/bin/mail"),
		unitDir + "mail@.service": service("ExecStartPre=/bin/false", "ExecStart=/usr/bin/mail"),
	}
	m.Repo(next)
	harness.Says(t, golem(m, 0, "upgrade"), "mail.service")
	m.Is("mail@-.service inactive")
	harness.Says(t, m.Must("systemctl", "show", "-p", "SubState", "mail"), "running")
	golem(m, 0, "rollback", "--upgrade")
	m.Is("mail@-.service active")
}

func testFailedRestart(t *testing.T, m *machine.Machine) {
	next := installToy(m, "adhoc", map[string]string{
		"/usr/bin/adhoc": runs, unitDir + "adhoc.service": service("Type=exec", "ExecStartPre=/bin/sh -n /usr/bin/adhoc", "ExecStart=/usr/bin/adhoc"),
	})
	m.Must("systemctl", "start", "adhoc") // no boot would
	next.Files["/usr/bin/adhoc"] = "#!/bin/sh\ndone\n"
	m.Repo(next)
	harness.Says(t, golem(m, 3, "upgrade"), "unit:adhoc.service")
	m.Has("adhoc=1")
	m.Is("adhoc.service active")
}

func testWorkerOfTarget(t *testing.T, m *machine.Machine) {
	next := installToy(m, "shop", map[string]string{
		"/usr/bin/shop": runs, unitDir + "shop@.service": "[Service]\nExecStart=/usr/bin/shop\n", unitDir + "shop.target": "[Unit]\nWants=shop@1.service" + install,
	})
	m.Must("systemctl", "enable", "--now", "shop.target")
	next.Files["/usr/bin/shop"] = "#!/bin/sh\necho cannot open the till\nsleep 0.2\nexit 1\n"
	m.Repo(next)
	harness.SaysAll(t, golem(m, 3, "upgrade"), "unit:shop@1.service", "cannot open the till")
	m.Has("shop=1")
	m.Is("shop@1.service active")
}

func testStaysEnabled(t *testing.T, m *machine.Machine) {
	next := installToy(m, "cart", map[string]string{unitDir + "cart.service": service(sleeps)})
	m.Must("systemctl", "enable", "--now", "cart")
	next.Preinst, next.Postinst = "systemctl disable cart\n", "systemctl restart cart\ntouch /run/reboot-required\n"
	m.Repo(next)
	harness.SaysAll(t, golem(m, 3, "upgrade", "--reboot"), "unit:cart.service", "a boot would no longer start it")
	m.Has("cart=1")
	m.Is("cart.service active")
	if m.Enabled("cart.service") != "enabled" {
		t.Error("cart.service is not enabled again")
	}
}

func TestAOneshotThatFailsAfterTheRebootRollsBackTheUpgrade(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	next := installToy(m, "wall", map[string]string{
		"/usr/bin/wall-up": "#!/bin/sh\n", unitDir + "wall.service": service("Type=oneshot", "RemainAfterExit=yes", "ExecStart=/usr/bin/wall-up"),
	})
	m.Must("systemctl", "enable", "--now", "wall")
	serve(m, "first-boot.service", "Type=oneshot", "RemainAfterExit=yes", "ExecStart=/bin/touch /etc/booted", "[Unit]", "ConditionPathExists=!/etc/booted")
	next.Files["/usr/bin/wall-up"], next.Postinst = "#!/bin/sh\nexit 1\n", "touch /run/reboot-required\n"
	m.Repo(next)
	m.Start("golem", "upgrade", "--auto-approve", "--reboot")
	m.ComeBackTwice()
	m.Until("the checks are over", func() bool {
		return m.Sh("{ ls /etc/systemd/system; systemctl list-units --all; } | grep golem-reboot || true") == ""
	})
	m.Has("wall=1")
	m.Is("wall.service active")
	history := m.Golem(0, "history").Stdout
	harness.Says(t, history, "wall.service")
	lacks(t, history, "first-boot")
}
