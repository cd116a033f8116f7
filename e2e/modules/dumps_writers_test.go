package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// bootDatabases boots a host with the databases shop and blog, their modules, and a backup.
func bootDatabases(t *testing.T) *machine.Machine {
	t.Helper()
	t.Parallel()
	m := bootDataServer(t, t.TempDir())
	declareDataServer(m, "")
	m.Apply()
	return m
}

// A writer changes a table again and again. At each commit, the table has 100 rows with the text "kept".
type writer struct{ name, setup, change string }

const (
	fillOrders   = "INSERT INTO orders SELECT n, 'kept' FROM generate_series(1, 100) n"
	createOrders = "CREATE TABLE orders (id int, note text); " + fillOrders
)

// postgresWriters make their change in a transaction, which then stays open for a moment.
var postgresWriters = []writer{
	{"TRUNCATE and refill", createOrders, "TRUNCATE orders; " + fillOrders},
	{"ALTER TYPE", createOrders, "ALTER TABLE orders ALTER id TYPE bigint USING id + 1"},
	{
		"truncate a partition",
		"CREATE TABLE orders (id int, note text) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF orders DEFAULT; " + fillOrders,
		"TRUNCATE part; " + fillOrders,
	},
	{"drop and rename", createOrders, "CREATE TABLE fresh AS TABLE orders; DROP TABLE orders; ALTER TABLE fresh RENAME TO orders"},
	{"VACUUM FULL", createOrders, "COMMIT; VACUUM FULL orders; BEGIN"},
	{
		"a cache table beside a long dump",
		createOrders + "; CREATE TABLE history AS SELECT md5(n::text) FROM generate_series(1, 100000) n", "TRUNCATE orders; " + fillOrders,
	},
}

const (
	fillSpare  = "INSERT INTO spare SELECT seq, 'kept' FROM seq_1_to_100"
	mariaSetup = "CREATE TABLE a_gate (n int); CREATE TABLE orders (id int, note text); CREATE TABLE spare LIKE orders; " +
		"INSERT INTO orders SELECT seq, 'kept' FROM seq_1_to_100"
	exchange = fillSpare + "; RENAME TABLE orders TO was, spare TO orders, was TO spare; DELETE FROM spare"
)

// mariaWriters make their change while a dump may be waiting for the table a_gate, which it reads first.
var mariaWriters = []writer{
	{"a rewrite", mariaSetup, "ALTER TABLE orders FORCE, ALGORITHM = COPY"},
	{"an exchange", mariaSetup, exchange},
	{"drop and rename", mariaSetup, fillSpare + "; RENAME TABLE orders TO was, spare TO orders; DROP TABLE was; CREATE TABLE spare LIKE orders"},
	{
		"an exchanged partition",
		mariaSetup + "; ALTER TABLE orders PARTITION BY KEY (id) PARTITIONS 1",
		fillSpare + "; ALTER TABLE orders EXCHANGE PARTITION p0 WITH TABLE spare; DELETE FROM spare",
	},
}

// A dumpedEngine has the scripts with which a test sees the dumps of one module.
type dumpedEngine struct {
	name, database string
	empty          string // SQL
	loop           string // runs /root/change.sql once, and pauses
	isChanging     string // SQL that selects a row while the writer holds its lock
	readOrders     string // prints the rows of the dump in $1
}

var (
	dumpedPostgres = dumpedEngine{
		"postgresql", "shop", "DROP SCHEMA public CASCADE; CREATE SCHEMA public",
		`(echo 'BEGIN;'; cat /root/change.sql; echo '; SELECT pg_sleep(0.7); COMMIT') | runuser -u postgres -- env -C / psql -Xq shop; sleep 2`,
		"SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'", `pg_restore --data-only --table=orders --table=part --file=- "$1"`,
	}
	dumpedMaria = dumpedEngine{
		"mariadb", "blog", "DROP TABLE IF EXISTS a_gate, orders, spare, was",
		`{ echo 'LOCK TABLES a_gate WRITE; DO SLEEP(0.8);'; sleep 0.8; mariadb blog </root/change.sql >&2; } | mariadb blog; sleep 2`,
		"SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep'", "zcat \"$1\" | sed -n '/^INSERT INTO `orders`/,/;$/p'",
	}
)

// runWriter runs a script in a loop, until the returned function is called.
func runWriter(m *machine.Machine, script string) (stop func()) {
	m.T.Helper()
	m.Write("/run/writing", "")
	cmd := m.Start("sh", "-c", "while test -e /run/writing; do "+script+"; done >/dev/null")
	return func() {
		m.T.Helper()
		m.Must("rm", "/run/writing")
		if err := cmd.Wait(); err != nil || fmt.Sprint(cmd.Stderr) != "" {
			m.T.Errorf("the writer has failed: %v\n%s", err, cmd.Stderr)
		}
	}
}

// dumpBeside makes dumps that begin while a writer holds its lock. None may lack rows, unless it says that it is partial.
func (e dumpedEngine) dumpBeside(m *machine.Machine, w writer, count int) {
	dir := "/var/backups/" + e.name + "/" + e.database
	m.SQL(e.name, e.database, e.empty+"; "+w.setup)
	m.Write("/root/change.sql", w.change)
	defer runWriter(m, e.loop)()
	whole := 0
	for range count {
		m.Until("the writer holds its lock", func() bool { return m.SQL(e.name, e.database, e.isChanging) != "" })
		isWhole := m.Run("systemctl", "start", "dump-"+e.database).Code == 0
		file := strings.TrimSpace(m.Sh("ls " + dir + "/*"))
		rows := strings.Count(m.Must("sh", "-c", e.readOrders, "sh", file), "kept")
		if isWhole == strings.Contains(file, ".partial.") || (isWhole && rows != 100) {
			m.T.Errorf("%s has %d of 100 rows, and its dump succeeded: %v", file, rows, isWhole)
		}
		if isWhole {
			whole++
		}
		m.Sh("rm " + file + "; systemctl reset-failed")
	}
	m.T.Logf("%d of %d dumps are whole", whole, count)
	if whole < count-1 {
		m.T.Error("more than one dump is partial")
	}
}

func TestNoDumpIsSilentlyWrongWhileAWriterRewritesATable(t *testing.T) {
	m, count := bootDatabases(t), steady.Pick(steady.Soak, 2, 20)
	for _, w := range postgresWriters {
		siteRule(t, m, "PostgreSQL: "+w.name, func(*testing.T) { dumpedPostgres.dumpBeside(m, w, count) })
	}
	for _, w := range mariaWriters {
		siteRule(t, m, "MariaDB: "+w.name, func(*testing.T) { dumpedMaria.dumpBeside(m, w, count) })
	}
}

// Each of these writers waits until a dump has its snapshot, and changes a table only then. So no attempt is spared.
const (
	refillsUnderEachDump = `runuser -u postgres -- env -C / psql -Xq shop -c "DO \$\$ BEGIN
  WHILE pg_stat_file('/run/writing', true) IS DISTINCT FROM NULL LOOP
    TRUNCATE cache; INSERT INTO cache VALUES (1);
    WHILE pg_stat_file('/run/writing', true) IS DISTINCT FROM NULL
      AND NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND relation = 'cache'::regclass) LOOP PERFORM pg_sleep(0.05); END LOOP;
    COMMIT;
  END LOOP; END \$\$"`
	truncatesUnderEachDump = `while test -e /run/writing; do
  echo 'UNLOCK TABLES; LOCK TABLES a_gate WRITE;'
  while test -e /run/writing && ! mariadb -BNe 'SHOW PROCESSLIST' | grep -q 'metadata lock.SELECT'; do sleep 0.1; done
  mariadb blog -e 'TRUNCATE cache; INSERT INTO cache VALUES (1)'
done | mariadb blog`
)

func TestATableThatChangesUnderEachAttemptMakesTheDumpPartialUntilItIsAccepted(t *testing.T) {
	m := bootDatabases(t)
	m.SQL("postgresql", "shop", createOrders+"; CREATE TABLE cache (n int)")
	m.SQL("mariadb", "blog", mariaSetup+"; CREATE TABLE cache (n int)")
	for _, c := range []struct{ item, table, writer, isWriting string }{
		{"postgresql-shop", "public.cache", refillsUnderEachDump, "SELECT 1 FROM pg_locks WHERE mode = 'AccessExclusiveLock'"},
		{"mariadb-blog", "cache", truncatesUnderEachDump, "SHOW OPEN TABLES WHERE In_use > 0"},
	} {
		siteRule(t, m, c.item, func(t *testing.T) {
			engine, database, _ := strings.Cut(c.item, "-")
			lacks := "may lack the rows of the table " + c.table + ","
			stop := runWriter(m, c.writer)
			m.Until("the writer holds its lock", func() bool { return m.SQL(engine, database, c.isWriting) != "" })
			resticRefuses(m, "The dump of "+c.item+" "+lacks, "run")
			statusFails(m, "golem-restic accept "+c.item)
			harness.Says(t, m.Must("golem-restic", "accept", c.item), "only warns")
			harness.SaysAll(t, m.Must("golem-restic", "run"), "Warning: The dump of "+c.item+" "+lacks, " is whole")
			if engine == "postgresql" {
				m.Sh("! systemctl start dump-shop; ls /var/backups/postgresql/shop/*Z.partial.dump")
				m.Sh(`sed -i 's/^private = true/&\nchanging_tables = ["public.cache"]/' ` + machine.Site + "/main.hcl")
				m.Apply()
				m.Sh("systemctl start dump-shop; ls /var/backups/postgresql/shop/*Z.dump; ! ls /var/backups/postgresql/shop/*partial*")
			}
			stop()
			m.Golem(0, "status")
			m.SQL(engine, database, "DROP TABLE orders")
			m.Must("golem-restic", "restore", "latest", c.item)
			harness.Says(t, m.SQL(engine, database, "SELECT count(*) FROM cache; SELECT count(*) FROM orders"), "\n100")
		})
	}
	siteRule(t, m, "an accepted table accepts no loss of data", func(*testing.T) {
		m.SQL("mariadb", "blog", "DROP TABLE a_gate, orders, spare, cache")
		resticRefuses(m, "golem-restic accept mariadb-blog", "run")
	})
	siteRule(t, m, "a dump has every digit of a FLOAT", func(t *testing.T) {
		const values = "SELECT CAST(f AS DOUBLE), CAST(fixed AS DOUBLE), HEX(note) FROM places; SELECT CAST(`a``b` AS DOUBLE) FROM search"
		m.SQL("mariadb", "blog", `CREATE TABLE places (f FLOAT, fixed FLOAT(10, 6), note blob, twice FLOAT AS (f / 2)); CREATE VIEW seen AS SELECT * FROM places;
INSERT INTO places (f, fixed, note) VALUES (1234567, 52.520008, 0x00ff27), (52.520008, NULL, NULL), (3.4028234e38, 0, ''), (-1e-44, 0, ''), (NULL, 0, '');
INSERT INTO places (f) SELECT RAND(seq) * POW(10, CAST(seq % 60 AS SIGNED) - 30) FROM seq_1_to_500;
`+"CREATE TABLE search (`a``b` FLOAT) ENGINE = MyISAM; INSERT INTO search VALUES (7654321)")
		saved := m.SQL("mariadb", "blog", values)
		harness.SaysAll(t, saved, "1234567\t", "7654321")
		wantNoMention(t, m.Must("golem-restic", "run"), "Warning")
		m.SQL("mariadb", "blog", "UPDATE places SET f = 0; DELETE FROM search")
		m.Must("golem-restic", "restore", "latest", "mariadb-blog")
		if got := m.SQL("mariadb", "blog", values); got != saved {
			t.Errorf("the restored values are\n%.300s\nwant\n%.300s", got, saved)
		}
	})
	siteRule(t, m, "a dump has MyISAM, Aria and InnoDB at one moment", func(t *testing.T) {
		m.SQL("mariadb", "blog", `CREATE TABLE a_early (n int) ENGINE = MyISAM; CREATE TABLE long_one AS SELECT MD5(seq) m FROM seq_1_to_50000;
CREATE TABLE main (n int); CREATE TABLE z_late (n int) ENGINE = Aria`)
		m.Write("/root/rows.sql", strings.Repeat("INSERT INTO a_early VALUES (1); INSERT INTO main VALUES (1); INSERT INTO z_late VALUES (1);\n", 200))
		stop := runWriter(m, "mariadb blog </root/rows.sql")
		m.Until("the writer has begun", func() bool { return m.SQL("mariadb", "blog", "SELECT 1 FROM z_late LIMIT 1") != "" })
		said := m.Must("golem-restic", "run")
		stop()
		wantNoMention(t, said, "Warning")
		m.Must("golem-restic", "restore", "latest", "mariadb-blog")
		counts := m.SQL("mariadb", "blog", "SELECT a, m, z, IF(z > 0 AND a - z <= 1 AND m BETWEEN z AND a, 'one moment', '') "+
			"FROM (SELECT COUNT(*) a FROM a_early) a, (SELECT COUNT(*) m FROM main) m, (SELECT COUNT(*) z FROM z_late) z")
		harness.Says(t, counts, "one moment")
	})
	siteRule(t, m, "a TRUNCATE that waits for the lock does not hang the dump", func(t *testing.T) {
		m.Write("/usr/local/bin/mariadb-dump", "#!/bin/sh\nif rm /run/once 2>/dev/null; then mariadb blog -e 'TRUNCATE a_early' >/dev/null 2>&1 </dev/null & sleep 1; fi\nexec /usr/bin/mariadb-dump \"$@\"\n")
		said := m.Sh("chmod +x /usr/local/bin/mariadb-dump; touch /run/once; timeout 120 golem-restic run; rm /usr/local/bin/mariadb-dump")
		harness.Says(t, said, " is whole")
		wantNoMention(t, said, "Warning")
		wantOutput(m, "mariadb -N blog -e 'SELECT COUNT(*) FROM a_early'", "0\n")
	})
}
