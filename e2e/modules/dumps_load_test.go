package modules

import (
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const asPostgres = "runuser -u postgres -- env -C / "

// createHardDatabase creates a database from its file in testdata/hard-databases.
func createHardDatabase(m *machine.Machine, name string) {
	m.T.Helper()
	sql, err := os.ReadFile("../testdata/hard-databases/" + name + ".sql")
	m.Check(err)
	m.SQL("postgresql", "postgres", "CREATE DATABASE "+name+" ENCODING UTF8 TEMPLATE template0")
	m.SQL("postgresql", name, string(sql))
}

// dumpAsText returns a script that prints a PostgreSQL database.
func dumpAsText(database string) string {
	return asPostgres + "pg_dump --create " + database + ` | grep -v '^\\\(un\)\?restrict'`
}

// wantNoScratch wants no database, server or file that only a load or a verification needs.
func wantNoScratch(m *machine.Machine) {
	m.T.Helper()
	wantOutput(m, "{ "+asPostgres+"psql -XAtl; ls /var/lib/mysql /run; } | sed -En '/golem_restoring|_before_|golem-entries/p'; "+
		"find /var/lib/golem-restic /var/backups -name scratch -o -name 'unfinished*'; pgrep -a -u 65529 || true", "")
}

func TestALoadBringsTheRowsBackAndVerifyTellsItsOutcomeBeforehand(t *testing.T) {
	m := bootDatabases(t)
	for _, name := range []string{"complete", "outdated", "broken"} {
		createHardDatabase(m, name)
	}
	m.SQL("mariadb", "blog", `CREATE DATABASE other; CREATE TABLE other.notes (n int); CREATE VIEW notes AS SELECT * FROM other.notes;
CREATE TABLE posts (stars int CHECK (stars < 5), text text); SET check_constraint_checks = 0; INSERT INTO posts VALUES (9, '),\'(;'), (1, NULL)`)
	complete := m.Sh(dumpAsText("complete"))
	m.Must("golem-restic", "run")

	const refusal = "load the table data public.numbers: division by zero"
	named := []string{
		"the constraint is_small on public.small (", "the constraint capped on public.orders (", "the index public.one_each (",
		"the foreign key constraint buyer on public.orders (", "the refresh of the materialized view public.shares (division by zero)",
	}
	siteRule(t, m, "verify tells each outcome, and the status fails until it is accepted", func(t *testing.T) {
		a := m.Golem(1, "restic", "verify")
		t.Log(a.Stdout, a.Stderr)
		harness.SaysAll(t, a.Stdout, "postgresql-complete restores whole: 6 tables, 6 rows.", "mariadb-blog restores whole: 2 tables, 2 rows.")
		harness.SaysAll(t, a.Stderr, append(named, refusal)...)
		wantNoScratch(m)
		statusFails(m, "The dump of postgresql-broken")
		m.Must("golem-restic", "accept", "postgresql-broken")
		statusFails(m, "The dump of postgresql-outdated")
		m.Must("golem-restic", "accept", "postgresql-outdated")
		harness.Says(t, oneLine(m.Golem(0, "status").Stdout), "Not whole: postgresql-broken and postgresql-outdated")
	})
	siteRule(t, m, "objects that need a search path or other rows come back complete", func(t *testing.T) {
		m.SQL("postgresql", "complete", "SET search_path = public; DELETE FROM people")
		harness.Says(t, m.Must("golem-restic", "restore", "latest", "postgresql-complete"), "is restored")
		wantSameLines(m, dumpAsText("complete"), complete)
		m.Golem(0, "status")
	})
	siteRule(t, m, "the module's script loads the saved copy of such a database", func(t *testing.T) {
		m.Sh("golem-postgresql-restore complete /var/backups/postgresql/complete/before-restore-*")
		harness.SaysAll(t, m.SQL("postgresql", "complete", "SELECT count(*) || ' people' FROM people; TABLE currency"), "0 people", "EUR")
	})
	siteRule(t, m, "the rows come back without the objects that they violate, and the status fails until that is accepted", func(t *testing.T) {
		m.SQL("postgresql", "outdated", "TRUNCATE orders")
		harness.SaysAll(t, m.Must("golem-restic", "restore", "latest", "postgresql-outdated"), named...)
		harness.Says(t, m.SQL("postgresql", "outdated", "TABLE orders"), "1|50|50\n2|99|99\n1|0|0")
		statusFails(m, "The rows of postgresql-outdated are restored, but not the constraint is_small")
		m.Must("golem-restic", "accept", "postgresql-outdated")
		m.Golem(0, "status")
	})
	siteRule(t, m, "a dump whose rows do not load changes nothing", func(t *testing.T) {
		before := m.Sh(dumpAsText("broken"))
		resticRefuses(m, refusal, "restore", "latest", "postgresql-broken")
		wantSameLines(m, dumpAsText("broken"), before)
	})
	siteRule(t, m, "MariaDB takes the rows that violate a CHECK", func(t *testing.T) {
		m.SQL("mariadb", "blog", "DELETE FROM posts")
		m.Must("golem-restic", "restore", "latest", "mariadb-blog")
		harness.SaysAll(t, m.SQL("mariadb", "blog", "SELECT sum(stars) FROM posts; SHOW CREATE TABLE posts"), "10\n", "CHECK")
	})
	wantNoScratch(m)
}

func TestADatabaseWithPgCronIsVerifiedAndRestored(t *testing.T) {
	steady.Programs.Only(t, "it needs a tree with pg_cron")
	t.Parallel()
	version, _, _ := strings.Cut(strings.TrimPrefix(machine.ServerUnit("postgresql"), "postgresql@"), "-")
	m := machine.HostWithArchive(t, []string{"postgresql", "postgresql-" + version + "-cron", "restic"}, "--bind="+t.TempDir()+":/mnt/store")
	m.Sh("apt-get install -y -qq --no-install-recommends postgresql postgresql-" + version + "-cron >/dev/null 2>&1")
	apply := func(extensions string) {
		declareWithBackup(m, use(m, "orders", "postgresql", `name = "shop"`, "extensions = "+extensions,
			`start_settings = { shared_preload_libraries = "pg_cron", "cron.database_name" = "shop" }`))
		m.Apply()
	}
	apply("null")
	m.SQL("postgresql", "shop", createOrders)
	m.Must("golem-restic", "run")
	withoutCron := strings.Fields(m.Must("golem-restic", "list"))[0]
	apply(`["pg_cron"]`)
	m.SQL("postgresql", "shop", "GRANT USAGE ON SCHEMA cron TO shop; SELECT cron.schedule('tidy', '0 0 1 1 *', 'SELECT 1')")
	saved := m.Sh(dumpAsText("shop"))
	m.Must("golem-restic", "run")
	harness.Says(t, m.Must("golem-restic", "verify"), "restores whole: 1 table, 101 rows")

	m.SQL("postgresql", "shop", "DELETE FROM orders; DELETE FROM cron.job")
	said := m.Must("golem-restic", "restore", "latest", "postgresql-shop")
	wantSameLines(m, dumpAsText("shop"), saved)
	if m.SQL("postgresql", "shop", "SELECT 1 FROM pg_stat_activity WHERE backend_type ~ 'pg_cron'") == "" {
		harness.Says(t, said, "pg_cron runs no job until PostgreSQL restarts")
		harness.Says(t, oneLine(m.Golem(0, "status").Stdout), "pg_cron has run no job")
		m.Must("systemctl", "restart", "postgresql")
	}
	if status := m.Golem(0, "status").Stdout; strings.Contains(status, "pg_cron") {
		t.Errorf("pg_cron runs, and the status says:\n%s", status)
	}
	m.Must("golem-restic", "restore", withoutCron, "postgresql-shop")
	harness.Says(t, m.SQL("postgresql", "shop", "SELECT count(*) || ' jobs' FROM cron.job"), "0 jobs")
}

// leaveFree fills the file system of a directory up to some megabytes.
func leaveFree(m *machine.Machine, dir, megabytes string) {
	m.T.Helper()
	m.Sh("cd " + dir + "; rm -f filler; fallocate -l $(($(df -B1 --output=avail . | tail -n 1) - " + megabytes + "000000)) filler")
}

func TestNoDumpOrLoadFillsTheDiskOfTheLiveServer(t *testing.T) {
	m := bootDatabases(t)
	const disk = "/var/lib/postgresql"
	m.Sh(`systemctl stop postgresql@*; cp -a ` + disk + ` /root/data; mount -t tmpfs -o size=600M,mode=755 none ` + disk + `; cp -a /root/data/. ` + disk + `
systemctl restart postgresql`)
	// The table needs 130 MB, and its dump 1 MB.
	m.SQL("postgresql", "shop", `SET ROLE shop; CREATE TABLE log (at timestamp);
CREATE UNLOGGED TABLE sparse (text text) WITH (fillfactor = 10); INSERT INTO sparse SELECT n FROM generate_series(1, 350000) n`)
	m.Sh("golem-restic run; systemctl start dump-shop")
	pid := m.PID(machine.ServerUnit("postgresql"))
	stop := runWriter(m, asPostgres+"psql -Xq shop -c 'INSERT INTO log VALUES (now())'; sleep 0.2")

	for rule, c := range map[string]struct{ free, said string }{
		"a load is refused if the disk is at the reserve": {"90", "there is no room in " + disk},
		"a load stops at the reserve":                     {"150", "golem leaves the last 100 MB free"},
	} {
		siteRule(t, m, rule, func(t *testing.T) {
			leaveFree(m, disk, c.free)
			resticRefuses(m, c.said, "restore", "latest", "postgresql-shop")
			harness.SaysAll(t, m.Sh("! golem-postgresql-restore shop /var/backups/postgresql/shop/*.dump 2>&1"), "Nothing was restored", c.said)
			wantNoScratch(m)
		})
	}
	siteRule(t, m, "a dump and a verification stop at the reserve", func(t *testing.T) {
		m.Sh("cp -a /var/lib/golem-restic " + disk + "/restic; mount --bind " + disk + "/restic /var/lib/golem-restic")
		defer m.Must("umount", "/var/lib/golem-restic")
		// The table needs 4 MB, and its dump 300 MB.
		m.SQL("postgresql", "shop", "CREATE TABLE packed AS SELECT repeat('x', 1000000) FROM generate_series(1, 300)")
		leaveFree(m, disk, "130")
		resticRefuses(m, "there is no room in /var/lib/golem-restic/stage", "run")
		leaveFree(m, disk, "250")
		harness.Says(t, m.Must("golem-restic", "verify"), "was not verified: there is no room")
		wantNoScratch(m)
	})
	stop()
	if m.PID(machine.ServerUnit("postgresql")) != pid || strings.Contains(m.Sh("cat /var/log/postgresql/*.log"), "No space left") {
		t.Error("the live server has run out of room")
	}
}
