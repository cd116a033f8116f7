package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMariaDBIsDumpedAndRestored(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	const dumps, restore = "/var/backups/mariadb/my-shop", "golem-mariadb-restore my-shop "
	declare := func(settings string) {
		m.Declare(noWaits + use(m, "database", "mariadb", `name = "my-shop"`, "dumps_kept = 1", "settings = { "+settings+" }"))
	}
	declare("max_connections = 47")
	m.Apply()
	m.Settled()
	password := strings.TrimSpace(m.Golem(0, "secret", "my-shop-database").Stdout)
	sql := func(text string) string {
		return m.Must("mariadb", "--default-character-set=utf8mb4", "-BNh127.0.0.1", "-umy-shop", "-p"+password, "my-shop", "-e", text)
	}
	contents := func() string {
		return m.Sh("mariadb-dump --skip-comments --routines --events my-shop | grep -v 'SET c'; mariadb -e 'SHOW DATABASES; SELECT * FROM mysql.db'")
	}
	wantContents := func(want string) {
		m.T.Helper()
		if got := contents(); got != want {
			m.T.Errorf("the server differs:\n%s\nwant:\n%s", got, want)
		}
	}
	harness.Says(t, sql("SELECT @@max_connections"), "47")
	sql(`CREATE SEQUENCE numbers NOCACHE; CREATE TABLE orders (id INT PRIMARY KEY DEFAULT NEXTVAL(numbers), text TEXT, data BLOB);
CREATE TABLE ` + "`order items`" + ` (id INT, FOREIGN KEY (id) REFERENCES orders (id)); CREATE FUNCTION unity() RETURNS INT RETURN 1;
CREATE VIEW texts AS SELECT text, unity() FROM orders; CREATE TRIGGER shout BEFORE INSERT ON orders FOR EACH ROW SET NEW.text = UPPER(NEW.text);
CREATE EVENT tidy ON SCHEDULE AT '2037-01-01' DO DELETE FROM orders; INSERT INTO orders (text, data) VALUES ('first 🙂', 0x00ff0d0a)`)
	dumped := contents()
	m.Sh("touch " + dumps + "/2001-01-01T000000Z.sql.gz; systemctl start dump-my-shop; cp " + dumps + "/* /root/dump.gz") // cp wants one file
	m.Golem(0, "check")
	sql("INSERT INTO orders (text) VALUES ('second'); CREATE TABLE later (id INT); CREATE VIEW ids AS SELECT id FROM later")
	later := contents()

	for _, c := range []struct{ rule, script, said string }{
		{"a compressed dump that is cut short", "head -c -4 dump.gz >bad", "not a whole dump"},
		{"a dump that ends between statements", "zcat dump.gz | sed '/^UNLOCK/q' >bad", "not a whole dump"},
		{"a dump that does not load", "zcat dump.gz | sed 's/^UNLOCK/NONSENSE/' >bad", "NONSENSE"},
		{"a dump that chooses its database", "mariadb-dump --databases my-shop >bad", "without --databases"},
		{"a full disk", "cp dump.gz bad; mount -t tmpfs -o size=4k tmpfs " + dumps + "; echo >" + dumps + "/filler", "there is no room"},
	} {
		siteRule(t, m, c.rule+" changes nothing", func(t *testing.T) {
			harness.Says(t, m.Sh("cd /root; "+c.script+"; ! "+restore+"bad 2>&1"), c.said)
			wantContents(later)
		})
	}
	siteRule(t, m, "a failed dump fails the check", func(*testing.T) {
		m.Sh("! systemctl start dump-my-shop")
		failsCheck(m, "The last dump of my-shop failed")
	})
	m.Must("umount", dumps)
	siteRule(t, m, "a restore is exact, and can be taken back", func(*testing.T) {
		m.Start("mariadb", "my-shop", "-e", "BEGIN; SELECT * FROM orders; DO SLEEP(999)")
		_, back, _ := strings.Cut(m.Sh(restore+"/root/dump.gz"), "run:")
		wantContents(dumped)
		m.Settled()
		m.Sh(back)
		wantContents(later)
	})
	siteRule(t, m, "dropped tables come back", func(t *testing.T) {
		sql("DROP VIEW ids; DROP TABLE later, `order items`, orders; DROP SEQUENCE numbers")
		m.Sh(restore + "/root/dump.gz")
		wantContents(dumped)
		harness.Says(t, sql("INSERT INTO orders (text) VALUES ('third'); SELECT text FROM texts"), "THIRD")
	})
	for _, definer := range []string{"`gone`@`10.%`", "`other`@`localhost`"} {
		siteRule(t, m, "the user replaces a definer without rights: "+definer, func(t *testing.T) {
			m.Sh("mariadb -e 'CREATE USER IF NOT EXISTS other@localhost'; zcat /root/dump.gz | sed 's/`my-shop`@`localhost`/" + definer + "/' >/root/moved")
			harness.Says(t, m.Sh(restore+"/root/moved 2>&1"), definer+" has no rights")
			wantContents(dumped)
		})
	}
	siteRule(t, m, "a view keeps a definer who has rights only on its table", func(t *testing.T) {
		m.Sh(`cd /root; mariadb my-shop -e 'CREATE USER narrow@localhost; GRANT SELECT ON orders TO narrow@localhost; GRANT EXECUTE ON FUNCTION unity TO narrow@localhost'
zcat dump.gz | sed '/50013 DEFINER/s/my-shop/narrow/' >narrow; ` + restore + "narrow")
		harness.SaysAll(t, sql("SELECT text FROM texts; SHOW CREATE VIEW texts"), "FIRST", "DEFINER=`narrow`@`localhost`")
	})
	siteRule(t, m, "an unknown setting is refused without a restart", func(t *testing.T) {
		pid := m.PID("mariadb")
		declare("max_nonsense = 1")
		harness.Says(t, m.ApplyFails(3), "unknown variable")
		declare("max_connections = 47")
		m.Settled()
		if m.PID("mariadb") != pid {
			t.Error("the server was restarted")
		}
	})
	m.Destroy()
	declare("")
	m.Apply()
	harness.Says(t, sql("SELECT text FROM texts"), "FIRST 🙂")
}
