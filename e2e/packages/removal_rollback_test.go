package packages

import (
	"testing"

	"golem/e2e/internal/machine"
)

// TestARemovalCanBeRolledBack has one host for rules of golem rollback after a destroy.
func TestARemovalCanBeRolledBack(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "TheSameKeyComesBack", Test: testTheSameKeyComesBack},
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

func testPurgedDataComesBackWithItsOwner(_ *testing.T, m *machine.Machine) {
	rows := toy{name: "rowd", traits: []string{"conffile", "key", "account", "state", "service"}}
	comesBackByRollback(m, rows, true, `mkdir -m 750 /var/lib/rowd/table; echo row >/var/lib/rowd/table/rows
chown -R rowd: /var/lib/rowd; echo 'port = 2' >>/etc/rowd/rowd.conf`)
}
