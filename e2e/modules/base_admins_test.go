package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAdminsHaveSudoAndALeaverIsLockedOut(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("admins")
	d := newDesk(m)
	addSudoer(m, "cy") // was there before golem
	ada, bob, cy, dan := login{user: "ada", key: "ada"}, login{user: "bob", key: "bob"}, login{user: "cy", key: "cy"}, login{user: "dan", key: "dan"}
	m.Declare(useModule("admins", d.admins("ada", "bob", "cy", "dan")))
	m.Apply()
	m.Settled()
	harness.Says(t, m.Golem(0, "check").Stdout, "sudo asks no admin")
	harness.Says(t, m.Must(d.ssh(bob, "sudo -n id -un; echo notes >notes")...), "root")

	// Each adds a key of their own, and cy stays logged in.
	for _, name := range []string{"bob", "cy", "dan"} {
		authorize(m, name, d.key("own"))
		d.logsIn(login{user: name, key: "own"})
	}
	m.Start(d.ssh(cy, "exec sleep 1000")...)
	hasSession := func() bool { return m.Run("pgrep", "-u", "cy", "-x", "sleep").Code == 0 }
	m.Until("cy has a session", hasSession)

	m.Declare(machine.OneAttempt + useModule("admins", d.admins("bob", "cy", "dan"), `leavers = ["ada"]`))
	harness.Says(t, d.applies(ada, 3), "another admin must lock ada out")

	// dan is only removed from the list, and eve never had an account here.
	m.Declare(useModule("admins", d.admins("ada"), `leavers = ["bob", "cy", "eve"]`))
	d.applies(ada, 0)
	m.Settled()
	for _, l := range []login{bob, cy, dan, {user: "dan", key: "own"}} {
		d.isLockedOut(l, "Permission denied")
	}
	for _, l := range []login{{user: "bob", key: "own"}, {user: "cy", key: "own"}, {user: "cy"}} {
		d.isLockedOut(l, "Your account has expired")
	}
	if hasSession() || m.Run("id", "eve").Code == 0 || strings.Contains(m.Must("id", "cy"), "sudo") {
		t.Errorf("cy has a session or a group, or eve an account:\n%s", m.Sh("ps -ef; cat /etc/group"))
	}
	rights := m.Run("sudo", "--list", "--other-user=bob") // sudo-rs answers with an error
	harness.Says(t, rights.Stdout+rights.Stderr, "not allowed")
	m.Holds("/home/bob/notes", "notes\n")

	m.Destroy()
	d.isLockedOut(ada, "Permission denied")
	d.logsIn(login{user: "cy"})
	m.Holds("/home/bob/notes", "notes\n")
}

func TestAnAdminWhomSshdWouldRefuseIsNamed(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("admins")
	d := newDesk(m)
	const name, withoutPAM = "ada.king", "/etc/ssh/sshd_config.d/60-pam.conf" // sudo ignores a file with such a name
	m.Declare(machine.OneAttempt + useModule("admins", fmt.Sprintf("admins = { %q = [%q] }", name, d.key(name))))

	m.Write(withoutPAM, "UsePAM no\n")
	found := m.Print()
	_, report, _ := strings.Cut(m.ApplyFails(3), "admins: failed:")
	harness.Says(t, report, "sshd refuses ada.king")
	m.Same("after the failure", found) // without sudo, which refuses to go where root has no password

	m.Must("rm", withoutPAM)
	m.Apply()
	harness.Says(t, m.Must(d.ssh(login{user: name, key: name}, "sudo -n id -un")...), "root")
}

func TestALeaversProgramsUnderSudoEnd(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("admins")
	d := newDesk(m)
	m.Declare(useModule("admins", d.admins("ada", "bob")))
	m.Apply()
	runs := func(command string) bool { return m.Run("pgrep", "-u", "root", "-xf", command).Code == 0 }
	for name, command := range map[string]string{"ada": "sleep 7770", "bob": "sleep 7771"} {
		m.Start(d.ssh(login{user: name, key: name}, "sudo "+command)...)
		m.Until(name+" runs a program as root", func() bool { return runs(command) })
	}
	m.Declare(useModule("admins", d.admins("ada"), `leavers = ["bob"]`))
	m.Apply()
	m.Until("bob's program has ended", func() bool { return !runs("sleep 7771") })
	if !runs("sleep 7770") {
		t.Error("ada's program has ended, too")
	}
}
