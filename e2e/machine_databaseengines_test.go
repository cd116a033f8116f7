package e2e

import (
	"fmt"
	"strings"
	"testing"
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
	h.until("the server has read that", func() bool { return h.admin("SHOW password_encryption") == "scram-sha-256" })
	defer h.admin("SELECT pg_reload_conf()")
	defer h.admin("ALTER SYSTEM RESET password_encryption")
	h.admin("CREATE USER salted PASSWORD 'pw'; SET password_encryption = md5; CREATE USER old PASSWORD 'pw'")
	hash := h.admin("SELECT rolpassword FROM pg_authid WHERE rolname = 'salted'")
	h.scroll(fmt.Sprintf(`
database_user "salted" { password = "pw" }
database_user "old" { password = "pw" }
database_user "hashed" { password = %q }`, hash))
	saysAll(t, h.apply().stdout, "database_user:salted record already correct", "database_user:old change sets the password")
	for _, user := range []string{"old", "hashed"} { // the server asks for SCRAM
		h.may(user, "pw", "postgres", "SELECT 1")
	}
	says(t, h.plan(), "No changes.")

	// golem prepares a password as the server does.
	var setUp, scroll string
	for i, password := range []string{"é ü", "ª\u00a0ﬁ²", "ª🙂", "ª\t", "пароль№1", "密码！", "שלום1", "\u00ad"} {
		setUp += fmt.Sprintf("CREATE USER u%d PASSWORD '%s';", i, password)
		scroll += fmt.Sprintf("database_user \"u%d\" { password = %q }\n", i, password)
	}
	h.admin(setUp)
	h.write("/root/other.hcl", "name = \"other\"\n"+scroll)
	says(t, h.golem(0, "plan", "/root/other.hcl").stdout, "nothing changes on the host. 8 glyphs are only recorded")
	h.write("/root/other.hcl", "name = \"other\"\ndatabase_user \"u0\" { password = \"ªש\" }\n")
	says(t, h.golem(1, "plan", "/root/other.hcl").stderr, "Password has unusual characters")

	h.admin("ALTER ROLE hashed PASSWORD 'by hand'")
	says(t, h.plan(), "! database_user:hashed repair sets the password")
}

func testAnExtensionInUseStays(t *testing.T, h dbHost) {
	scroll := func(extensions string) {
		h.scroll("database \"shop\" {\n encoding = \"latin-1\"\n collation = \"C\"\n extensions = " + extensions + "\n}\n")
	}
	scroll(`["nothing"]`)
	says(t, h.golem(1, "plan", site).stderr, "PostgreSQL does not have the extension nothing")
	scroll(`["citext", "pg_trgm", "pg_stat_statements"]`)
	h.apply()
	h.in("shop", "CREATE TABLE people (mail citext[]); ALTER DATABASE shop SET default_transaction_read_only = on")
	scroll("[]")
	says(t, h.apply().stdout, "drops the extensions pg_trgm and pg_stat_statements; keeps the extension citext, in use")
	if has := h.in("shop", "SELECT string_agg(extname, ' ' ORDER BY 1) || ' ' || getdatabaseencoding() FROM pg_extension WHERE extname <> 'plpgsql'"); has != "citext LATIN1" {
		t.Errorf("the database has %q", has)
	}
	says(t, h.plan(), "No changes.")
}

func testAnOwnerGoesInTheRunThatReplacesIt(t *testing.T, h dbHost) {
	const user, database = "database_user %q {}\n", "database \"shop\" { owner = %q }\ndatabase_user \"reader\" { grants = { shop = \"read\" } }\n"
	h.scroll(fmt.Sprintf(database+user, "ann", "ann"))
	says(t, h.golem(1, "plan", site).stderr, "database_user:ann is declared after this database")
	h.scroll(fmt.Sprintf(database, "ann"))
	says(t, h.golem(1, "plan", site).stderr, `PostgreSQL has no user "ann"`)
	for _, owner := range []string{"ann", "bob"} {
		h.scroll(fmt.Sprintf(user+database, owner, owner))
		h.apply()
	}
	if left := h.admin("SELECT rolname FROM pg_roles WHERE rolname = 'ann'"); left != "" {
		t.Error("the old owner is still there")
	}
	says(t, h.in("shop", "SET ROLE bob; CREATE TABLE later (id int); SELECT has_table_privilege('reader', 'later', 'SELECT')::text"), "true")
	says(t, h.plan(), "No changes.")
}

func testTwoClustersNeedAPort(t *testing.T, h dbHost) {
	h.sh("pg_createcluster --port 5433 --start $(ls /usr/lib/postgresql) two -- --no-sync >/dev/null")
	h.stopsOnlyItsLeaf("This host has 2 PostgreSQL clusters", "Write the port")

	h.scroll("database \"shop\" {\n port = 5433\n purge = true\n}\n")
	says(t, h.apply().stdout, "+ database:shop:postgresql:5433")
	if first := h.admin("SELECT datname FROM pg_database WHERE datname = 'shop'"); first != "" {
		t.Error("the database is in the other cluster")
	}
	oid := func() string {
		return h.sh(`cd /; runuser -u postgres -- psql -XAt -p 5433 -c "SELECT oid FROM pg_database WHERE datname = 'shop'"`)
	}
	was := oid()
	h.scroll("database \"shop\" {\n purge = true\n}\n") // the journal knows its server
	if said := h.apply().stdout; oid() != was || strings.Contains(said, "remove") {
		t.Errorf("leaving the port out does something:\n%s", said)
	}
	says(t, h.plan(), "No changes.")
	says(t, h.destroy().stdout, "1 removed")
	h.sh("pg_dropcluster --stop $(ls /usr/lib/postgresql) two")
}

func testAPasswordLeavesTheSocketLogin(t *testing.T, h dbHost) {
	found := h.catalogs()
	h.scroll("database_user \"root\" {\n password = \"pw\"\n}\ndatabase_user \"daemon\" {\n}\n")
	h.apply()
	says(t, h.plan(), "No changes.")
	h.must("setpriv", "--reuid=65534", "mariadb", "-uroot", "-ppw", "-e", "SELECT 1")
	h.must("setpriv", "--reuid=daemon", "mariadb", "-udaemon", "-e", "SELECT 1")
	h.mayNot("daemon", "", "", "SELECT 1") // no password does not mean that anybody may log in
	h.destroy()
	h.sameCatalog("after destroy", found)
}

func testAGrantHidesNoWiderOne(t *testing.T, h dbHost) {
	h.admin("CREATE DATABASE my_shop; CREATE USER ann@localhost IDENTIFIED BY 'pw'; GRANT CREATE ON `my%`.* TO ann@localhost")
	found := h.catalogs()
	h.scroll("database_user \"ann\" {\n grants = { my_shop = \"read\" }\n}\n")
	h.apply()
	h.may("ann", "pw", "my_shop", "CREATE TABLE t (id int); SELECT * FROM t")
	h.in("my_shop", "DROP TABLE t")
	says(t, h.plan(), "No changes.")
	h.destroy()
	h.sameCatalog("after destroy", found)
}

func testTheDefinerOfAViewStays(t *testing.T, h dbHost) {
	h.scroll(shopScroll("", "pw", `encoding = "utf8"`))
	h.apply()
	h.may("shop", "pw", "shop", "CREATE VIEW one AS SELECT 1")
	says(t, h.destroy().stdout, "it stays, and cannot log in, because it owns objects in shop")
	h.mayNot("shop", "pw", "", "SELECT 1")
	h.scroll(shopScroll("", "pw", `purge = true`))
	says(t, h.apply().stdout, "golem closed it, and opens it again")
	says(t, h.may("shop", "pw", "shop", "SELECT * FROM one"), "1")
	says(t, h.destroy().stdout, "3 removed")
}

func testAPlanDoesNotStartTheServerThroughItsSocket(t *testing.T, h dbHost) {
	h.sh("systemctl stop mariadb.service; systemctl start mariadb.socket")
	defer h.startServer(h.engine)
	h.scroll("service \"mariadb\" { state = \"running\" }\n" + shopScroll("shop", "pw", ""))
	says(t, h.plan(), "state known during the run, after service:mariadb.service")
	if state := h.active("mariadb.service"); state != "inactive" {
		t.Errorf("after a plan, the server is %s", state)
	}
	saysAll(t, h.apply().stdout, "3 created", "1 started")
	h.settled()
	h.destroy()
}
