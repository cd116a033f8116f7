package health

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// An accessCase is one change, as a glyph and by hand.
type accessCase struct {
	glyph, byHand string
	locksOut      bool
}

// compareWithLogin wants golem to roll back exactly the changes after which a real login fails. reset undoes a change by hand.
func compareWithLogin(t *testing.T, m *machine.Machine, check, login, reset string, cases []accessCase) {
	for _, c := range cases {
		m.Sh(reset + "\n" + c.byHand)
		if a := m.Run("sh", "-c", login); (a.Code != 0) != c.locksOut {
			t.Errorf("after %s, the login exits %d: %s", c.byHand, a.Code, a.Stderr)
		}
		m.Sh(reset)
		declareIgnoring(m, "effect:*", c.glyph) // the plan would refuse some cases before the check sees them
		if c.locksOut {
			harness.Says(t, m.ApplyFails(3), check)
			m.Sh(login)
		} else {
			m.Apply()
			m.Destroy()
		}
	}
}

func testSudoersModes(t *testing.T, m *machine.Machine) {
	const dir, admins = "/etc/sudoers.d", "/etc/sudoers.d/admins"
	set := func(kind, path, owner, group, mode string, locksOut bool) accessCase {
		return accessCase{
			fmt.Sprintf("%s %q {\n  owner = %q\n  group = %q\n  mode = %q\n}\n", kind, path, owner, group, mode),
			fmt.Sprintf("chown %s:%s %s; chmod %s %[3]s", owner, group, path, mode), locksOut,
		}
	}
	compareWithLogin(t, m, "config:sudo", "runuser -u alice -- sudo -n true", "chown -R 0:0 "+dir+"; chmod 440 "+admins, []accessCase{
		set("file", admins, "alice", "root", "0440", true),
		set("file", admins, "root", "alice", "0460", true),
		set("file", admins, "root", "root", "0666", true),
		set("directory", dir, "alice", "root", "0755", true),
		set("file", admins, "root", "alice", "0644", false),
	})
}

func testGroupWritableKeys(t *testing.T, m *machine.Machine) {
	const (
		keys  = "/home/alice/.ssh/authorized_keys"
		login = "ssh -i /root/probe/key -o BatchMode=yes -o StrictHostKeyChecking=no alice@127.0.0.1 true"
		reset = "gpasswd --members '' alice; usermod --gid games games; chgrp alice " + keys + "; chmod 664 " + keys
	)
	defer m.Must("chmod", "600", keys)
	addMember := accessCase{`user "www-data" { groups = ["alice"] }`, "gpasswd --add www-data alice", true}
	compareWithLogin(t, m, "sshd ignores "+keys, login, reset, []accessCase{
		addMember,
		{`user "games" { group = "alice" }`, "usermod --gid alice games", true},
		{`file "` + keys + `" { group = "admins" }`, "chgrp admins " + keys, false}, // alice is its only member
	})
	t.Cleanup(func() { m.Must("systemctl", "restart", "ssh") })
	withFile(m, "/etc/ssh/sshd_config.d/lax.conf", "StrictModes=no\n")
	m.Must("systemctl", "restart", "ssh")
	addMember.locksOut = false
	compareWithLogin(t, m, "", login, reset, []accessCase{addMember})
}
