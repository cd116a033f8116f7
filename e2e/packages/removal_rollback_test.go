package packages

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestARemovalCanBeRolledBack has one host for rules of golem rollback after a destroy.
func TestARemovalCanBeRolledBack(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "PurgedDataWhosePlaceIsTakenIsNamed", Test: testPurgedDataWhosePlaceIsTakenIsNamed}, // needs revision 1
		machine.Rule{Name: "ASecondRollbackBringsTheNewestData", Test: testASecondRollbackBringsTheNewestData},
		machine.Rule{Name: "AServiceFindsItsLinksAndEmptyDirectories", Test: testAServiceFindsItsLinksAndEmptyDirectories},
		machine.Rule{Name: "AProcessComesBackIntoItsDirectory", Test: testAProcessComesBackIntoItsDirectory},
		machine.Rule{Name: "TheSameKeyComesBack", Test: testTheSameKeyComesBack},
		machine.Rule{Name: "AKeyInACacheIsNeverLost", Test: testAKeyInACacheIsNeverLost},
		machine.Rule{Name: "OwnersComeBackThatAScriptSetsOnlyOnce", Test: testOwnersComeBack},
		machine.Rule{Name: "PurgedDataComesBackWithItsOwner", Test: testPurgedDataComesBackWithItsOwner},
	)
}

// comesBackByRollback applies a toy, uses it, destroys it, and rolls back. The host must be as it was before the destroy.
func comesBackByRollback(m *machine.Machine, y toy, purge bool, use string) {
	m.T.Helper()
	m.Repo(y.version(1))
	found := m.Print()
	m.Declare(aptBlock(y.name, purge))
	m.Apply()
	m.Sh(use + "\nrm -f /run/adduser") // adduser's lock: the scripts find their user, and do not call it again
	inUse := m.Print()
	m.Destroy()
	m.SameButTimes("after destroy", found)
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	m.SameButTimes("after the rollback", inUse)
	m.Settled()
	m.Destroy()
	m.SameButTimes("after the second destroy", found)
}

// testTheSameKeyComesBack: once the purge deletes the key, and once golem does.
func testTheSameKeyComesBack(_ *testing.T, m *machine.Machine) {
	comesBackByRollback(m, toy{name: "signer", traits: []string{"conffile", "key", "service"}}, false, "signer")
	comesBackByRollback(m, keeper("sealer"), false, "sealer")
}

// testAKeyInACacheIsNeverLost: the package's script makes one key, and its user a second.
func testAKeyInACacheIsNeverLost(t *testing.T, m *machine.Machine) {
	const generated, added = "/var/cache/sealed/identity", "/var/cache/sealed/zone.private"
	m.Repo(machine.Package{
		Name:     "sealed",
		Postinst: "mkdir -p /var/cache/sealed; [ -e " + generated + " ] || ssh-keygen -q -t ed25519 -N '' -f " + generated,
		Postrm:   `[ "$1" != purge ] || rm -rf /var/cache/sealed`,
	})
	m.Declare(aptBlock("sealed", false))
	m.Apply()
	key := m.Read(generated)
	harness.Says(t, m.Plan("--destroy"), generated)
	m.Destroy()
	m.BackedUp(generated, key)
	rollBackWeb(m)
	m.Holds(generated, key)

	m.Write(added, "second\n")
	harness.Says(t, machine.KeptData(m.Plan("--destroy")), "/var/cache/sealed")
	m.Destroy()
	m.Holds(added, "second\n")
	m.Declare(aptBlock("sealed", true))
	m.Apply()
	m.Destroy()
	m.Sh("[ ! -e /var/cache/sealed ]")
	rollBackWeb(m)
	m.Holds(added, "second\n")
	m.Destroy()
}

// testOwnersComeBack: like that of bind9, the script sets owners and modes only beside a new key.
func testOwnersComeBack(_ *testing.T, m *machine.Machine) {
	const paths = "/etc/zoned/zoned.conf /var/cache/zoned /var/log/zoned"
	p := toy{name: "zoned", traits: []string{"conffile", "key", "service"}}.version(1)
	p.Postinst = "[ -e /etc/zoned/key ] || { mkdir /var/log/zoned; chgrp daemon " + paths + "; chmod g+w " + paths + "; }\n" + p.Postinst
	p.Files["/var/cache/zoned/README"] = "The package ships this directory.\n"
	p.Files["/lib/systemd/system/zoned.service"] += "[Service]\nExecStartPre=-/bin/sh -c 'stat -c %%G:%%a " + paths + " >/dev/shm/owners'\n"
	m.Repo(p)
	m.Declare(aptBlock("zoned", false))
	m.Apply()
	for range 2 {
		m.Destroy()
		m.Sh("rm /dev/shm/owners; [ ! -e /var/cache/zoned ] && [ ! -e /var/log/zoned ]")
		rollBackWeb(m)
		m.Holds("/dev/shm/owners", "daemon:664\ndaemon:775\ndaemon:775\n")
	}
}

func testPurgedDataComesBackWithItsOwner(_ *testing.T, m *machine.Machine) {
	rows := toy{name: "rowd", traits: []string{"conffile", "key", "account", "state", "service"}}
	comesBackByRollback(m, rows, true, `mkdir -m 750 /var/lib/rowd/table; echo row >/var/lib/rowd/table/rows
chown -R rowd: /var/lib/rowd; echo 'port = 2' >>/etc/rowd/rowd.conf`)
}

func testPurgedDataWhosePlaceIsTakenIsNamed(t *testing.T, m *machine.Machine) {
	applyDropper(m, "againd", true)
	m.Write("/var/lib/againd/rows", "row\n")
	m.Destroy()
	m.Apply()
	harness.Says(t, rollBackWeb(m, "--to", "1"), "The purged data of againd stays in the backups, because the package was installed again: /var/lib/againd")
}

func testASecondRollbackBringsTheNewestData(_ *testing.T, m *machine.Machine) {
	applyDropper(m, "twiced", true)
	for _, rows := range []string{"old\n", "new\n"} {
		m.Write("/var/lib/twiced/rows", rows)
		m.Destroy()
		rollBackWeb(m)
		m.Holds("/dev/shm/twiced.saw", rows)
	}
}

// testAServiceFindsItsLinksAndEmptyDirectories: the script sets /etc/sited up only once, but would fail if its last link were there.
// The service notes what it finds at each start.
func testAServiceFindsItsLinksAndEmptyDirectories(_ *testing.T, m *machine.Machine) {
	p := toy{name: "sited", traits: []string{"key", "service"}}.version(1)
	p.Postinst = "[ -e /etc/sited/key ] || { mkdir -p /etc/sited/conf.d; ln -s key /etc/sited/once; }\nln -s key /etc/sited/always\n" + p.Postinst
	p.Files["/lib/systemd/system/sited.service"] += "[Service]\nExecStartPre=/bin/sh -c 'cd /etc/sited; echo * >>/dev/shm/starts'\n"
	m.Repo(p)
	m.Declare(aptBlock("sited", false))
	m.Apply()
	m.Sh("ln -s key /etc/sited/by-hand; rm /dev/shm/starts")
	m.Destroy()
	rollBackWeb(m)
	m.Holds("/dev/shm/starts", "always by-hand conf.d key\nalways by-hand conf.d key once\n")

	m.Declare(aptBlock("sited", true))
	m.Apply()
	m.Sh("echo mine >/etc/sited/conf.d/site; rm /etc/sited/always")
	key := m.Read("/etc/sited/key")
	m.Destroy()
	rollBackWeb(m)
	m.Holds("/etc/sited/key", key) // it went to the backups with the directory
}

func testAProcessComesBackIntoItsDirectory(t *testing.T, m *machine.Machine) {
	m.Declare(`process "shop" {
  command = ["run"]
  bundle  = { run = "#!/bin/sh\necho order >>orders.db\nexec sleep infinity\n" }
}`)
	m.Apply()
	const orders = "/usr/local/lib/golem/shop/orders.db"
	m.Until("the first order", func() bool { return m.Exists(orders) && m.Read(orders) != "" })
	m.Destroy()
	harness.Says(t, rollBackWeb(m), "its directory is still there, and keeps orders.db")
	m.Until("the second order", func() bool { return m.Read(orders) == "order\norder\n" })
	m.Settled()
}
