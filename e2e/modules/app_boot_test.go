package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// At each boot, systemd has queued the starts of PostgreSQL and of the application when golem plans.
func TestTheBootUnitFindsNothingToRepair(t *testing.T) {
	t.Parallel()
	m := machine.BootDjango(t)
	const repository = "/srv/repo/notes"
	commit(m, repository, map[string]string{"index.html": "notes"})
	m.Declare(use(m, "database", "postgresql", `name = "notes"`) + use(m, "notes", "app", `name = "notes"`, `repository = "`+repository+`"`,
		`command = ["python3", "-m", "http.server", "--bind", "127.0.0.1", "3000"]`, "port = 3000", "env = { DATABASE_URL = scroll.database.url }"))
	m.Sh("cp /usr/local/bin/golem /usr/bin/; mkdir -p /etc/golem; cp -a " + machine.Site + " /etc/golem/host")
	m.Must("/usr/bin/golem", "apply", "--auto-approve", "/etc/golem/host")
	m.Sh(harness.Snippet(t, harness.ReadPage(t, "../../docs/running.md"), "boot"))
	for boot := range steady.Pick(steady.Soak, 2, 10) {
		m.Reboot()
		m.Until("golem has run", func() bool {
			return strings.TrimSpace(m.Must("systemctl", "show", "-P", "ExecMainExitTimestampMonotonic", "golem-boot")) != "0"
		})
		log := m.Must("journalctl", "--boot", "--unit=golem-boot", "--output=cat", "--no-pager")
		if !strings.Contains(log, "No changes.") || m.Active("golem-boot") == "failed" {
			t.Fatalf("at boot %d, golem says:\n%s", boot+1, log)
		}
		m.Is("postgresql.service active", "notes.service active")
	}
}
