package defaults

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAnAbsentOrPinnedPackageStaysSo(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AnAbsentPackageTakesTheDependencyWithItsProgram", Test: testAbsentProgram},
		machine.Rule{Name: "AnUpgradeKeepsAVersionBesideAutomaticUpdates", Test: testHeldVersion},
	)
}

func testAbsentProgram(t *testing.T, m *machine.Machine) {
	holder := machine.Package{
		Name: "inet-talk", Files: map[string]string{"/usr/bin/inet-talk": "#!/bin/sh\n", "/etc/talkrc": "shipped\n"}, Conffiles: []string{"/etc/talkrc"},
		Postinst: "update-alternatives --quiet --install /usr/bin/talker talker /usr/bin/inet-talk 10",
		Prerm:    "update-alternatives --quiet --remove talker /usr/bin/inet-talk",
	}
	m.Repo(holder, machine.Package{Name: "talker", Depends: "inet-talk", Files: map[string]string{"/usr/share/doc/talker/copyright": ""}})
	m.Sh("apt-get install -y -qq talker >/dev/null 2>&1; echo mine >/etc/talkrc")
	holder.Version = "2.0"
	m.Repo(holder)
	found := m.Print()
	m.Declare("apt \"talker\" {\n  ensure = \"absent\"\n  purge  = true\n}\n")
	harness.Says(t, m.Apply().Stdout, "also removes inet-talk 1.0")
	m.Sh("test ! -L /usr/bin/talker; test ! -e /usr/bin/inet-talk")
	m.Settled()
	m.Destroy()
	m.Has("talker=1.0", "inet-talk=1.0")
	m.SameButTimes("after the destroy", found)
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	m.Sh("test ! -e /usr/bin/inet-talk")
	m.Destroy()
	m.SameButTimes("after the second destroy", found)
}

func testHeldVersion(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "tool"}, machine.Package{Name: "tool", Version: "2.0"}, machine.Package{Name: "unattended-upgrades", Version: "99"})
	const pinned = "apt \"tool\" { version = \"1.0\" }\n"
	m.Declare(pinned)
	m.Apply()
	m.Declare(pinned + `apt "unattended-upgrades" {}`)
	t.Log(m.Apply().Stdout)
	m.Settled()
	harness.Hides(t, "Inst tool", m.Must("apt-get", "--simulate", "upgrade"))
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	harness.Says(t, m.Must("apt-get", "--simulate", "upgrade"), "Inst tool")
}
