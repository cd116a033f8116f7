package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestNoSettingOrMissingExtensionCostsADumpItsRows(t *testing.T) {
	m := bootDatabases(t)
	m.SQL("mariadb", "blog", "CREATE TABLE posts (id int) ENGINE=MyISAM AS SELECT seq id FROM seq_1_to_491; SET GLOBAL sql_select_limit = 100")
	m.SQL("postgresql", "postgres", "CREATE EXTENSION hstore")
	m.SQL("postgresql", "shop", `CREATE TYPE state AS ENUM ('open'); CREATE TABLE orders (id serial PRIMARY KEY, state state DEFAULT 'open');
INSERT INTO orders (state) VALUES ('open'), ('open'); CREATE EXTENSION fuzzystrmatch;
CREATE VIEW sounds AS SELECT soundex(state::text) FROM orders; GRANT SELECT ON sounds TO PUBLIC`)
	m.Sh("mariadb blog -e 'BEGIN; INSERT INTO posts SELECT 1 FROM DUAL WHERE FALSE; DO SLEEP(600)' >/dev/null 2>&1 &") // the dump cannot lock posts
	const sleeper = "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep'"
	m.Until("the transaction is open", func() bool { return m.SQL("mariadb", "blog", sleeper) != "" })
	backUpWhole(m)
	m.SQL("mariadb", "blog", "KILL "+m.SQL("mariadb", "blog", sleeper))

	siteRule(t, m, "the status repeats the warnings of the last backup", func(t *testing.T) {
		harness.Says(t, oneLine(m.Golem(0, "status").Stdout), "the last backup warned: The dump of mariadb-blog may have its MyISAM and Aria tables from another moment")
	})
	siteRule(t, m, "require_tls is refused on a server without TLS", func(t *testing.T) {
		if m.SQL("mariadb", "blog", "SELECT 1 FROM DUAL WHERE @@have_ssl = 'YES'") != "" {
			t.Skip("this MariaDB makes its own certificate")
		}
		declare := func(line string) {
			declareDataServer(m, "scroll \"far\" {\ndatabase_user \"far\" {\nengine = \"mariadb\"\nhost = \"192.0.2.2\"\npassword = \"a long one\"\n"+line+"\n}\n}\n")
		}
		const accounts = "mariadb -N -e \"SELECT COUNT(*) FROM mysql.user WHERE User = 'far'\""
		declare("require_tls = true")
		m.ApplyFails(3)
		wantOutput(m, accounts, "0\n")
		declare(harness.Cures(t, m.Golem(1, "plan", machine.Site).Stderr)[0])
		m.Apply()
		wantOutput(m, accounts, "1\n")
	})
	siteRule(t, m, "the database postgres is saved if it has only an extension", func(t *testing.T) {
		m.SQL("postgresql", "postgres", "DROP EXTENSION hstore")
		m.Must("golem-restic", "restore", "latest", "postgresql-postgres")
		m.SQL("postgresql", "postgres", "SELECT 'a=>b'::hstore")
	})
	siteRule(t, m, "the guide's way to one table lowers no sequence", func(t *testing.T) {
		m.SQL("postgresql", "shop", "INSERT INTO orders DEFAULT VALUES; DELETE FROM orders WHERE id = 1")
		m.Must("bash", "-ec", strings.Replace(guideBlock(m, "one table"), "--table orders ", "", 1))
		m.SQL("postgresql", "shop", "INSERT INTO orders DEFAULT VALUES")
		wantOutput(m, listOrders, "1 2 3 4\n")
	})
	siteRule(t, m, "an extension that the server lacks is left out and named, with its view", func(t *testing.T) {
		m.Sh("rm /usr/share/postgresql/*/extension/fuzzystrmatch.control")
		m.SQL("postgresql", "shop", "DROP EXTENSION fuzzystrmatch CASCADE")
		harness.SaysAll(t, m.Must("golem-restic", "restore", "latest", "postgresql-shop"), "but not the extension fuzzystrmatch (", "the view public.sounds (")
		wantOutput(m, listOrders, "1 2\n")
		statusFails(m, "the extension fuzzystrmatch")
	})
	siteRule(t, m, "sql_select_limit shortens no dump", func(t *testing.T) {
		m.Must("systemctl", "start", "dump-blog")
		for _, restore := range []string{"golem-restic restore latest mariadb-blog", "golem-mariadb-restore blog /var/backups/mariadb/blog/2*"} {
			m.SQL("mariadb", "blog", "DELETE FROM posts")
			m.Sh(restore)
			harness.Says(t, m.SQL("mariadb", "blog", "SELECT count(*) FROM posts"), "491")
		}
		m.SQL("mariadb", "blog", "CREATE TABLE tags (id int); SET GLOBAL sql_select_limit = 1")
		resticRefuses(m, "sql_select_limit of 1 would hide tables", "run")
	})
}

const (
	versionedTables = `CREATE TABLE prices (id int PRIMARY KEY, p int, expires timestamp(6) NULL) WITH SYSTEM VERSIONING;
SET time_zone = '+00:00'; INSERT INTO prices VALUES (1, 1, NULL), (2, 2, '2038-01-19 03:14:07.999999'), (3, 3, NULL), (4, 4, NULL);
UPDATE prices SET p = 5 WHERE id = 1; DELETE FROM prices WHERE id = 4;
CREATE TABLE rates (id int PRIMARY KEY, since timestamp(6) AS ROW START, till timestamp(6) AS ROW END, note text, PERIOD FOR SYSTEM_TIME (since, till))
  WITH SYSTEM VERSIONING PARTITION BY SYSTEM_TIME;
INSERT INTO rates (id, note) VALUES (1, 'old'); UPDATE rates SET note = 'new'`
	listVersioned = `mariadb -BN blog -e "SET time_zone = '+00:00'; SELECT * FROM prices ORDER BY id; SELECT id, since, note FROM rates;
SELECT count(*) FROM prices FOR SYSTEM_TIME ALL; SELECT count(*) FROM rates FOR SYSTEM_TIME ALL"`
)

func TestDumpsOfDebian12GiveTheSameRowsOnDebian13(t *testing.T) {
	steady.Debian12To13.Only(t, "it needs both releases, and golem 1.4.0")
	old := bootDatabases(t)
	old.SQL("mariadb", "blog", versionedTables)
	old.SQL("postgresql", "shop", `CREATE EXTENSION adminpack; CREATE TABLE orders AS SELECT generate_series(1, 2) id;
CREATE DATABASE audit; CREATE DATABASE notes; \c audit
CREATE TABLE logins AS SELECT 'root' AS system_user`)
	versioned := old.Sh(listVersioned)
	old.CopyIn(machine.ReleasedGolem(t, "914d66eb"), "/root/released")
	old.Sh("chmod +x /root/released; /root/released restic run")
	released := strings.Fields(old.Must("golem-restic", "list"))[0]
	old.SQL("postgresql", "postgres", `CREATE ROLE "system_user"`)
	old.Sh("golem-restic run; systemctl start dump-blog; cp /var/backups/mariadb/blog/2* /mnt/store/blog.sql.gz")
	current := strings.Fields(old.Sh("golem-restic list | tail -n 1"))[0]

	m := machine.BootFresh(t, "trixie")
	copyStore(old, m)
	old.Cut()
	declareDataServer(m, "")
	m.Apply("--var", "restore="+released, "--target", "backup")
	a := m.Golem(3, "apply", "--auto-approve", machine.Site, "--var", "restore="+released)
	t.Log(a.Stdout, a.Stderr)
	harness.Says(t, oneLine(a.Stdout+a.Stderr), "The dump of postgresql-audit did not load")
	wantRows := func() {
		t.Helper()
		wantOutput(m, listVersioned, versioned)
		wantOutput(m, listOrders, "1 2\n")
	}
	wantRows()
	statusFails(m, "but not the extension adminpack")

	t.Log("the backups go on beside the dump that does not load")
	said := m.Sh("! golem-restic run 2>&1")
	harness.SaysAll(t, said, "not whole", "golem-restic skip postgresql-audit")
	wantNoMention(t, said, "not restored yet")
	harness.Says(t, m.Sh("golem-restic list | tail -n 1"), "partial")

	t.Log("today's dumps load, also with reserved words")
	m.SQL("mariadb", "blog", "DELETE FROM prices")
	m.Must("golem-restic", "restore", current, "postgresql-audit", "postgresql-shop", "mariadb-blog")
	wantRows()
	harness.Says(t, m.SQL("postgresql", "audit", `SELECT "system_user" FROM logins`), "root")
	m.Sh("golem-mariadb-restore blog /mnt/store/blog.sql.gz; rm /mnt/store/blog.sql.gz")
	wantRows()
	m.Sh("golem-restic accept postgresql-shop; golem-restic run; golem-restic check; golem-restic restore latest mariadb-blog")
	wantRows()
}
