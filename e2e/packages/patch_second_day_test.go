package packages

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestAnUpgradeOnAHostInUse has rules for what people and programs do during an upgrade, and between it and its way back.
func TestAnUpgradeOnAHostInUse(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "ARecoveryLeavesWhatSomebodyHasGoneOnFrom", Test: testRecoveryAfterLaterWork},
		machine.Rule{Name: "AnEditDuringTheUpgradeAndAGeneratedKeyAreNotLost", Test: testWayBackLosesNoBytes},
		machine.Rule{Name: "DataOutsideVarStaysWhole", Test: testWayBackKeepsDataInSrv},
		machine.Rule{Name: "LaterModesAndDiversionsStay", Test: testWayBackKeepsModes},
		machine.Rule{Name: "AFileThatAnotherPackageTookIsItsOwn", Test: testWayBackOfTakenFiles},
		machine.Rule{Name: "AServiceThatDiesInItsOldVersionIsNamed", Test: testOldVersionDies},
		machine.Rule{Name: "AServiceGoesOnlyForASuccessor", Test: testServiceSuccessors},
		machine.Rule{Name: "AScrollsFilesAreNamed", Test: testUpgradeNamesManagedFiles},
	)
}

func testRecoveryAfterLaterWork(t *testing.T, m *machine.Machine) {
	outdated(m, "lib")
	m.Repo(with(release("lib", "2"), func(p *machine.Package) { p.Postinst = "[ -e /run/once ] || { touch /run/once; pkill -9 -x golem; }\n" }))
	m.Run("golem", "upgrade", "--auto-approve")
	m.Repo(with(release("app", "1"), func(p *machine.Package) { p.Depends = "lib (>= 2)" }))
	byHand(m, "-o DPkg::Lock::Timeout=60 install app")
	harness.Says(t, m.Golem(0, "plan", "--upgrade").Stdout, "restores the packages from before it: apt:lib")
	harness.SaysAll(t, m.Golem(0, "recover").Stdout, "the packages stay as dpkg has them", "app needs lib (>= 2)")
	m.Has("lib=2", "app=1")
	m.Must("apt-get", "check")
}

func testWayBackLosesNoBytes(t *testing.T, m *machine.Machine) {
	version := func(v, postinst string) machine.Package {
		return machine.Package{Name: "tool", Version: v, Files: map[string]string{"/etc/tool.conf": "same\n"}, Conffiles: []string{"/etc/tool.conf"}, Postinst: postinst}
	}
	m.Repo(version("1", ""))
	byHand(m, "install tool")
	// systemd runs the edit, so that it is no work of apt's.
	m.Repo(version("2", "echo secret >/etc/tool.key; systemd-run --quiet --wait sh -c 'echo mine >>/etc/tool.conf'\n"))
	patch(m, 0)
	harness.Says(t, machine.PlanSection(unpatch(m, 0), "Saved to golem backups first"), "/etc/tool.key")
	m.Holds("/etc/tool.conf", "same\nmine\n")
	m.BackedUp("/etc/tool.key", "secret\n")
}

func testWayBackKeepsDataInSrv(t *testing.T, m *machine.Machine) {
	t.Cleanup(func() { m.Must("rm", "-r", "/srv/store") })
	outdated(m, "store")
	m.Write("/srv/store/db", "old format\n")
	m.Repo(with(release("store", "2"), func(p *machine.Package) { p.Postinst = "echo new format >/srv/store/db\n" }))
	patch(m, 0)
	m.Write("/srv/store/db-wal", "rows in the new format\n")
	harness.Says(t, unpatch(m, 0), "/srv/store stays: it holds data")
	m.Holds("/srv/store/db", "new format\n")
}

func testWayBackKeepsModes(t *testing.T, m *machine.Machine) {
	version := func(v string) machine.Package {
		p := inVersion(v, machine.Package{Name: "tool"})
		p.Files["/usr/bin/tool"] = "#!/bin/sh\necho " + v + "\n"
		return p
	}
	m.Repo(version("1"))
	byHand(m, "install tool")
	m.Repo(version("2"))
	patch(m, 0)
	m.Sh("chmod 600 /etc/tool; chown nobody /usr/share/tool; dpkg-divert --quiet --local --rename /usr/bin/tool; echo wrapper >/usr/bin/tool")
	t.Cleanup(func() { m.Sh("rm /usr/bin/tool; dpkg-divert --quiet --local --rename --remove /usr/bin/tool") })
	unpatch(m, 0)
	if got := m.Sh("stat -c '%a %U' /etc/tool /usr/share/tool; cat /etc/tool /usr/share/tool /usr/bin/tool; tool.distrib"); got != "600 root\n644 nobody\n11wrapper\n1\n" {
		t.Errorf("the files are:\n%s", got)
	}
}

func testWayBackOfTakenFiles(t *testing.T, m *machine.Machine) {
	m.Repo(with(release("tool", "1"), func(p *machine.Package) { p.Files["/usr/share/shared"] = "tool's" }))
	byHand(m, "install tool")
	m.Repo(release("tool", "2"))
	patch(m, 0)
	other := machine.Package{Name: "other", Version: "1", Files: map[string]string{"/usr/share/shared": "other's"}}
	m.Repo(other)
	byHand(m, "install other")
	harness.Says(t, unpatch(m, 1), "other has /usr/share/shared now, and so has the old tool")
	other.Version, other.Replaces = "2", "tool"
	m.Repo(other)
	byHand(m, "install other")
	unpatch(m, 0)
	m.Holds("/usr/share/shared", "other's")
	if owners := m.Must("dpkg", "--search", "/usr/share/shared"); owners != "other: /usr/share/shared\n" {
		t.Errorf("dpkg says %q", owners)
	}
}

func testOldVersionDies(t *testing.T, m *machine.Machine) {
	t.Cleanup(func() { m.Sh("rm /run/new-format; systemctl reset-failed") })
	m.Repo(daemon("app", "1", "[ ! -e /run/new-format ] || exit 1\n"+serves("app", "1")))
	byHand(m, "install app")
	m.Repo(daemon("app", "2", "touch /run/new-format\n"+serves("app", "2")))
	patch(m, 0)
	harness.SaysAll(t, unpatch(m, 3), "app.service", "golem ends on the new versions")
	m.Has("app=2")
	m.Is("app.service active")

	m.Must("rm", "/run/new-format")
	unpatch(m, 0)
	m.Repo(daemon("app", "3", "touch /run/new-format; exit 1"))
	harness.Says(t, patch(m, 3), "it does not run in its old version either")
}

func testServiceSuccessors(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	m.Repo(daemon("web", "1", serves("web", "1")))
	byHand(m, "install web")
	m.Repo(with(release("tool", "2"), func(p *machine.Package) { p.Conflicts = "web" }))
	harness.SaysAll(t, patch(m, 3, withRemovals("tool")...), "stop web.service its package goes", "its changes were undone")
	m.Is("web.service active")

	renamed := daemon("httpd", "2", serves("httpd", "2"))
	renamed.Name, renamed.Preinst = "web", "systemctl disable --now web.service\n"
	m.Repo(renamed)
	patch(m, 0, "web")
	runsVersion(m, "httpd", "2")
}

func testUpgradeNamesManagedFiles(t *testing.T, m *machine.Machine) {
	m.Repo(inVersion("1", machine.Package{Name: "tool"}))
	byHand(m, "install tool")
	m.Declare("file \"/etc/tool\" { content = \"mine\" }\nfile \"/usr/share/tool\" { content = \"mine\" }\n")
	m.Apply()
	m.Repo(inVersion("2", machine.Package{Name: "tool"}))
	harness.Says(t, patch(m, 0), "A scroll manages /usr/share/tool, which dpkg overwrites")
	m.Destroy()
	harness.Says(t, unpatch(m, 0), "/etc/tool stays: it is the file of tool 2")
}
