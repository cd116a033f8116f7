package users

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// The service keeps its file open for writing, and notes each start with the schema that it finds.
const notesScroll = `
user "noter" { linger = true }
directory "/srv/notes" { owner = "noter" }
file "/etc/notes" { content = "%d\n" }
command "migrate" {
  run          = ["cp", "/etc/notes", "/srv/notes/schema"]
  triggered_by = ["file:/etc/notes"]
  checkpoint   = ["/srv/notes"]
}
file "/home/noter/.config/systemd/user/notes.service" {
  content = "[Service]\nExecStart=/bin/sh -c 'exec >>/srv/notes/starts; echo started; exec sleep infinity'\n"
  owner   = "noter"
}
service "notes" {
  user  = "noter"
  state = "running"
}
`

func testAUsersServiceStopsForACheckpointAndItsRollback(t *testing.T, m *machine.Machine) {
	hasStarted := func(times string) {
		t.Helper()
		m.Until("the data has "+times+" starts", func() bool { return m.Run("grep", "-c", "started", "/srv/notes/starts").Stdout == times+"\n" })
	}
	m.Declare(fmt.Sprintf(notesScroll, 1))
	m.Apply()
	hasStarted("1")
	m.Declare(fmt.Sprintf(notesScroll, 2))
	harness.Says(t, m.Apply().Stdout, "stops meanwhile: notes.service of noter")
	hasStarted("2")
	m.Sh("echo started >>/srv/notes/starts")

	rollback := m.Golem(0, "rollback", "--data", "--auto-approve").Stdout
	t.Log(rollback)
	harness.Says(t, rollback, "stops meanwhile: notes.service of noter")
	m.Holds("/srv/notes/schema", "1\n")
	hasStarted("2") // one in the checkpoint, and one since
	if state := ofUser(m, "noter", "is-active notes"); state != "active" || m.Exists("/etc/systemd/user/notes.service.d") {
		t.Errorf("the service is %s, or still held", state)
	}
	m.Destroy()
	m.Sh("rm -rf /srv/notes")
}
