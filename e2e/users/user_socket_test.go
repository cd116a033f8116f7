package users

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const usersSocket = `
user "doorman" { linger = true }
file "/etc/systemd/user/door.service" { content = "[Service]\nExecStart=/bin/sleep infinity\n" }
file "/etc/systemd/user/door.socket" { content = "[Socket]\nListenStream=%d\n" }
service "door.socket" {
  user       = "doorman"
  state      = "running"
  restart_on = ["/etc/systemd/user/door.socket"]
}
`

func testAUsersSocketRestartsWithItsService(t *testing.T, m *machine.Machine) {
	m.Declare(machine.NoWatch + fmt.Sprintf(usersSocket, 7000))
	m.Apply()
	ofUser(m, "doorman", "start door.service")
	m.Declare(machine.NoWatch + fmt.Sprintf(usersSocket, 7001))
	m.Apply()
	if states := ofUser(m, "doorman", "is-active door.socket door.service"); states != "active\nactive" {
		t.Errorf("the socket and its service are %q", states)
	}
	harness.Says(t, m.Must("ss", "-Htln"), ":7001")
	ofUser(m, "doorman", "stop door.service")
}
