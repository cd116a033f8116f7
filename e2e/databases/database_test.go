package databases

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// dbRules hold for both engines.
var dbRules = []dbRule{
	{"ARowSurvivesEveryChange", testARowSurvivesEveryChange},
	{"TheCatalogIsTheSameAfterDestroy", testTheCatalogIsTheSameAfterDestroy},
	{"GrantsCoverLaterTablesAndNoMore", testGrantsCoverLaterTablesAndNoMore},
	{"NamesAndPasswordsStayText", testNamesAndPasswordsStayText},
	{"FiftyUsersCostOneQuery", testFiftyUsersCostOneQuery},
	{"AdoptDeclaresWhatIsThere", testAdoptDeclaresADatabaseAndItsUser},
	{"PurgeSavesADumpAndAFailedLeafLoadsIt", testPurgeSavesADumpAndAFailedLeafLoadsIt},
	{"DataOfAFailedLeafStays", testDataOfAFailedLeafStays},
	{"AServerInTroubleStopsOnlyItsLeaf", testAServerInTroubleStopsOnlyItsLeaf},
}

func TestPostgreSQL(t *testing.T) {
	tryOnPostgreSQL(t, dbRules, postgresRules, pastRules, postgresPastRules, []dbRule{{"TwoClustersNeedAPort", testTwoClustersNeedAPort}})
}

func TestMariaDB(t *testing.T) {
	tryOnMariaDB(t, dbRules, mariaRules, pastRules, mariaPastRules)
}

// shopScroll is a scroll with two users and their database.
func shopScroll(owner, password, more string) string {
	return fmt.Sprintf(`
database_user "shop" {
  password = %q
  grants   = { shop = "all" }
}
database_user "next" {
  password = "other"
}
database "shop" {
  owner = %q
  %s
}
`, password, owner, more)
}

func testARowSurvivesEveryChange(t *testing.T, h dbHost) {
	h.scroll(shopScroll("shop", "first", ""))
	harness.SaysAll(t, h.Apply().Stdout, "create with a password; all on shop", "3 created")
	h.may("shop", "first", "shop", "CREATE TABLE orders (item text); INSERT INTO orders VALUES ('tea')")
	hasRow := func(password string) {
		t.Helper()
		harness.Says(t, h.may("shop", password, "shop", "SELECT item FROM orders"), "tea")
	}
	harness.Says(t, h.Apply().Stdout, "No changes.")

	h.scroll(shopScroll("next", "second", ""))
	said := h.Apply().Stdout
	harness.SaysAll(t, said, "change sets the password", h.of("change owner shop → next", "1 changed"))
	harness.Hides(t, "(secret)", said) // that line stands for a hidden diff, and a user has none
	hasRow("second")
	h.mayNot("shop", "first", "shop", "SELECT 1")

	before := h.Catalogs()
	h.scroll(shopScroll("shop", "third", "") + machine.FailingCheck)
	h.Golem(3, machine.ApplySite...)
	h.sameCatalog("after a failed leaf", before)

	h.scroll(shopScroll("next", "second", h.of(`encoding = "LATIN1"`, `collation = "utf8mb4_bin"`)))
	harness.SaysAll(t, h.Golem(1, "plan", machine.Site).Stderr, "Database cannot change in place", "golem never creates an existing database again")

	h.Golem(0, "rollback", "--auto-approve", "--to", "1", "--name", "web")
	hasRow("first")

	harness.SaysAll(t, h.Destroy().Stdout, "forget it stays, because it holds 1 table; purge = true drops it",
		h.of("close it stays, and cannot log in, because it owns the database shop", "2 removed"))
	h.mayNot("shop", "first", "shop", "SELECT 1")

	h.scroll(shopScroll("shop", "first", "purge = true"))
	harness.Says(t, h.Apply().Stdout, h.of("golem closed it, and opens it again", "2 created"))
	hasRow("first")
	harness.Says(t, h.Destroy().Stdout, "3 removed") // they are still golem's own
}

func testTheCatalogIsTheSameAfterDestroy(t *testing.T, h dbHost) {
	h.admin(h.of(`SET password_encryption = md5; CREATE ROLE ann LOGIN CREATEDB PASSWORD 'old'; RESET password_encryption;
CREATE ROLE bob PASSWORD 'old'; CREATE ROLE cid; CREATE DATABASE shop OWNER cid;
GRANT CONNECT, CREATE ON DATABASE shop TO ann; GRANT TEMPORARY ON DATABASE shop TO bob;
\c shop
CREATE EXTENSION citext; CREATE TABLE orders (id serial); GRANT SELECT, INSERT ON orders TO ann;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO bob`,
		`SET timestamp = 1600000000; CREATE USER ann@localhost IDENTIFIED VIA unix_socket OR mysql_native_password USING PASSWORD('old');
CREATE USER bob@localhost IDENTIFIED BY 'old' ACCOUNT LOCK; CREATE DATABASE shop; CREATE TABLE shop.orders (id int);
GRANT SELECT, INSERT, DROP ON shop.* TO ann@localhost; GRANT UPDATE ON shop.orders TO bob@localhost;
UPDATE global_priv SET Priv = JSON_SET(Priv, '$.password_last_changed', 1600000000) WHERE User IN ('ann', 'bob'); FLUSH PRIVILEGES`))
	found := h.Catalogs()
	scroll := func(password, level, owner string) string {
		return fmt.Sprintf(`
database_user "ann" {
  password = %q
  grants   = { shop = %q, fresh = "all" }
}
database_user "bob" {
  grants = { shop = "read" }
}
database_user "new" {
  password = %[1]q
  grants   = { shop = "all" }
}
database "shop" {
  owner = %[3]q
  purge = true
  %s
}
database "fresh" {
  owner = "new"
}
`, password, level, owner, h.of(`extensions = ["citext", "cube", "earthdistance"]`, ""))
	}
	h.scroll(scroll("new", "write", "ann") + machine.FailingCheck)
	h.Golem(3, machine.ApplySite...)
	h.sameCatalog("after a failed leaf", found)
	for _, version := range [][3]string{{"old", "all", "ann"}, {"new", "read", "bob"}} {
		h.scroll(scroll(version[0], version[1], version[2]))
		h.Apply()
		harness.Says(t, h.Plan(), "No changes.")
		h.may("ann", version[0], "shop", "INSERT INTO orders VALUES (1)") // by the grant from before
		h.may("bob", "old", "shop", "SELECT * FROM orders")
	}
	applied := h.Catalogs()
	h.Declare("file \"/srv/other\" { content = \"\" }\n" + machine.FailingCheck)
	h.Golem(3, machine.ApplySite...)
	h.sameCatalog("after a failed removal", applied)
	harness.SaysAll(t, h.Destroy().Stdout, "restores the original password; revokes all on fresh; revokes read on shop", "it can no longer log in", "golem created it, and it is empty")
	h.sameCatalog("after destroy", found)
}

func testGrantsCoverLaterTablesAndNoMore(t *testing.T, h dbHost) {
	text := "database \"my_shop\" {\n}\ndatabase \"myxshop\" {\n}\n"
	for _, level := range []string{"read", "write", "all"} { // the one that creates tables comes last
		text += fmt.Sprintf("database_user \"can_%s\" {\npassword = \"pw\"\ngrants = { my_shop = %[1]q }\n}\n", level)
	}
	h.scroll(text)
	h.Apply()
	table := h.of("later.orders", "orders")
	h.may("can_all", "pw", "my_shop", h.of("CREATE SCHEMA later; ", "")+"CREATE TABLE "+table+" (id serial, item text)")
	h.in("my_shop", "CREATE TABLE of_admin (id int)")
	h.in("myxshop", "CREATE TABLE private (id int)")
	h.may("can_write", "pw", "my_shop", "INSERT INTO "+table+" (item) VALUES ('tea'); DELETE FROM of_admin")
	harness.Says(t, h.may("can_read", "pw", "my_shop", "SELECT item FROM "+table), "tea")
	h.mayNot("can_read", "pw", "my_shop", "DELETE FROM "+table)
	h.mayNot("can_write", "pw", "my_shop", "TRUNCATE "+table)
	h.mayNot("can_all", "pw", "myxshop", "SELECT * FROM private") // "_" is no wildcard
	harness.Says(t, h.Plan(), "No changes.")

	h.in("my_shop", h.of("REVOKE ALL ON of_admin FROM golem_read_my_shop", "REVOKE SELECT ON `my\\_shop`.* FROM can_read@localhost"))
	harness.Says(t, h.Apply().Stdout, "1 repaired")
	h.may("can_read", "pw", "my_shop", "SELECT * FROM of_admin")

	h.scroll(strings.Replace(text, `my_shop = "write"`, `my_shop = "read"`, 1))
	harness.Says(t, h.Apply().Stdout, "write → read on my_shop")
	h.mayNot("can_write", "pw", "my_shop", "DELETE FROM of_admin")

	h.in("myxshop", h.of("GRANT SELECT ON private TO can_read", "GRANT SELECT ON private TO can_read@localhost"))
	harness.SaysAll(t, h.Destroy().Stdout, "it stays, and cannot log in, because it has grants that golem did not give", h.of("because it owns objects in my_shop", "2 removed"))
	h.mayNot("can_read", "pw", "myxshop", "SELECT 1")

	h.scroll("database_user \"typo\" {\ngrants = { shpo = \"read\" }\n}\n")
	harness.Says(t, h.Golem(1, "plan", machine.Site).Stderr, `has no database "shpo"`)
}

func testNamesAndPasswordsStayText(t *testing.T, h dbHost) {
	const name, password = "-é'\"`; %_\\g :a b=c\\", "ª\u00ad'\"`;%_\\ é$1"
	found := h.Catalogs()
	h.admin(h.of("ALTER SYSTEM SET log_statement = 'all'; SELECT pg_reload_conf()", "SET GLOBAL general_log_file = 'all.log', GLOBAL general_log = 1"))
	defer h.admin(h.of("ALTER SYSTEM RESET log_statement; SELECT pg_reload_conf()", "SET GLOBAL general_log = 0"))
	h.scroll(fmt.Sprintf(`
database_user "u" {
  name     = %[1]q
  password = %[2]q
  grants   = { %[1]q = "all" }
}
database "d" {
  name  = %[1]q
  owner = %[1]q
  purge = true
}
`, name, password))
	said := h.Apply("--verbose").Stdout
	h.may(name, password, name, oneOrder)
	harness.Says(t, h.Plan(), "No changes.")
	log := h.Sh(h.of("cat /var/log/postgresql/*.log", "cat "+machine.MariaDBData()+"/all.log"))
	harness.Says(t, log, "CREATE DATABASE")
	for _, secret := range []string{"é$1", "SCRAM-SHA-256$", "USING '*"} {
		if strings.Contains(log+said, secret) {
			t.Errorf("%q is in the server's log or in golem's output", secret)
		}
	}
	h.Declare("file \"/srv/other\" { content = \"\" }\n" + machine.FailingCheck)
	h.Golem(3, machine.ApplySite...)
	harness.Says(t, h.may(name, password, name, "SELECT * FROM orders"), "tea")
	h.Destroy()
	harness.Says(t, h.rollBack("--to", "1"), "with its data")
	harness.Says(t, h.may(name, password, name, "SELECT * FROM orders"), "tea")
	h.Destroy()
	h.sameCatalog("after destroy", found)
}

func testPurgeSavesADumpAndAFailedLeafLoadsIt(t *testing.T, h dbHost) {
	h.scroll(shopScroll("shop", "pw", "purge = true"))
	h.Apply()
	h.may("shop", "pw", "shop", "CREATE TABLE orders (item text); INSERT INTO orders VALUES ('thé')")
	applied := h.Catalogs()
	h.Declare("file \"/srv/other\" { content = \"\" }\n" + machine.FailingCheck)
	h.Golem(3, machine.ApplySite...)
	h.sameCatalog("after a failed removal", applied)
	harness.Says(t, h.may("shop", "pw", "shop", "SELECT item FROM orders"), "thé")

	client := h.Start("sh", "-c", h.of("PGPASSWORD=pw exec psql -h 127.0.0.1 -U shop shop -c 'SELECT pg_sleep(600)'", "exec mariadb -ushop -ppw shop -e 'SELECT SLEEP(600)'"))
	connection := h.of("SELECT pid FROM pg_stat_activity WHERE datname = 'shop'", "SELECT ID FROM information_schema.PROCESSLIST WHERE DB = 'shop'")
	h.Until("the client is connected", func() bool { return h.admin(connection) != "" })
	harness.SaysAll(t, h.Golem(1, machine.DestroySite...).Stderr, "the database shop has 1 open connection, of shop", "stop the programs that use it")
	h.admin(fmt.Sprintf(h.of("SELECT pg_terminate_backend(%s)", "KILL %s"), h.admin(connection)))
	_ = client.Wait() // it fails, having lost its connection
	h.Until("the client is gone", func() bool { return h.admin(connection) == "" })

	harness.SaysAll(t, h.Destroy().Stdout, "purged, with 1 table; golem saves a dump first", "Saved to golem backups first /var/backups/shop."+h.engine+".sql",
		"Cannot be undone", "3 removed")
	h.scroll("database_user \"shop\" {\npassword = \"pw\"\ngrants = { shop = \"all\" }\n}\ndatabase \"shop\" {\n}\n")
	h.Apply()
	h.admin("DROP DATABASE shop")
	h.admin(h.Golem(0, "backups", "show", "2").Stdout)
	harness.Says(t, h.in("shop", "SELECT item FROM orders"), "thé")
}

func testDataOfAFailedLeafStays(t *testing.T, h dbHost) {
	migrate := h.of(`["env", "PGPASSWORD=pw", "psql", "-h", "127.0.0.1", "-U", "shop", "shop", "-c"`, `["mariadb", "-ushop", "-ppw", "shop", "-e"`)
	h.scroll(shopScroll("shop", "pw", "") + "command \"migrate\" {\n run = " + migrate + ", \"CREATE TABLE orders (item text)\"]\n}\n" + machine.FailingCheck)
	harness.SaysAll(t, h.Golem(3, machine.ApplySite...).Stdout, "the database stays, because it holds 1 table by now", h.of("the user stays, and cannot log in", "failed"))
	h.mayNot("shop", "pw", "shop", "SELECT 1")
	h.scroll(shopScroll("shop", "pw", "purge = true"))
	h.Apply()
	h.may("shop", "pw", "shop", "SELECT * FROM orders")
	harness.Says(t, h.Destroy().Stdout, "3 removed")
}

func testFiftyUsersCostOneQuery(t *testing.T, h dbHost) {
	// The users exist already, so that the test does not wait for a hundred statements.
	var text strings.Builder
	setUp := "CREATE DATABASE a; CREATE DATABASE b;"
	for i := range 50 {
		setUp += fmt.Sprintf(h.of("CREATE USER u%d PASSWORD 'pw';", "CREATE USER u%d@localhost IDENTIFIED BY 'pw';"), i)
		grants := map[int]string{0: `{ a = "read", b = "all" }`, 1: `{ a = "write" }`}[i]
		if grants == "" {
			grants = "{}"
		}
		fmt.Fprintf(&text, "database_user \"u%d\" {\npassword = \"pw\"\ngrants = %s\n}\n", i, grants)
	}
	h.admin(setUp)
	h.scroll(text.String() + "database \"a\" {\n}\n")
	program := h.of("psql", "mariadb")
	h.Write("/usr/local/bin/"+program, "#!/bin/sh\necho >>/tmp/calls\nexec /usr/bin/"+program+" \"$@\"\n")
	h.Sh("chmod 755 /usr/local/bin/" + program + "; install -m 666 /dev/null /tmp/calls")
	defer h.Sh("rm /usr/local/bin/" + program)
	harness.Says(t, h.Apply().Stdout, "2 changed")
	if calls := strings.Count(h.Read("/tmp/calls"), "\n"); calls > 30 {
		t.Errorf("two changes beside 49 records cost %d calls of %s", calls, program)
	}
	h.Write("/tmp/calls", "")
	harness.Says(t, h.Apply().Stdout, "No changes.")
	if calls, want := strings.Count(h.Read("/tmp/calls"), "\n"), len(h.of("sab", "s")); calls != want { // the server, and each database
		t.Errorf("nothing to do costs %d calls of %s, want %d", calls, program, want)
	}
}

// stopsOnlyItsLeaf applies a database and its users beside another leaf, and wants one message.
func (h dbHost) stopsOnlyItsLeaf(message ...string) {
	h.T.Helper()
	h.Sh("rm -rf /var/lib/golem /srv/other")
	h.scroll("scroll \"db\" {\n" + shopScroll("shop", "pw", "") + "}\nscroll \"other\" {\nfile \"/srv/other\" { content = \"\" }\n}\n")
	planned := h.Golem(1, "plan", machine.Site)
	harness.SaysAll(h.T, planned.Stdout+planned.Stderr, append(message, "+ file:/srv/other", "Not planned")...)
	if n := strings.Count(planned.Stderr, "Error:"); n != 1 {
		h.T.Errorf("%d messages:\n%s", n, planned.Stderr)
	}
	h.Golem(3, machine.ApplySite...)
	h.Must("rm", "/srv/other")
}

func testAServerInTroubleStopsOnlyItsLeaf(t *testing.T, h dbHost) {
	found := h.Catalogs()
	h.Sh("systemctl stop " + h.of("", "'mariadb*.socket' ") + machine.ServerUnit(h.engine))
	h.stopsOnlyItsLeaf("is not running", `declare service "`+h.engine+`"`)

	// The run that starts the server also uses it, and its undo has the server for as long as it needs it.
	h.scroll(fmt.Sprintf("service %q { state = \"running\" }\n", machine.ServerUnit(h.engine)) + shopScroll("shop", "pw", "") + machine.FailingCheck)
	harness.SaysAll(t, h.Golem(3, machine.ApplySite...).Stdout, "with a password; all on shop; state known during the run, after service:", "its changes were undone")
	if state := h.Active(machine.ServerUnit(h.engine)); state != "inactive" {
		t.Errorf("the server is %s", state)
	}

	if h.engine == "postgresql" {
		h.Sh("touch /var/lib/postgresql/$(ls /var/lib/postgresql)/main/standby.signal")
	}
	h.StartServer(h.engine)
	h.sameCatalog("after the failed leaf", found)
	h.admin(h.of("", "SET GLOBAL read_only = 1"))
	h.stopsOnlyItsLeaf("is a replica or read-only", "on the primary server")
	h.admin(h.of("SELECT pg_promote()", "SET GLOBAL read_only = 0"))

	const hba = "/etc/postgresql/*/main/pg_hba.conf"
	h.Sh(h.of("sed -i '1i local all all scram-sha-256' "+hba+"; systemctl reload "+machine.ServerUnit(h.engine), `mariadb -e "ALTER USER root@localhost IDENTIFIED BY 'root pw'"`))
	h.stopsOnlyItsLeaf("without a password", h.of("pg_hba.conf", "/root/.my.cnf"))
	h.Sh(h.of("sed -i 1d "+hba+"; systemctl reload "+machine.ServerUnit(h.engine), `printf '[client]\npassword="root pw"\n[mysql]\ntable\nforce\n' >/root/.my.cnf`))
	harness.Says(t, h.Plan(), "3 to create")
	h.Sh(h.of("", `mariadb -e "ALTER USER root@localhost IDENTIFIED VIA unix_socket"; rm /root/.my.cnf`))
}

func testAdoptDeclaresADatabaseAndItsUser(t *testing.T, h dbHost) {
	h.admin(h.of("CREATE USER ann PASSWORD 'pw'; CREATE DATABASE shop OWNER ann;\n\\c shop\nCREATE EXTENSION citext",
		"CREATE DATABASE shop; CREATE USER ann@'%' IDENTIFIED BY 'pw'; GRANT ALL ON shop.* TO ann@'%'"))
	found := h.Catalogs()
	text := h.Golem(0, "adopt", "--name", "web", "database_user", h.of("ann", "ann@%")).Stdout + h.Golem(0, "adopt", "--name", "web", "database", "shop").Stdout
	harness.SaysAll(t, text, h.engine, h.of(`owner = "ann"`, `shop = "all"`), h.of(`"citext"`, `host = "%"`))
	h.Declare(text)
	harness.Says(t, h.Apply().Stdout, "No changes.")
	harness.Says(t, h.Destroy().Stdout, "2 left alone")
	h.sameCatalog("after destroy", found)
	harness.Says(t, h.Golem(1, "adopt", "--print-only", "database", "nothing").Stderr, "adopt database nothing")
}
