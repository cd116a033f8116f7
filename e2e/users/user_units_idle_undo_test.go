package users

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// deafSystemctl exits 0 without a stop of a user's unit.
const deafSystemctl = `#!/bin/sh
case " $* " in *" stop "*) case " $* " in *" --user "*) exit 0 ;; esac ;; esac
exec /bin/systemctl "$@"
`

func testAnUndoThatTheUsersSystemdIgnoresIsNotCalledComplete(t *testing.T, m *machine.Machine) {
	m.Sh(`useradd -m ida; mkdir -p /home/ida/.config/systemd/user
printf '[Service]\nExecStart=/bin/sleep infinity\n' >/home/ida/.config/systemd/user/idle.service; chown -R ida: /home/ida
systemd-run --quiet --wait loginctl enable-linger ida; systemctl start user@$(id -u ida)`)
	scroll := serviceOf("ida", "idle", `state = "running"`)
	m.Write("/usr/local/bin/systemctl", deafSystemctl)
	m.Must("chmod", "755", "/usr/local/bin/systemctl")
	defer m.Must("rm", "/usr/local/bin/systemctl")

	m.Declare(scroll)
	m.Apply()
	harness.NotCalledUndone(t, m.Golem(3, "destroy", "--auto-approve", machine.Site).Stdout, "idle.service")
	m.Sh("systemctl restart user@$(id -u ida)")
	m.Destroy()

	m.Declare(scroll + machine.FailingCheck)
	harness.NotCalledUndone(t, m.Golem(3, machine.ApplySite...).Stdout, "idle.service")
	m.Sh("systemctl restart user@$(id -u ida)")
}
