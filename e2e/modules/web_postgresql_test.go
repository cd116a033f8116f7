package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestADatabaseHasAPasswordSettingsAndDumpsThatStay(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	declare := func(inputs ...string) {
		m.Declare(use(m, "db", "postgresql", append(inputs, `name = "shop"`, "dumps_kept = 2", `dump_schedule = "2099-01-01"`)...) +
			"scroll \"url\" {\nfile \"/root/url\" {\ncontent = scroll.db.url\nmode = \"0600\"\n}\n}\n")
	}
	sql := func(text string) string { return m.Must("psql", "-XAtc", text, m.Read("/root/url")) }
	declare(`start_settings = { max_connections = 33 }`)
	if said := m.Apply().Stdout; strings.Contains(said, "never fires") {
		t.Errorf("the plan warns of the file of settings that nobody wrote:\n%s", said)
	}
	m.Settled()
	harness.Says(t, sql("SHOW max_connections"), "33")
	sql("CREATE TABLE orders AS SELECT 'a row' AS text")

	pid := m.PID(machine.ServerUnit("postgresql"))
	declare(`start_settings = { max_connections = 33 }`, `settings = { work_mem = "9MB" }`)
	m.Apply()
	harness.Says(t, sql("SHOW work_mem"), "9MB")
	declare(`start_settings = { max_connections = 33 }`, `settings = { work_mem = "much" }`, machine.OneAttempt)
	harness.Says(t, m.ApplyFails(3), `invalid value for parameter "work_mem"`)
	declare(`start_settings = { max_connections = 33 }`, `settings = { shared_buffers = "17MB" }`)
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "goes into start_settings")
	harness.SaysAll(t, m.ApplyFails(3), `"shared_buffers" only at a restart`, "nothing of it was changed")
	if m.PID(machine.ServerUnit("postgresql")) != pid {
		t.Error("the server was started anew")
	}

	const dumps = "/var/backups/postgresql/shop"
	m.Sh("cd " + dumps + "; touch 2001-01-01T000000Z.dump 2002-01-01T000000Z.dump mine.dump; systemctl start dump-shop")
	kept := strings.Fields(m.Must("ls", dumps))
	if len(kept) != 3 || kept[0] != "2002-01-01T000000Z.dump" || kept[2] != "mine.dump" {
		t.Fatalf("the dumps are %v", kept)
	}

	m.Must("systemctl", "stop", "postgresql")
	if m.Run("systemctl", "start", "dump-shop").Code == 0 {
		t.Error("a dump without a server succeeded")
	}
	m.Sh("systemctl reset-failed dump-shop; systemctl start postgresql")
	harness.SaysAll(t, m.Destroy().Stdout, "it stays, because it holds 1 table", dumps)
	harness.Says(t, m.Must("ls", dumps), strings.Join(kept, "\n"))
}
