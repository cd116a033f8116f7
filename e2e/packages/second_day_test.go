package packages

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestRemovalsOnAHostInUse(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "DataOfAFoundPackageOutlivesItsRemovalScript", Test: testDataOfAFoundPackageOutlivesItsRemovalScript},
		machine.Rule{Name: "APurgeTakesNothingFromAHome", Test: testAPurgeTakesNothingFromAHome},
		machine.Rule{Name: "APurgeLeavesAnOlderVolumeInItsData", Test: testAPurgeLeavesAnOlderVolumeInItsData},
		machine.Rule{Name: "AFoundDirectoryOutlivesASuccessor", Test: testAFoundDirectoryOutlivesASuccessor},
		machine.Rule{Name: "AVersionThatGolemDidNotChooseIsNotUndone", Test: testAVersionThatGolemDidNotChooseIsNotUndone},
		machine.Rule{Name: "AnUndoDoesNotDowngradeBelowAnUpgradeByHand", Test: testAnUndoDoesNotDowngradeBelowAnUpgradeByHand},
		machine.Rule{Name: "AFoundDirectoryStaysAndIsNamed", Test: testAFoundDirectoryStaysAndIsNamed},
		machine.Rule{Name: "AHalfConfiguredPackageIsNotAbsent", Test: testAHalfConfiguredPackageIsNotAbsent},
	)
}

func testDataOfAFoundPackageOutlivesItsRemovalScript(_ *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{
		Name:     "shop",
		Postinst: "id shop || useradd --system shop\ninstall -d -o shop /srv/shop",
		Postrm:   `[ "$1" != remove ] || { userdel shop; rm -r /srv/shop; }`,
	})
	byHand(m, "install shop")
	m.Write("/srv/shop/files/invoice", "paid\n")
	m.Declare(`apt "shop" { ensure = "absent" }`)
	m.Apply()
	m.Holds("/srv/shop/files/invoice", "paid\n")
	m.Sh(`[ "$(stat -c %U /srv/shop)" = shop ]`)
	m.Destroy()
	m.Holds("/srv/shop/files/invoice", "paid\n")
}

func testAPurgeTakesNothingFromAHome(_ *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "chat", Postrm: `[ "$1" != purge ] || rm -r /home/ann/.chat`})
	m.Must("useradd", "--create-home", "ann")
	m.Declare(`apt "chat" {}`)
	m.Apply()
	m.Write("/home/ann/.chat/history", "hello\n")
	m.Destroy()
	m.Holds("/home/ann/.chat/history", "hello\n")
}

func testAPurgeLeavesAnOlderVolumeInItsData(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "cloud", Postinst: "mkdir -p /var/lib/cloud/store"})
	m.Write("/srv/volume/disk", "older\n")
	m.Declare(aptBlock("cloud", true))
	m.Apply()
	m.Write("/var/lib/cloud/db", "row\n")
	m.Must("mount", "--bind", "/srv/volume", "/var/lib/cloud/store")
	said := m.Destroy().Stdout
	m.Must("umount", "/var/lib/cloud/store")
	m.Holds("/srv/volume/disk", "older\n")
	harness.Says(t, said, "Data that stays /var/lib/cloud")
}

func testAFoundDirectoryOutlivesASuccessor(_ *testing.T, m *machine.Machine) {
	files := map[string]string{"/opt/engine/run": "1\n", "/srv/plugins/engine/run": "1\n"}
	m.Repo(machine.Package{Name: "suite", Depends: "engine"}, machine.Package{Name: "engine", Files: files})
	m.Must("mkdir", "/srv/plugins")
	m.Declare(`apt "suite" {}`)
	m.Apply()
	m.Repo(machine.Package{Name: "suite", Version: "2.0", Depends: "engine-ng"},
		machine.Package{Name: "engine-ng", Conflicts: "engine", Replaces: "engine", Files: files})
	byHand(m, "install suite")
	m.Destroy()
	m.Sh("ls -d /opt /srv/plugins; [ ! -e /opt/engine ]")
}

func testAVersionThatGolemDidNotChooseIsNotUndone(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "tool"}, machine.Package{Name: "tool", Version: "2.0"})
	m.Declare(`apt "tool" {}`)
	for _, change := range []string{aptGet + "purge tool", aptGet + "install tool; apt-mark auto tool"} {
		byHand(m, "install --allow-downgrades tool=1.0")
		m.Apply()
		m.Sh(change)
		m.Apply()
		m.Destroy()
		if is := m.Installed("tool"); is != "install ok installed 2.0" {
			t.Errorf("after %s, a repair and a destroy, tool is %q", change, is)
		}
	}
}

func testAnUndoDoesNotDowngradeBelowAnUpgradeByHand(t *testing.T, m *machine.Machine) {
	for _, version := range []string{"1.0", "1.1", "2.0", "3.0"} {
		m.Repo(machine.Package{Name: "pinned", Version: version})
	}
	// apt trusts its cache while dpkg's status has the same size and second, as it has between these versions.
	m.Write("/etc/apt/apt.conf.d/no-cache", `Dir::Cache::pkgcache "";`+"\n")
	defer m.Must("rm", "/etc/apt/apt.conf.d/no-cache")
	for _, c := range []struct{ pin, byHand, nextPin, want string }{
		{"2.0", "install pinned=3.0", "3.0", "3.0"},
		{"1.1", "install pinned=2.0", "3.0", "2.0"},
		{"1.0", "install pinned=2.0", "1.0", "2.0"},
		{"1.*", "purge pinned", "1.*", "1.1"},
	} {
		byHand(m, "install --allow-downgrades pinned=1.0")
		m.Declare(`apt "pinned" { version = "` + c.pin + `" }`)
		m.Apply()
		byHand(m, c.byHand)
		m.Declare("apt \"pinned\" {\n  allow_downgrade = true\n  version = \"" + c.nextPin + "\"\n}\n")
		m.Apply()
		m.Destroy()
		if is := m.Installed("pinned"); is != "install ok installed "+c.want {
			t.Errorf("%+v: after the destroy, the package is %q", c, is)
		}
	}
}

func testAFoundDirectoryStaysAndIsNamed(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "addon", Files: map[string]string{"/srv/addons/addon/run": "1\n"}, Postrm: "true"})
	m.Must("mkdir", "-m", "750", "/srv/addons")
	for _, purge := range []string{"true", "false"} {
		m.Declare(`apt "addon" { purge = ` + purge + ` }`)
		m.Apply()
		if said := m.Destroy().Stdout; !saysItStays(said, "/srv/addons") || hasWord(said, "/srv/addons/addon") {
			t.Errorf("with purge = %s, the plan does not name just the found directory:\n%s", purge, said)
		}
		m.Sh(`[ "$(stat -c %a /srv/addons)" = 750 ] && [ ! -e /srv/addons/addon ]`)
	}
}

func testAHalfConfiguredPackageIsNotAbsent(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "broken", Postinst: "exit 1"})
	m.Sh("! " + aptGet + "install broken")
	m.Declare(`
scroll "packages" {
  apt "broken" { ensure = "absent" }
}
scroll "files" {
  file "/etc/other" { content = "applied\n" }
}`)
	harness.Says(t, m.ApplyFails(3), "half done: broken")
	m.Holds("/etc/other", "applied\n")
	byHand(m, "purge broken")
	m.Apply()
}
