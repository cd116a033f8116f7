package databases

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// purgeRules are about a purge and its way back.
var purgeRules = []dbRule{
	{"ARollbackBringsAPurgedDatabaseBack", testARollbackBringsAPurgedDatabaseBack},
	{"APurgedDatabaseIsThereOrComesBack", testAPurgedDatabaseIsThereOrComesBack},
	{"ARestoredBackupIsADatabaseThatItsOwnerCanUse", testARestoredBackupIsADatabaseThatItsOwnerCanUse},
	{"ADumpThatDoesNotLoadKeepsTheDatabase", testADumpThatDoesNotLoadKeepsTheDatabase},
	{"ARollbackOverwritesNothingAndNamesADeletedBackup", testARollbackOverwritesNothingAndNamesADeletedBackup},
	{"AClientThatComesMeanwhileKeepsTheDatabase", testAClientThatComesMeanwhileKeepsTheDatabase},
	{"NoRoomKeepsTheDatabase", testNoRoomKeepsTheDatabase},
	{"AServerThatStopsHalfWayKeepsTheDatabase", testAServerThatStopsHalfWayKeepsTheDatabase},
	{"AKilledProofLeavesNothing", testAKilledProofLeavesNothing},
	{"AServerThatMovesKeepsItsDatabases", testAServerThatMovesKeepsItsDatabases},
}

func TestPurgeOnPostgreSQL(t *testing.T) {
	tryOnPostgreSQL(t, purgeRules, postgresPurgeRules)
}

func TestPurgeOnMariaDB(t *testing.T) {
	tryOnMariaDB(t, purgeRules, mariaPurgeRules)
}

// purgedShop is a database with purge, between its owner and a reader.
const purgedShop = `
database_user "shop" {
  password = "pw"
  grants   = { shop = "all" }
}
database "shop" {
  owner = "shop"
  purge = true
}
database_user "reader" {
  password = "pw"
  grants   = { shop = "read" }
}
`

const (
	otherScroll = "file \"/srv/other\" { content = \"\" }\n"
	oneOrder    = "CREATE TABLE orders (item text); INSERT INTO orders VALUES ('tea');\n"
)

// fillShop applies purgedShop and gives it a table of its owner. The administrator then runs more statements.
func (h dbHost) fillShop(more string) {
	h.T.Helper()
	h.Sh("rm -f /srv/other")
	h.scroll(purgedShop)
	h.Apply()
	h.may("shop", "pw", "shop", oneOrder)
	h.in("shop", more)
}

// shopPrint returns the definitions, owners, grants and rows of the database shop, by the server's own means.
func (h dbHost) shopPrint() []string {
	h.T.Helper()
	if h.engine == "postgresql" {
		dump := h.Sh(`cd /; runuser -u postgres -- pg_dump --create shop | grep -av '^\\\(un\)\?restrict\|^--\|^$' |
perl -MDigest::MD5=md5_hex -pe '$_ = md5_hex($_) . "\n" if length > 300' | sort`)
		return strings.Split(dump, "\n")
	}
	sums := h.admin(h.admin("SELECT CONCAT('CHECKSUM TABLE shop.`', TABLE_NAME, '` EXTENDED;') FROM information_schema.TABLES " +
		"WHERE TABLE_SCHEMA = 'shop' AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')"))
	lines := strings.Split(sums+"\n"+h.Sh("mariadb-dump --no-defaults --no-data --routines --events --skip-comments --databases shop"), "\n")
	slices.Sort(lines)
	return lines
}

// sameShop wants the database as it was, open to its users, and nothing left of a purge.
func (h dbHost) sameShop(when string, want []string) {
	h.T.Helper()
	if diff := harness.Difference(want, h.shopPrint()); diff != "" {
		h.T.Errorf("%s, the database is not as it was:\n%s", when, diff)
	}
	harness.Says(h.T, h.may("shop", "pw", "shop", "SELECT item FROM orders"), "tea")
	harness.Says(h.T, h.may("reader", "pw", "shop", "SELECT item FROM orders"), "tea")
	h.mayNot("reader", "pw", "shop", "DELETE FROM orders")
	h.hasDatabases("shop")
	if left := h.Sh("find /var/lib/golem -name 'golem-dump-*'"); left != "" || h.isProving() {
		h.T.Errorf("%s, a temporary server or its files are left: %s", when, left)
	}
}

// hasDatabases wants the server to have these databases beside its own and "outside".
func (h dbHost) hasDatabases(want string) {
	h.T.Helper()
	has := h.admin(h.of("SELECT datname FROM pg_database WHERE oid >= 16384 AND datname <> 'outside'",
		"SHOW DATABASES WHERE `Database` NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'outside')"))
	if has != want {
		h.T.Errorf("the server has the databases %q, want %q", has, want)
	}
}

// isProving reports whether a temporary server runs.
func (h dbHost) isProving() bool {
	return h.Run("pgrep", "-f", `^/usr/.*bin/(postgres|mariadbd) .*/tmp/data.*sock`).Code == 0
}

func (h dbHost) rollBack(args ...string) string {
	h.T.Helper()
	return h.Golem(0, append([]string{"rollback", "--auto-approve", "--name", "web"}, args...)...).Stdout
}

// gate makes the client program wait before the first statement that has a text, until open is called.
func (h dbHost) gate(text string) (isReached func() bool, open func()) {
	program := h.of("psql", "mariadb")
	h.Sh("rm -rf /tmp/gate; install -d -m 777 /tmp/gate")
	h.Write("/tmp/gate/text", text+"\n")
	h.Write("/usr/local/bin/"+program, fmt.Sprintf(`#!/bin/sh
[ -e /tmp/gate/text ] && [ ! -e /tmp/gate/reached ] && [ -p /dev/stdin ] || exec /usr/bin/%s "$@"
cat >/tmp/gate/$$
if grep -qFf /tmp/gate/text /tmp/gate/$$; then
  : >/tmp/gate/reached
  until [ -e /tmp/gate/open ]; do sleep 0.05; done
fi
exec /usr/bin/%[1]s "$@" </tmp/gate/$$
`, program))
	h.Must("chmod", "755", "/usr/local/bin/"+program)
	h.T.Cleanup(func() { h.Sh("touch /tmp/gate/open; rm -f /usr/local/bin/" + program) })
	return func() bool { return h.Exists("/tmp/gate/reached") }, func() { h.Write("/tmp/gate/open", "") }
}

// afterDump is in the first statement after a purge's dump.
const afterDump = "'datadir'"

// startDestroy starts a destroy whose output goes to /tmp/said.
func (h dbHost) startDestroy() *exec.Cmd {
	return h.Start(append([]string{"sh", "-c", `exec golem "$@" >/tmp/said 2>&1`, "sh"}, machine.DestroySite...)...)
}

// destroyFailsAround does something when a destroy has reached a statement, and returns what the failed destroy says.
func (h dbHost) destroyFailsAround(statement string, meanwhile func()) string {
	h.T.Helper()
	isReached, open := h.gate(statement)
	golem := h.startDestroy()
	h.Until("golem has reached "+statement, isReached)
	meanwhile()
	open()
	err := golem.Wait()
	if golem.ProcessState.ExitCode() != 3 {
		h.T.Fatalf("the destroy ends with %v:\n%s", err, h.Read("/tmp/said"))
	}
	return h.shown(h.Read("/tmp/said"))
}

// shown logs what golem said, for whoever wants to read it.
func (h dbHost) shown(said string) string {
	h.T.Helper()
	h.T.Log("\n" + said)
	return said
}

func testARollbackBringsAPurgedDatabaseBack(t *testing.T, h dbHost) {
	empty := h.Catalogs()
	h.fillShop("")
	was := h.shopPrint()
	harness.SaysAll(t, h.shown(h.Destroy().Stdout), "golem saves a dump first, and proves that it loads", "3 removed")
	h.sameCatalog("after the purge", empty)
	harness.Says(t, h.shown(h.rollBack()), "with its data, from a dump of")
	h.sameShop("after the rollback", was)
	harness.Says(t, h.Plan(), "No changes.")

	// The second rollback has the same revision as its target, but the database has gone on since.
	h.may("shop", "pw", "shop", "INSERT INTO orders VALUES ('milk')")
	was = h.shopPrint()
	h.Destroy()
	h.rollBack()
	h.sameShop("after the second rollback", was)
}

func testARestoredBackupIsADatabaseThatItsOwnerCanUse(t *testing.T, h dbHost) {
	empty := h.Catalogs()
	h.fillShop("CREATE VIEW menu AS SELECT item FROM orders")
	was := h.shopPrint()
	h.Destroy()
	harness.Says(t, h.Golem(0, "backups", "restore", "1").Stdout, "Restored backup 1 as the database shop.")
	harness.SaysAll(t, h.Golem(1, "backups", "restore", "1").Stderr, "the database shop is there already", "--to PATH")
	h.Golem(0, "backups", "restore", "1", "--to", "/srv/shop.sql")
	harness.Says(t, h.Sh("cat /srv/shop.sql; rm /srv/shop.sql"), "CREATE DATABASE")
	h.shown(h.Apply().Stdout)
	h.sameShop("after the restore", was)
	h.Destroy()
	h.sameCatalog("after the second purge", empty) // all is golem's own again
}

func testADumpThatDoesNotLoadKeepsTheDatabase(t *testing.T, h dbHost) {
	h.fillShop(h.of(`CREATE EXTENSION unaccent;
CREATE FUNCTION plain(text) RETURNS text IMMUTABLE LANGUAGE sql SET search_path = public AS 'SELECT unaccent($1)';
CREATE INDEX ON orders (plain(item)); ALTER FUNCTION plain RESET search_path`,
		`CREATE TABLE counts (n int CHECK (n > 0)); SET check_constraint_checks = 0; INSERT INTO counts VALUES (0)`))
	was := h.shopPrint()
	harness.SaysAll(t, h.shown(h.Golem(3, machine.DestroySite...).Stdout), "it stays, because its dump does not load",
		h.of("function unaccent(text) does not exist", "CONSTRAINT `counts.n` failed"))
	h.sameShop("after the failed proof", was)
}

func testARollbackOverwritesNothingAndNamesADeletedBackup(t *testing.T, h dbHost) {
	h.fillShop("")
	h.Destroy()
	h.admin("CREATE DATABASE shop")
	h.in("shop", "CREATE TABLE theirs (id int); INSERT INTO theirs VALUES (7)")
	harness.Says(t, h.shown(h.rollBack()), "its purged data stays in the backups, because a database of this name exists")
	harness.Says(t, h.in("shop", "SELECT id FROM theirs"), "7")
	harness.Says(t, h.shown(h.rollBack("--to", "1")), "its purged data stays in the backups") // though the glyph is managed by now
	h.Destroy()

	h.admin("DROP DATABASE shop")
	h.Golem(0, "backups", "delete", "--all")
	harness.Says(t, h.shown(h.rollBack("--to", "1")), "its purged data does not come back, because the backup is deleted")
	h.may("shop", "pw", "shop", oneOrder)
}

func testAClientThatComesMeanwhileKeepsTheDatabase(t *testing.T, h dbHost) {
	h.fillShop("")
	var was []string
	write := func() {
		h.may("shop", "pw", "shop", "INSERT INTO orders VALUES ('late')")
		was = h.shopPrint()
	}
	hasRows := func(want string) {
		t.Helper()
		harness.Says(t, h.may("reader", "pw", "shop", "SELECT count(*) FROM orders"), want)
		h.hasDatabases("shop")
	}
	harness.Says(t, h.destroyFailsAround(afterDump, write), "it stays, because the table "+h.of("public.", "")+"orders differs in its loaded dump")
	hasRows("2")
	harness.Says(t, h.destroyFailsAround(h.of("RENAME TO", "LOCK TABLES"), write), h.of("orders differs", "a client changed it after the dump"))
	hasRows("3")

	was = h.shopPrint()
	var client *exec.Cmd
	connection := h.of("SELECT pid FROM pg_stat_activity WHERE usename = 'shop'", "SELECT ID FROM information_schema.PROCESSLIST WHERE USER = 'shop'")
	harness.Says(t, h.destroyFailsAround(afterDump, func() {
		client = h.Start("sh", "-c", h.of("PGPASSWORD=pw exec psql -h 127.0.0.1 -U shop shop -c 'SELECT pg_sleep(600)'", "exec mariadb -ushop -ppw shop -e 'SELECT SLEEP(600)'"))
		h.Until("the client is connected", func() bool { return h.admin(connection) != "" })
	}), "the database shop has 1 open connection, of shop")
	h.admin(fmt.Sprintf(h.of("SELECT pg_terminate_backend(%s)", "KILL %s"), h.admin(connection)))
	_ = client.Wait() // it fails, having lost its connection
	h.sameShop("after a client has connected", was)
}

func testNoRoomKeepsTheDatabase(t *testing.T, h dbHost) {
	h.Sh("mkdir -p /var/lib/golem; mount -t tmpfs -o size=200m,mode=700 tmpfs /var/lib/golem")
	defer h.Must("umount", "/var/lib/golem")
	h.fillShop(h.of("CREATE TABLE big AS SELECT repeat(md5(n::text), 30) FROM generate_series(1, 30000) n",
		"CREATE TABLE big AS SELECT REPEAT(MD5(seq), 30) AS text FROM seq_1_to_30000"))
	was := h.shopPrint()
	for _, room := range [][2]string{{"10m", "its dump"}, {"150m", "the proof of its dump"}} {
		h.Must("mount", "-o", "remount,size="+room[0], "/var/lib/golem")
		harness.SaysAll(t, h.shown(h.Golem(3, machine.DestroySite...).Stdout), "the journal's file system has no room for "+room[1], "free three times")
		h.sameShop("without room for "+room[1], was)
	}
}

func testAServerThatStopsHalfWayKeepsTheDatabase(t *testing.T, h dbHost) {
	h.fillShop("")
	was := h.shopPrint()
	said := h.destroyFailsAround(afterDump, func() { h.Sh("systemctl stop " + h.of("", "'mariadb*.socket' ") + machine.ServerUnit(h.engine)) })
	harness.SaysAll(t, said, "purge the database shop", "accept connections", "its changes were undone")
	h.StartServer(h.engine)
	h.sameShop("after the server's start", was)
}

func testAKilledProofLeavesNothing(t *testing.T, h dbHost) {
	h.fillShop(h.of("CREATE TABLE big AS SELECT md5(n::text) FROM generate_series(1, 500000) n",
		"CREATE TABLE big AS SELECT MD5(seq) AS text FROM seq_1_to_500000"))
	was := h.shopPrint()
	h.killDestroy(h.isProving, func() {})
	h.Until("the temporary server has died with golem", func() bool { return !h.isProving() })
	harness.Says(t, h.may("shop", "pw", "shop", "SELECT item FROM orders"), "tea")
	harness.Says(t, h.Apply().Stdout, "Recovered")
	h.sameShop("after the recovery", was)
}

func testAServerThatMovesKeepsItsDatabases(t *testing.T, h dbHost) {
	conf := h.of("$(echo /etc/postgresql/*/main/conf.d)/port.conf", "/etc/mysql/mariadb.conf.d/99-port.cnf")
	restart := "; systemctl restart " + machine.ServerUnit(h.engine)
	defer h.Sh("rm " + conf + restart)
	h.fillShop("")
	was := h.shopPrint()
	declare := func(port string) {
		h.scroll(strings.ReplaceAll(purgedShop, "\" {\n", "\" {\nport = "+port+"\n"))
	}
	for _, port := range []string{"5440", "5441", h.of("5432", "3306")} {
		declare(port)
		if said := h.Run("golem", "plan", machine.Site); strings.Contains(said.Stdout, "purged") { // as in a run that moves it
			t.Errorf("before the server has moved:\n%s", said.Stdout)
		}
		h.Sh(fmt.Sprintf(`printf '%sport = %s\n' >%s`, h.of("", `[mysqld]\n`), port, conf) + restart)
		harness.Says(t, h.shown(h.Apply().Stdout), "nothing changes on the host")
		harness.Says(t, h.Plan(), "No changes.")
	}
	h.sameShop("after the moves", was)
	harness.Says(t, h.Destroy().Stdout, "3 removed")
}
