package effect

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func handlerOf(path, program string) string {
	return fmt.Sprintf("command \"load\" {\n  run = [%q]\n  triggered_by = [\"file:%s\"]\n}", program, path)
}

func testOmittedTriggers(t *testing.T, m *machine.Machine) {
	conf := toy(m, "stays")
	declare(m, noWatch, file(conf, "true"), triggered("stays", "restart", conf), handlerOf(conf, "sync"))
	m.Apply()
	pid := m.PID("stays")
	ask(m, 0, "report", "destroy", "--auto-approve", machine.Site).warns("systemctl restart stays.service", "run: sync")
	if m.PID("stays") != pid {
		t.Error("the destroy has restarted the unit")
	}
	m.Must("systemctl", "reload", "stays")
	failingStatus(m).warns("stays.service has not been restarted")
	harness.Says(t, m.Golem(3, "status").Stdout, "systemctl restart stays.service")
	m.Must("systemctl", "restart", "stays")
	status(m).warns()
}

func testHandlerWithoutProgram(t *testing.T, m *machine.Machine) {
	const program = "/usr/local/bin/load"
	conf, base := toy(m, "back"), file("/srv/base", "")
	declare(m, noWatch, base)
	m.Apply()
	declare(m, noWatch, base, `link "`+program+`" { target = "/bin/true" }`, file(conf, "true"), handlerOf(conf, program), triggered("back", "restart", conf))
	harness.SaysAll(t, m.Apply("--confirm-within", "1h").Stdout, "--confirm-within cannot undo this command: its program")
	harness.SaysAll(t, m.Golem(0, "recover", "--unconfirmed").Stdout, "there is no such program", "Correct that, then run: "+program)
	m.Apply("--again")
	pid := m.PID("back")
	ask(m, 3, "report", "rollback", "--auto-approve").warns("there is no such program). Correct that, then run: " + program)
	if m.PID("back") == pid {
		t.Error("the rollback has not restarted the unit")
	}
	failingStatus(m).warns() // for the failed rollback
}
