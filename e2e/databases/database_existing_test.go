package databases

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// These rules are about servers that somebody has set up in their own way.
var (
	pastRules = []dbRule{
		{"MistakesAreFoundAtPlan", testDatabaseMistakesAreFoundAtPlan},
		{"AnExpiredPasswordIsNamed", testAnExpiredPasswordIsNamed},
	}
	postgresPastRules = []dbRule{
		{"AClosedDatabaseStopsItsLeafAtPlan", testAClosedDatabaseStopsItsLeafAtPlan},
		{"APoolerIsNoCluster", testAPoolerIsNoCluster},
		{"AServerIsFoundWhereverItListens", testAServerIsFoundWhereverItListens},
		{"OnlyAnUndoTakesADatabasesLocale", testOnlyAnUndoTakesADatabasesLocale},
	}
	mariaPastRules = []dbRule{
		{"AnotherUserInTheOptionFileDoesNoHarm", testAnotherUserInTheOptionFileDoesNoHarm},
		{"OptionsOfTheInteractiveClientDoNotStopGolem", testOptionsOfTheInteractiveClientDoNotStopGolem},
		{"AdoptReadsAGrantWithAnUnderscore", testAdoptReadsAGrantWithAnUnderscore},
		{"TheServersOwnRulesAreKnownAtPlan", testTheServersOwnRulesAreKnownAtPlan},
	}
)

// refuses wants the plan of a scroll to fail with a message.
func (h dbHost) refuses(scroll string, message ...string) {
	h.T.Helper()
	h.scroll(scroll)
	harness.SaysAll(h.T, h.Golem(1, "plan", machine.Site).Stderr, message...)
}

func testDatabaseMistakesAreFoundAtPlan(t *testing.T, h dbHost) {
	after := func(arguments string) string {
		return "database_user \"first\" {\n}\ndatabase \"shop\" {\nowner = \"first\"\n" + arguments + "\n}\n"
	}
	h.refuses(after("")+"database_user \"typo\" {\ngrants = { shpo = \"read\" }\n}\n", `has no database "shpo"`)
	h.refuses(after(h.of(`collation = "xx_XX.UTF-8"`, `collation = "utf8mb4_nothing"`)), "Unknown collation", h.of(`declare locale "xx_XX.UTF-8"`, "SHOW COLLATION"))
	h.refuses(after(h.of(`encoding = "LATIN1"`, "encoding = \"latin1\"\ncollation = \"utf8mb4_bin\"")), h.of(`Write collation = "C"`, `"utf8mb4_bin" for latin1`))
	if h.engine == "postgresql" {
		h.refuses(after(`extensions = ["earthdistance", "cube"]`), `"earthdistance" requires the extension cube`)
		h.refuses(after("")+"database \"two\" {\nowner = \"frist\"\n}\n", `has no user "frist"`)
	}
	for _, right := range strings.Split(h.of(`collation = "C.UTF-8"`, "collation = \"utf8_bin\"|encoding = \"utf8mb4\"\ncollation = \"utf8mb4_bin\""), "|") {
		h.scroll(after(right))
		harness.Says(t, h.Plan(), "2 to create")
	}
}

func testAnExpiredPasswordIsNamed(t *testing.T, h dbHost) {
	h.admin(h.of("CREATE USER ann PASSWORD 'pw' VALID UNTIL '2020-01-01'", "CREATE USER ann@localhost IDENTIFIED BY 'pw' PASSWORD EXPIRE"))
	h.scroll("database_user \"ann\" {\npassword = \"pw\"\n}\n")
	harness.SaysAll(t, h.Plan(), "The password has expired", h.of("VALID UNTIL 'infinity'", "change the password"))
	h.Apply()
	harness.SaysAll(t, h.Plan(), "The password has expired", "No changes.")
}

func testAClosedDatabaseStopsItsLeafAtPlan(t *testing.T, h dbHost) {
	h.admin("CREATE DATABASE archive ALLOW_CONNECTIONS false")
	h.refuses("database_user \"ann\" {\ngrants = { archive = \"read\" }\n}\n", "database archive: it does not accept connections", "ALLOW_CONNECTIONS true")
	h.Golem(1, machine.ApplySite...)
	if left := h.admin("SELECT rolname FROM pg_roles WHERE oid >= 16384"); left != "" {
		t.Errorf("the server has %s", left)
	}
}

func testAPoolerIsNoCluster(t *testing.T, h dbHost) {
	const socket = "/run/postgresql/.s.PGSQL.6432"
	h.Must("perl", "-MIO::Socket::UNIX", "-e", "IO::Socket::UNIX->new(Local => shift) or die", socket)
	defer h.Must("rm", socket)
	h.scroll("database \"shop\" {\n}\n")
	harness.Says(t, h.Plan(), "1 to create")
}

func testAServerIsFoundWhereverItListens(t *testing.T, h dbHost) {
	unit := machine.ServerUnit(h.engine)
	h.Sh("systemctl start postgresql; systemctl stop " + unit)
	h.refuses("database \"shop\" {\n}\n", `declare service "postgresql" {`) // that glyph also starts a stopped cluster

	const conf = "$(echo /etc/postgresql/*/main/conf.d)/other.conf"
	h.Sh("install -d -o postgres /srv/sockets; echo \"unix_socket_directories = '/srv/sockets'\" >" + conf + "; systemctl start " + unit)
	defer h.Sh("rm " + conf + "; systemctl stop postgresql " + unit + "; systemctl start " + unit)
	h.SQL(h.engine, "template1", "ALTER DATABASE postgres RENAME TO elsewhere")
	defer h.SQL(h.engine, "template1", "ALTER DATABASE elsewhere RENAME TO postgres")
	h.scroll(shopScroll("shop", "pw", ""))
	h.Apply()
	h.may("shop", "pw", "shop", "SELECT 1")
	harness.Says(t, h.Destroy().Stdout, "3 removed")
}

func testOnlyAnUndoTakesADatabasesLocale(t *testing.T, h dbHost) {
	h.Sh("apt-get install -y -qq locales; cp /usr/share/i18n/locales/C /usr/share/i18n/locales/en_NZ")
	const shop = "scroll \"db\" {\ndatabase \"shop\" {\ncollation = \"en_NZ.UTF-8\"\n}\n}\n"
	withLocale := func(block string) string { return "scroll \"base\" {\n" + block + "\n}\n" + shop }
	h.Declare(withLocale(`locale "en_NZ.UTF-8" {}`))
	h.Apply()
	h.in("shop", "CREATE TABLE orders (item text); INSERT INTO orders VALUES ('tea')")
	h.Declare(shop)
	said := h.ApplyFails(3)
	harness.Says(t, said, "PostgreSQL cannot open")
	harness.Says(t, h.in("shop", "SELECT item FROM orders"), "tea")
	h.Declare(withLocale(harness.Cures(t, h.Golem(1, "plan", machine.Site).Stderr)[0]))
	harness.Says(t, h.Plan(), "No changes.")
	harness.Says(t, h.Destroy().Stdout, "PostgreSQL cannot open it without locale:en_NZ.UTF-8")
	h.Apply()
	harness.Says(t, h.in("shop", "SELECT item FROM orders"), "tea")
	h.Destroy()
}

func testAnotherUserInTheOptionFileDoesNoHarm(t *testing.T, h dbHost) {
	h.admin("CREATE USER backup@localhost IDENTIFIED BY 'b'; GRANT SELECT, LOCK TABLES ON *.* TO backup@localhost")
	defer h.Must("rm", "/root/.my.cnf")
	for _, password := range []string{"b", "outdated"} {
		h.Write("/root/.my.cnf", "[client]\nuser=backup\ndatabase=mysql\npassword="+password+"\n")
		h.scroll(shopScroll("", "pw", "purge = true"))
		h.Apply()
		h.Must("mariadb", "-uroot", "shop", "-e", "CREATE TABLE orders (item text)")
		harness.Says(t, h.Destroy().Stdout, "3 removed")
	}
	harness.Says(t, h.Golem(0, "backups", "show", "1").Stdout, "CREATE TABLE `orders`")
}

func testOptionsOfTheInteractiveClientDoNotStopGolem(t *testing.T, h dbHost) {
	h.admin("ALTER USER root@localhost IDENTIFIED BY 'root #pw'")
	defer h.Sh(`rm /root/.my.cnf; mariadb '-proot #pw' -e "ALTER USER root@localhost IDENTIFIED VIA unix_socket"`)
	h.Write("/root/.my.cnf", "[client]\npassword='root #pw'\n[mysql]\n"+
		"auto-vertical-output\ntee=/root/client.log\nverbose\nvertical\nhtml\ninit-command=SET sql_select_limit = 1\n")
	h.scroll(shopScroll("", "pw", ""))
	harness.Says(t, h.Apply().Stdout, "3 created")
	harness.Says(t, h.Destroy().Stdout, "3 removed")
	if h.Exists("/root/client.log") {
		t.Error("the client logged golem's statements")
	}
}

func testAdoptReadsAGrantWithAnUnderscore(t *testing.T, h dbHost) {
	h.admin("CREATE DATABASE my_shop; CREATE USER ann@localhost IDENTIFIED BY 'pw'; GRANT ALL ON my_shop.* TO ann@localhost")
	text := h.Golem(0, "adopt", "--name", "web", "database_user", "ann").Stdout
	harness.Says(t, text, `my_shop = "all"`)
	h.Declare(text)
	harness.Says(t, h.Plan(), "No changes.")
}

func testTheServersOwnRulesAreKnownAtPlan(t *testing.T, h dbHost) {
	const conf = "/etc/mysql/conf.d/other.cnf"
	h.Write(conf, "[mysqld]\nlower_case_table_names = 1\nplugin_load_add = simple_password_check\n")
	h.Must("systemctl", "restart", "mariadb")
	defer h.Sh("rm " + conf + "; systemctl restart mariadb")
	h.refuses("database \"Shop\" {\n}\n", "lower_case_table_names", `Write "shop"`)
	h.stopsOnlyItsLeaf("takes no hashes", "strict_password_validation = OFF")
	h.admin("SET GLOBAL strict_password_validation = OFF")
	h.Apply()
	h.may("shop", "pw", "shop", "SELECT 1")
}
