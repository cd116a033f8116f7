package manual

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheTimerRepeatsNeitherARollbackNorABadVersion(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	layOutPackage(m)
	pull := func(version, code, live string) {
		t.Helper()
		m.Write("/etc/golem/host/main.hcl", machine.OneAttempt+`name = "host"
file "/etc/app.conf" { content = "`+version+`" }
check "command" { run = ["sh", "-c", "! grep bad /etc/app.conf >>/run/outages"] }
`)
		got := m.Sh("systemctl reset-failed; systemctl start golem.service 2>/dev/null || true; systemctl show -P ExecMainStatus golem.service")
		if got != code+"\n" {
			t.Fatalf("version %s: exit %s, want %s\n%s", version, got, code, m.Must("journalctl", "-u", "golem.service"))
		}
		m.Holds("/etc/app.conf", live)
	}
	m.Write("/etc/golem/host/main.hcl", "file {")
	m.Sh("! systemctl start golem.service")
	harness.Says(t, m.Golem(3, "status").Stdout, "golem.service: it failed") // there is no journal yet
	pull("one", "0", "one")
	pull("two", "0", "two")
	m.Golem(0, "rollback", "--auto-approve")
	pull("two", "3", "one")
	for range 3 {
		pull("bad", "3", "one")
	}
	m.Holds("/run/outages", "bad\n")
	harness.ReportOf(t, harness.NewValidator(), m.Golem(3, "apply", "--auto-approve", "--no-repeat", "--json", "/etc/golem/host").Stdout)
	pull("three", "0", "three")
	m.Golem(0, "rollback", "--auto-approve") // the person's own apply has failed, and did not bring the timer's release
	m.Holds("/etc/app.conf", "three")
	m.Golem(0, "apply", "--auto-approve", "/etc/golem/host")
	m.Sh("golem pause 'this fails no unit' && systemctl start golem.service")
	m.Golem(0, "rollback", "--auto-approve") // the timer's refusal does not stop a person
	m.Holds("/etc/app.conf", "one")
}
