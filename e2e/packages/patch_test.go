package packages

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// This file tests which versions golem upgrade takes, and what its plan says.

// patch runs golem upgrade, wants an exit code, and returns all output.
func patch(m *machine.Machine, code int, args ...string) string {
	m.T.Helper()
	a := m.Golem(code, append([]string{"upgrade", "--auto-approve"}, args...)...)
	return a.Stdout + a.Stderr
}

// unpatch runs golem rollback --upgrade, wants an exit code, and returns all output.
func unpatch(m *machine.Machine, code int, args ...string) string {
	m.T.Helper()
	a := m.Golem(code, append([]string{"rollback", "--upgrade", "--auto-approve"}, args...)...)
	return a.Stdout + a.Stderr
}

// release returns a package with a program that prints its version.
func release(name, version string) machine.Package {
	return machine.Package{Name: name, Version: version, Files: map[string]string{"/usr/bin/" + name: "#!/bin/sh\necho " + version + "\n"}}
}

// outdated installs version 1 of some packages, and publishes version 2.
func outdated(m *machine.Machine, names ...string) {
	m.T.Helper()
	for _, name := range names {
		m.Repo(release(name, "1"))
	}
	byHand(m, "install "+strings.Join(names, " "))
	for _, name := range names {
		m.Repo(release(name, "2"))
	}
}

func with(p machine.Package, change func(*machine.Package)) machine.Package {
	change(&p)
	return p
}

// withFile writes a file of the host for the time of a rule.
func withFile(t *testing.T, m *machine.Machine, file, text string) {
	t.Helper()
	m.Write(file, text)
	t.Cleanup(func() { m.Must("rm", "-f", file) })
}

func TestWhatAnUpgradeTakes(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "ThePlanHasBothVersionsAndChangesNothing", Test: testUpgradePlan},
		machine.Rule{Name: "ItInstallsAndRemovesOnlyWithFull", Test: testUpgradeRemovesOnlyWithFull},
		machine.Rule{Name: "HoldsPinsAndAScrollsVersionAreKept", Test: testUpgradeKeepsLimits},
		machine.Rule{Name: "ADeclaredPackageGoesOnlyForASuccessor", Test: testUpgradeKeepsDeclared},
		machine.Rule{Name: "AnAbsentPackageIsNotInstalled", Test: testUpgradeKeepsAbsent},
		machine.Rule{Name: "NamesAndExclusionsChooseAPart", Test: testUpgradeOfAPart},
		machine.Rule{Name: "AnEditedConffileStaysAndTheNewOneIsNamed", Test: testUpgradeKeepsConffiles},
		machine.Rule{Name: "APhasedUpdateWaits", Test: testPhasedUpdate},
		machine.Rule{Name: "SecurityTakesOnlyTheSecurityArchives", Test: testSecurityUpgrade},
		machine.Rule{Name: "AnUpgradeIsNoPartOfAScroll", Test: testUpgradeIsNoScroll},
	)
}

func testUpgradePlan(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	m.Repo(release("linux-image-toy", "1"), with(release("tool", "3"), func(p *machine.Package) { p.Depends = "linux-image-toy" }))
	before := m.Print()
	said := m.Golem(2, "plan", "--upgrade", "--detailed-exitcode").Stdout
	harness.SaysAll(t, said, "apt:tool upgrade 1 → 3", "apt:linux-image-toy install 1", "A reboot is likely, for linux-image-toy")
	text := m.Golem(0, "plan", "--upgrade", "--json").Stdout
	harness.NewValidator().Fits(t, "plan.schema.json", text)
	var plan struct {
		Changes []struct {
			Key           string
			Before, After struct{ Version string }
		}
		Upgrade struct {
			RebootLikely bool `json:"reboot_likely"`
		}
	}
	m.Check(json.Unmarshal([]byte(text), &plan))
	if got, want := fmt.Sprint(plan), "{[{apt:linux-image-toy {} {1}} {apt:tool {1} {3}}] {true}}"; got != want {
		t.Errorf("the plan is %s, want %s", got, want)
	}
	m.Same("after the plans", before)
	if m.Exists("/var/lib/golem") {
		t.Error("a plan has made a journal")
	}

	harness.ReportOf(t, harness.NewValidator(), m.Golem(0, "upgrade", "--auto-approve", "--json").Stdout)
	m.Has("tool=3", "linux-image-toy=1")
	m.Golem(0, "plan", "--upgrade", "--detailed-exitcode")
	if said := patch(m, 0, "--quiet"); said != "" {
		t.Errorf("an upgrade with nothing to do says %q", said)
	}
}

func testUpgradeRemovesOnlyWithFull(t *testing.T, m *machine.Machine) {
	outdated(m, "tool", "app", "old")
	m.RepoDrop("old", "2")
	m.Must("apt-mark", "auto", "tool")
	m.Repo(release("lib", "1"), with(release("tool", "2"), func(p *machine.Package) { p.Depends = "lib" }),
		with(release("app", "2"), func(p *machine.Package) { p.Conflicts = "old" }))
	before := m.Print()
	harness.Says(t, patch(m, 0), "app stays 1, not 2: it needs a removal, which --full allows")
	m.Has("tool=2", "lib=1", "app=1", "old=1")
	if marks := m.Must("apt-mark", "showauto", "tool", "lib"); marks != "lib\ntool\n" {
		t.Errorf("the automatic packages are %q", marks)
	}
	harness.SaysAll(t, patch(m, 1, "app"), "apt would have to remove old", "--full")
	if machine.IsTesting {
		harness.Says(t, patch(m, 0, "--full"), "a removal that apt makes only if you name app")
	}
	harness.Says(t, patch(m, 0, withRemovals("app")...), "apt:old remove 1")
	m.Has("app=2", "old-")
	unpatch(m, 0)
	m.Has("app=1", "old=1", "tool=2")
	unpatch(m, 0)
	m.Same("after both ways back", before)
	harness.Says(t, unpatch(m, 1), "no upgrade is left")
}

func testUpgradeKeepsLimits(t *testing.T, m *machine.Machine) {
	outdated(m, "held", "pinned", "declared", "series", "loose")
	m.Repo(release("series", "1.5"))
	m.Must("apt-mark", "hold", "held")
	withFile(t, m, "/etc/apt/preferences", "Package: pinned\nPin: version 1\nPin-Priority: 1001\n")
	m.Declare("apt \"declared\" { version = \"1\" }\napt \"series\" { version = \"1*\" }\n")
	m.Apply()
	harness.SaysAll(t, patch(m, 0, "--full"), "held stays 1, not 2: it is on hold", "pinned stays 1, not 2: apt's preferences pin it",
		`declared stays 1, not 2: the scroll web declares version "1"`)
	m.Has("pinned=1", "declared=1", "series=1.5", "loose=2")
	harness.Says(t, patch(m, 0, "held", "declared"), "Nothing to upgrade; 2 packages are kept back")
	m.Holds("/usr/bin/held", "#!/bin/sh\necho 1\n")
	m.Settled()
}

func testUpgradeKeepsDeclared(t *testing.T, m *machine.Machine) {
	outdated(m, "app", "tool", "other")
	m.RepoDrop("tool", "2")
	m.Declare(`apt "tool" {}`)
	m.Apply()
	m.Repo(with(release("app", "2"), func(p *machine.Package) { p.Conflicts = "tool" }))
	kept := patch(m, 0, "--full")
	if machine.IsTesting { // apt itself keeps app back, unless it is named
		harness.Says(t, patch(m, 1, "--full", "app"), "apt would remove tool, which the scroll web declares")
	} else {
		harness.Says(t, kept, "app stays 1, not 2: it would remove tool, which the scroll web declares")
	}
	m.Has("app=1", "tool=1", "other=2")

	next := with(release("tool-next", "1"), func(p *machine.Package) { p.Provides, p.Conflicts, p.Replaces = "tool", "tool", "tool" })
	m.Repo(next, with(release("app", "3"), func(p *machine.Package) { p.Depends = "tool-next" }))
	harness.Says(t, patch(m, 0, withRemovals("app")...), "tool-next takes its place")
	m.Has("app=3", "tool-", "tool-next=1")
	m.Apply()
	m.Has("tool-", "tool-next=1")
}

func testUpgradeKeepsAbsent(_ *testing.T, m *machine.Machine) {
	outdated(m, "app", "tool")
	m.Repo(release("unwanted", "1"), with(release("app", "2"), func(p *machine.Package) { p.Recommends = "unwanted" }),
		with(release("tool", "2"), func(p *machine.Package) { p.Depends = "unwanted" }))
	m.Declare(`apt "unwanted" { ensure = "absent" }`)
	m.Apply()
	patch(m, 0, "--full")
	m.Has("app=2", "tool=1", "unwanted-")
}

func testUpgradeOfAPart(t *testing.T, m *machine.Machine) {
	outdated(m, "app", "tool", "tool-doc", "other")
	m.Must("apt-mark", "auto", "app")
	harness.Says(t, patch(m, 1, "app", "ap"), "ap is not installed")
	patch(m, 0, "app")
	m.Has("app=2", "tool=1", "other=1")
	harness.Says(t, m.Must("apt-mark", "showauto", "app"), "app")
	harness.Says(t, patch(m, 0, "--exclude", "tool*", "--exclude", "apt:elsewhere"), "tool-doc stays 1, not 2: --exclude names it")
	m.Has("tool=1", "tool-doc=1", "other=2")
}

func testUpgradeKeepsConffiles(t *testing.T, m *machine.Machine) {
	m.Repo(inVersion("1", machine.Package{Name: "tool"}))
	byHand(m, "install tool")
	m.Write("/etc/tool", "mine\n")
	m.Repo(inVersion("2", machine.Package{Name: "tool"}))
	before := m.Print()
	harness.SaysAll(t, patch(m, 0), "The edited /etc/tool stays", "the package's new one is /etc/tool.dpkg-dist")
	m.Holds("/etc/tool", "mine\n")
	m.Holds("/etc/tool.dpkg-dist", "2")
	unpatch(m, 0)
	m.Same("after the way back", before)
}

func testPhasedUpdate(t *testing.T, m *machine.Machine) {
	outdated(m, "tool", "other")
	index := m.Index()
	index["tool_2_all.deb"] = strings.Replace(index["tool_2_all.deb"], "Version: 2\n", "Version: 2\nPhased-Update-Percentage: 0\n", 1)
	m.SetIndex(index)
	harness.Says(t, patch(m, 0), "tool stays 1, not 2: it is a phased update")
	m.Has("tool=1", "other=2")
}

func testSecurityUpgrade(t *testing.T, m *machine.Machine) {
	outdated(m, "debian", "ubuntu", "feature")
	harness.Says(t, patch(m, 1, "--security"), "no list of a security archive")
	var sources string
	for name, fields := range map[string]string{"debian": "Label: Debian-Security\nSuite: stable\n", "ubuntu": "Label: Ubuntu\nSuite: noble-security\n"} {
		dir := "/srv/security-" + name
		m.Check(os.MkdirAll(m.Inside(dir), 0o755))
		m.Check(release(name, "1.1").Build(m.Inside(dir)))
		m.Write(dir+"/Release", fields+"Date: Mon, 01 Jan 2024 00:00:00 UTC\n")
		m.Sh("cd " + dir + `; deb=$(ls *.deb)
{ dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum <$deb | cut -c-64)"; } >Packages
printf 'SHA256:\n %s %s Packages\n' "$(sha256sum <Packages | cut -c-64)" "$(stat -c %s Packages)" >>Release`)
		sources += "deb [trusted=yes] file:" + dir + " ./\n"
	}
	withFile(t, m, "/etc/apt/sources.list.d/security.list", sources)
	m.Must("apt-get", "update")
	harness.Says(t, m.Golem(3, "status").Stdout, "3 upgrades wait, 2 for security") // 3: the last upgrade was refused
	m.Must("apt-mark", "hold", "debian", "feature")
	harness.Says(t, m.Golem(3, "status").Stdout, "1 upgrade is kept back, 1 for security; debian stays 1: it is on hold")
	harness.SaysAll(t, m.Golem(0, "status", "--prometheus").Stdout, "golem_security_upgrades_waiting 1", "golem_security_upgrades_kept_back 1")
	m.Must("apt-mark", "unhold", "debian", "feature")
	harness.Says(t, patch(m, 0, "--security"), "Without --security, golem upgrade has newer versions for 1 more package")
	m.Has("debian=1.1", "ubuntu=1.1", "feature=1")
}

func testUpgradeIsNoScroll(t *testing.T, m *machine.Machine) {
	outdated(m, "tool")
	for _, text := range []string{"one", "two"} {
		m.Declare(fmt.Sprintf("apt \"tool\" {}\nfile \"/etc/note\" { content = %q }\n", text))
		m.Apply()
	}
	patch(m, 0)
	m.Settled()
	harness.SaysAll(t, m.Golem(0, "history").Stdout, "_upgrades@1", "upgrade done ~1")
	harness.Says(t, m.Golem(0, "show", "_upgrades@1").Stdout, "apt:tool 1 → 2")
	saysNot(t, m.Golem(0, "state", "list").Stdout, "upgrade")
	m.Golem(0, "state", "check")
	m.Golem(0, "rollback", "--auto-approve")
	m.Holds("/etc/note", "one")
	harness.Says(t, m.Golem(1, "destroy", "--auto-approve", "--name", "_upgrades").Stderr, "golem rollback --upgrade")
	m.Destroy()
	m.Has("tool=2")
	m.Golem(0, "state", "prune", "--keep", "0s")
	unpatch(m, 0)
	m.Has("tool=1")
}
