package databases

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// Each of these rules is about something that only one engine has.
var (
	postgresRules = []dbRule{
		{"AStoredHashIsComparedWithThePassword", testAStoredHashIsComparedWithThePassword},
		{"AnExtensionInUseStays", testAnExtensionInUseStays},
		{"AnOwnerGoesInTheRunThatReplacesIt", testAnOwnerGoesInTheRunThatReplacesIt},
	}
	mariaRules = []dbRule{
		{"APasswordLeavesTheSocketLogin", testAPasswordLeavesTheSocketLogin},
		{"AGrantHidesNoWiderOne", testAGrantHidesNoWiderOne},
		{"TheDefinerOfAViewStays", testTheDefinerOfAViewStays},
		{"APlanDoesNotStartTheServerThroughItsSocket", testAPlanDoesNotStartTheServerThroughItsSocket},
	}
)

func testAStoredHashIsComparedWithThePassword(t *testing.T, h dbHost) {
	h.admin("ALTER SYSTEM SET password_encryption = 'scram-sha-256'") // the default since PostgreSQL 14
	h.admin("SELECT pg_reload_conf()")
	h.Until("the server has read that", func() bool { return h.admin("SHOW password_encryption") == "scram-sha-256" })
	defer h.admin("SELECT pg_reload_conf()")
	defer h.admin("ALTER SYSTEM RESET password_encryption")
	h.admin("CREATE USER salted PASSWORD 'pw'; SET password_encryption = md5; CREATE USER old PASSWORD 'pw'")
	hash := h.admin("SELECT rolpassword FROM pg_authid WHERE rolname = 'salted'")
	h.scroll(fmt.Sprintf(`
database_user "salted" { password = "pw" }
database_user "old" { password = "pw" }
database_user "hashed" { password = %q }`, hash))
	harness.SaysAll(t, h.Apply().Stdout, "database_user:salted record already correct", "database_user:old change sets the password")
	for _, user := range []string{"old", "hashed"} { // the server asks for SCRAM
		h.may(user, "pw", "postgres", "SELECT 1")
	}
	harness.Says(t, h.Plan(), "No changes.")

	// golem prepares a password as the server does.
	var setUp, scroll string
	for i, password := range []string{"é ü", "ª\u00a0ﬁ²", "ª🙂", "ª\t", "пароль№1", "密码！", "שלום1", "\u00ad"} {
		setUp += fmt.Sprintf("CREATE USER u%d PASSWORD '%s';", i, password)
		scroll += fmt.Sprintf("database_user \"u%d\" { password = %q }\n", i, password)
	}
	h.admin(setUp)
	h.Write("/root/other.hcl", "name = \"other\"\n"+scroll)
	harness.Says(t, h.Golem(0, "plan", "/root/other.hcl").Stdout, "nothing changes on the host. 8 glyphs are already correct")
	h.Write("/root/other.hcl", "name = \"other\"\ndatabase_user \"u0\" { password = \"ªש\" }\n")
	harness.Says(t, h.Golem(1, "plan", "/root/other.hcl").Stderr, "Password has unusual characters")

	h.admin("ALTER ROLE hashed PASSWORD 'by hand'")
	harness.Says(t, h.Plan(), "! database_user:hashed repair sets the password")
}

func testAnExtensionInUseStays(t *testing.T, h dbHost) {
	scroll := func(extensions string) {
		h.scroll("database \"shop\" {\n encoding = \"latin-1\"\n collation = \"C\"\n extensions = " + extensions + "\n}\n")
	}
	scroll(`["nothing"]`)
	harness.Says(t, h.Golem(1, "plan", machine.Site).Stderr, "PostgreSQL does not have the extension nothing")
	scroll(`["citext", "pg_trgm", "pg_stat_statements"]`)
	h.Apply()
	h.in("shop", "CREATE TABLE people (mail citext[]); ALTER DATABASE shop SET default_transaction_read_only = on")
	scroll("[]")
	harness.Says(t, h.Apply().Stdout, "drops the extensions pg_trgm and pg_stat_statements; keeps the extension citext, in use")
	if has := h.in("shop", "SELECT string_agg(extname, ' ' ORDER BY 1) || ' ' || getdatabaseencoding() FROM pg_extension WHERE extname <> 'plpgsql'"); has != "citext LATIN1" {
		t.Errorf("the database has %q", has)
	}
	harness.Says(t, h.Plan(), "No changes.")
}

func testAnOwnerGoesInTheRunThatReplacesIt(t *testing.T, h dbHost) {
	const user, database = "database_user %q {}\n", "database \"shop\" { owner = %q }\ndatabase_user \"reader\" { grants = { shop = \"read\" } }\n"
	h.scroll(fmt.Sprintf(database+user, "ann", "ann"))
	harness.Says(t, h.Golem(1, "plan", machine.Site).Stderr, "database_user:ann is declared after this database")
	h.scroll(fmt.Sprintf(database, "ann"))
	harness.Says(t, h.Golem(1, "plan", machine.Site).Stderr, `PostgreSQL has no user "ann"`)
	for _, owner := range []string{"ann", "bob"} {
		h.scroll(fmt.Sprintf(user+database, owner, owner))
		h.Apply()
	}
	if left := h.admin("SELECT rolname FROM pg_roles WHERE rolname = 'ann'"); left != "" {
		t.Error("the old owner is still there")
	}
	harness.Says(t, h.in("shop", "SET ROLE bob; CREATE TABLE later (id int); SELECT has_table_privilege('reader', 'later', 'SELECT')::text"), "true")
	harness.Says(t, h.Plan(), "No changes.")
}

func testTwoClustersNeedAPort(t *testing.T, h dbHost) {
	h.Sh("pg_createcluster --port 5433 --start $(ls /usr/lib/postgresql) two -- --no-sync >/dev/null")
	h.stopsOnlyItsLeaf("This host has 2 PostgreSQL clusters", "Write the port")

	h.scroll("database \"shop\" {\n port = 5433\n purge = true\n}\n")
	harness.Says(t, h.Apply().Stdout, "+ database:shop:postgresql:5433")
	if first := h.admin("SELECT datname FROM pg_database WHERE datname = 'shop'"); first != "" {
		t.Error("the database is in the other cluster")
	}
	oid := func() string {
		return h.Sh(`cd /; runuser -u postgres -- psql -XAt -p 5433 -c "SELECT oid FROM pg_database WHERE datname = 'shop'"`)
	}
	was := oid()
	h.scroll("database \"shop\" {\n purge = true\n}\n") // the journal knows its server
	if said := h.Apply().Stdout; oid() != was || strings.Contains(said, "remove") {
		t.Errorf("leaving the port out does something:\n%s", said)
	}
	harness.Says(t, h.Plan(), "No changes.")
	harness.Says(t, h.Destroy().Stdout, "1 removed")
	h.Sh("pg_dropcluster --stop $(ls /usr/lib/postgresql) two")
}

func testAPasswordLeavesTheSocketLogin(t *testing.T, h dbHost) {
	found := h.Catalogs()
	h.scroll("database_user \"root\" {\n password = \"pw\"\n}\ndatabase_user \"daemon\" {\n}\n")
	h.Apply()
	harness.Says(t, h.Plan(), "No changes.")
	h.Must("setpriv", "--reuid=65534", "mariadb", "-uroot", "-ppw", "-e", "SELECT 1")
	h.Must("setpriv", "--reuid=daemon", "mariadb", "-udaemon", "-e", "SELECT 1")
	h.mayNot("daemon", "", "", "SELECT 1") // no password does not mean that anybody may log in
	h.Destroy()
	h.sameCatalog("after destroy", found)
}

func testAGrantHidesNoWiderOne(t *testing.T, h dbHost) {
	h.admin("CREATE DATABASE my_shop; CREATE USER ann@localhost IDENTIFIED BY 'pw'; GRANT CREATE ON `my%`.* TO ann@localhost")
	found := h.Catalogs()
	h.scroll("database_user \"ann\" {\n grants = { my_shop = \"read\" }\n}\n")
	h.Apply()
	h.may("ann", "pw", "my_shop", "CREATE TABLE t (id int); SELECT * FROM t")
	h.in("my_shop", "DROP TABLE t")
	harness.Says(t, h.Plan(), "No changes.")
	h.Destroy()
	h.sameCatalog("after destroy", found)
}

func testTheDefinerOfAViewStays(t *testing.T, h dbHost) {
	h.scroll(shopScroll("", "pw", `encoding = "utf8"`))
	h.Apply()
	h.may("shop", "pw", "shop", "CREATE VIEW one AS SELECT 1")
	harness.Says(t, h.Destroy().Stdout, "it stays, and cannot log in, because it owns objects in shop")
	h.mayNot("shop", "pw", "", "SELECT 1")
	h.scroll(shopScroll("", "pw", `purge = true`))
	harness.Says(t, h.Apply().Stdout, "golem closed it, and opens it again")
	harness.Says(t, h.may("shop", "pw", "shop", "SELECT * FROM one"), "1")
	harness.Says(t, h.Destroy().Stdout, "3 removed")
}

func testAPlanDoesNotStartTheServerThroughItsSocket(t *testing.T, h dbHost) {
	if machine.Suite == "bullseye" {
		t.Skip("the MariaDB of Debian 11 has no socket unit")
	}
	h.Sh("systemctl stop mariadb.service; systemctl start mariadb.socket")
	defer h.StartServer(h.engine)
	h.scroll("service \"mariadb\" { state = \"running\" }\n" + shopScroll("shop", "pw", ""))
	harness.Says(t, h.Plan(), "state known during the run, after service:mariadb.service")
	if state := h.Active("mariadb.service"); state != "inactive" {
		t.Errorf("after a plan, the server is %s", state)
	}
	harness.SaysAll(t, h.Apply().Stdout, "3 created", "1 started")
	h.Settled()
	h.Destroy()
}
