package users

import (
	"testing"

	"golem/e2e/internal/machine"
)

func TestNewAccountsGetTheNumbersThatTheHostsToolsWouldPick(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh(`sed -i '/^GID_MIN/d' /etc/login.defs; printf 'GID_MIN 5000\nSYS_GID_MAX 499\n' >>/etc/login.defs`)
	const numbers = "getent group crew daemons ann | cut -d: -f1,3; id ann"
	want := m.Sh("groupadd crew; groupadd --system daemons; useradd --user-group ann; " + numbers)
	m.Sh("userdel ann; groupdel daemons; groupdel crew")
	found := m.Print()
	m.Declare("group \"crew\" {}\ngroup \"daemons\" { system = true }\nuser \"ann\" {}\n")
	m.Apply()
	if got := m.Sh(numbers); got != want {
		t.Errorf("golem gave the numbers\n%s\nand the host's tools\n%s", got, want)
	}
	m.Destroy()
	m.Same("after destroy", found)
}
