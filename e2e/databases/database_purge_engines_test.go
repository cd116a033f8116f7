package databases

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// Each of these rules is about a purge on one engine.
var (
	postgresPurgeRules = []dbRule{
		{"AFailedLeafOnlyRenamesTheDatabase", testAFailedLeafOnlyRenamesTheDatabase},
		{"ASharedDatabaseIsPurgedOnlyIfEveryLeafSaidSo", testASharedDatabaseIsPurgedOnlyIfEveryLeafSaidSo},
		{"TheDumpIsTakenWithTheServersOwnProgram", testTheDumpIsTakenWithTheServersOwnProgram},
		{"TheProofReachesNoOtherDatabaseAndNoReplica", testTheProofReachesNoOtherDatabaseAndNoReplica},
		{"TheProofRunsUnderAnAccountThatOwnsNothing", testTheProofRunsUnderAnAccountThatOwnsNothing},
		{"WhatNoDumpHoldsKeepsTheDatabase", testWhatNoDumpHoldsKeepsAPostgreSQLDatabase},
		{"ADatabaseGoesAtOnceIfItsServerStops", testADatabaseGoesAtOnceIfItsServerStops},
		{"ThePlanWarnsOfAnOwnerWhoCannotReadTheTables", testThePlanWarnsOfAnOwnerWhoCannotReadTheTables},
		{"AUsersSettingInAPurgedDatabaseDoesNotKeepTheUser", testAUsersSettingInAPurgedDatabaseDoesNotKeepTheUser},
		{"ACollationHoldsInAClusterWithICU", testACollationHoldsInAClusterWithICU},
	}
	mariaPurgeRules = []dbRule{
		{"OptionFilesDoNotShapeTheDump", testOptionFilesDoNotShapeTheDump},
		{"ADumpHoldsAllDataOrTheDatabaseStays", testADumpHoldsAllDataOrTheDatabaseStays},
		{"ADropThatWouldFailHalfWayIsNotPlanned", testADropThatWouldFailHalfWayIsNotPlanned},
		{"ADropThatFailsHalfWayIsUndone", testADropThatFailsHalfWayIsUndone},
		{"AFailedLeafLoadsALargeValue", testAFailedLeafLoadsALargeValue},
		{"FullTextSequencesAndViewsWithoutADefinerComeBack", testFullTextSequencesAndViewsWithoutADefinerComeBack},
		{"ThePlanNamesABrokenView", testThePlanNamesABrokenView},
		{"TheProofRunsNoEvent", testTheProofRunsNoEvent},
	}
)

// purgeInAFailingLeaf removes all glyphs in a leaf that fails afterwards, and returns what golem says.
func (h dbHost) purgeInAFailingLeaf() string {
	h.T.Helper()
	h.Declare(otherScroll + machine.FailingCheck)
	return h.shown(h.Golem(3, machine.ApplySite...).Stdout)
}

// staysBecause wants the plan of a destroy to leave the database, for a reason.
func (h dbHost) staysBecause(reason string) {
	h.T.Helper()
	harness.Says(h.T, h.Golem(0, "plan", "--destroy", "--name", "web").Stdout, "forget it stays, because "+reason)
}

func testAFailedLeafOnlyRenamesTheDatabase(t *testing.T, h dbHost) {
	h.fillShop("ALTER DATABASE shop CONNECTION LIMIT 7")
	const oid = "SELECT oid FROM pg_database WHERE datname = 'shop'"
	was, same := h.shopPrint(), h.admin(oid)
	harness.SaysAll(t, h.purgeInAFailingLeaf(), "Purged databases, renamed until the run ends", "golem_purged_"+same)
	h.sameShop("after the failed leaf", was)
	if now := h.admin(oid); now != same {
		t.Errorf("the database has the oid %s, and had %s: it was loaded again", now, same)
	}
}

func testTheDumpIsTakenWithTheServersOwnProgram(t *testing.T, h dbHost) {
	h.fillShop("")
	was := h.shopPrint()
	h.Write("/usr/local/bin/pg_dump", "#!/bin/sh\necho 'SET only_in_a_later_version = 0;'\nexec /usr/bin/pg_dump \"$@\"\n")
	h.Must("chmod", "755", "/usr/local/bin/pg_dump")
	h.Destroy()
	h.Must("rm", "/usr/local/bin/pg_dump")
	h.rollBack()
	h.sameShop("after the rollback", was)
}

func testTheProofReachesNoOtherDatabaseAndNoReplica(t *testing.T, h dbHost) {
	h.admin("CREATE DATABASE outside")
	h.in("outside", "CREATE TABLE calls (id serial)")
	h.fillShop("CREATE TABLE big AS SELECT md5(n::text) FROM generate_series(1, 200000) n; VACUUM FREEZE big")
	start := h.admin("SELECT pg_current_wal_lsn()")
	h.purgeInAFailingLeaf()
	if small := h.admin(fmt.Sprintf("SELECT pg_current_wal_lsn() - '%s' < 3000000", start)); small != "t" {
		t.Error("the rows of the proof are in the log that replicas read")
	}
	for _, server := range []string{"host=/var/run/postgresql", "host=127.0.0.1 user=shop password=pw"} {
		h.in("outside", "GRANT ALL ON calls, calls_id_seq TO PUBLIC")
		h.in("shop", fmt.Sprintf(`CREATE EXTENSION IF NOT EXISTS dblink; DROP MATERIALIZED VIEW IF EXISTS calling;
CREATE MATERIALIZED VIEW calling AS SELECT dblink_exec('dbname=outside %s', 'INSERT INTO calls DEFAULT VALUES')`, server))
		calls := h.in("outside", "SELECT count(*) FROM calls")
		harness.Says(t, h.purgeInAFailingLeaf(), "its dump does not load")
		if now := h.in("outside", "SELECT count(*) FROM calls"); now != calls {
			t.Errorf("the proof has written to another database, through %s", server)
		}
	}
	h.in("outside", "DROP TABLE calls")
}

func testTheProofRunsUnderAnAccountThatOwnsNothing(t *testing.T, h dbHost) {
	h.Sh("install -o postgres -m 0600 /etc/hostname /srv/of-postgres")
	h.fillShop("CREATE MATERIALIZED VIEW reading AS SELECT pg_read_file('/srv/of-postgres')")
	harness.SaysAll(t, h.purgeInAFailingLeaf(), "its dump does not load", "Permission denied")
}

func testWhatNoDumpHoldsKeepsAPostgreSQLDatabase(t *testing.T, h dbHost) {
	h.fillShop("CREATE SUBSCRIPTION feed CONNECTION 'dbname=outside' PUBLICATION all_of_it WITH (connect = false, slot_name = NONE)")
	h.staysBecause("a dump cannot hold its subscription feed")
	h.in("shop", "DROP SUBSCRIPTION feed; CREATE MATERIALIZED VIEW earlier AS TABLE orders; INSERT INTO orders VALUES ('milk')")
	harness.SaysAll(t, h.purgeInAFailingLeaf(), "the materialized view public.earlier differs in its loaded dump", "refresh its materialized views")
	harness.Says(t, h.in("shop", "SELECT count(*) FROM earlier"), "1")
}

func testADatabaseGoesAtOnceIfItsServerStops(t *testing.T, h dbHost) {
	empty, unit := h.Catalogs(), machine.ServerUnit(h.engine)
	h.Must("systemctl", "stop", unit)
	h.scroll(fmt.Sprintf("service %q { state = \"running\" }\n", unit) + purgedShop)
	h.Apply()
	h.may("shop", "pw", "shop", oneOrder)
	was := h.shopPrint()
	h.purgeInAFailingLeaf()
	h.sameShop("after the failed leaf", was)
	h.shown(h.Destroy().Stdout)
	h.StartServer(h.engine)
	h.sameCatalog("after the purge", empty)
	h.Must("systemctl", "stop", unit)
	harness.Says(t, h.shown(h.rollBack("--to", "1")), "with its data")
	h.sameShop("after the rollback", was)
}

func testThePlanWarnsOfAnOwnerWhoCannotReadTheTables(t *testing.T, h dbHost) {
	h.admin("CREATE DATABASE shop")
	h.in("shop", oneOrder)
	h.scroll("database_user \"ann\" {\n}\ndatabase \"shop\" {\nowner = \"ann\"\n}\n")
	harness.Says(t, h.Plan(), "The tables stay with postgres, so ann cannot read them without a grant")
	h.scroll("database_user \"ann\" {\ngrants = { shop = \"all\" }\n}\ndatabase \"shop\" {\nowner = \"ann\"\n}\n")
	if said := h.Plan(); strings.Contains(said, "cannot read") {
		t.Errorf("it warns in spite of a grant:\n%s", said)
	}
}

func testAUsersSettingInAPurgedDatabaseDoesNotKeepTheUser(t *testing.T, h dbHost) {
	h.fillShop("ALTER ROLE shop IN DATABASE shop SET work_mem = '5MB'; ALTER ROLE reader SET work_mem = '6MB'")
	harness.SaysAll(t, h.Destroy().Stdout, "database_user:reader close it stays, and cannot log in, because it has settings", "1 account closed, 2 removed")
	h.rollBack()
	harness.Says(t, h.may("shop", "pw", "shop", "SHOW work_mem"), "5MB")
}

func testACollationHoldsInAClusterWithICU(t *testing.T, h dbHost) {
	if machine.Suite == "bullseye" {
		t.Skip("a cluster can have ICU since PostgreSQL 15")
	}
	const version = " $(ls /usr/lib/postgresql) icu"
	h.Sh("pg_createcluster --port 5433 --start --locale C.UTF-8" + version + " -- --no-sync --locale-provider=icu --icu-locale=en >/dev/null")
	defer h.Sh("pg_dropcluster --stop" + version)
	sql := func(database, statement string) string {
		return h.Must("env", "-C", "/", "runuser", "-u", "postgres", "--", "psql", "-XAt", "-p", "5433", database, "-c", statement)
	}
	sql("postgres", "CREATE DATABASE earlier")
	declare := func(earlier string) {
		h.scroll("database \"shop\" {\nport = 5433\ncollation = \"C\"\n}\ndatabase \"earlier\" {\nport = 5433\n" + earlier + "\n}\n")
	}
	declare(`collation = "C.UTF-8"`)
	said := h.ApplyFails(1)
	harness.Says(t, said, "the database orders text by ICU's rules")
	declare(harness.Cures(t, said)[0])
	h.Apply()
	harness.Says(t, sql("shop", "SELECT string_agg(x, ' ' ORDER BY x) FROM unnest('{a,B,c}'::text[]) x"), "B a c")
	harness.Says(t, h.Plan(), "No changes.")
}

// comesBack purges the database, and wants a rollback to bring it back.
func (h dbHost) comesBack() {
	h.T.Helper()
	was := h.shopPrint()
	h.Destroy()
	h.hasDatabases("")
	h.rollBack()
	h.sameShop("after the rollback", was)
}

func testOptionFilesDoNotShapeTheDump(_ *testing.T, h dbHost) {
	h.Write("/root/.my.cnf", "[mysqldump]\nignore-table=shop.audit\n")
	h.Write("/etc/mysql/conf.d/nightly.cnf", "[mysqldump]\nno-data\n")
	defer h.Must("rm", "/root/.my.cnf", "/etc/mysql/conf.d/nightly.cnf")
	h.fillShop("CREATE TABLE audit (id int); INSERT INTO audit VALUES (1)")
	h.comesBack()
}

func testADumpHoldsAllDataOrTheDatabaseStays(t *testing.T, h dbHost) {
	h.fillShop("CREATE TABLE prices (cents int) WITH SYSTEM VERSIONING; INSERT INTO prices VALUES (1); UPDATE prices SET cents = 2; UPDATE prices SET cents = 3")
	if machine.Suite != "bullseye" { // whose mariadb-dump writes no history
		h.comesBack()
		harness.Says(t, h.in("shop", "SELECT COUNT(*) FROM prices FOR SYSTEM_TIME ALL"), "3")
	}
	h.in("shop", "DROP TABLE prices; CREATE TABLE floats (f float); INSERT INTO floats VALUES (1234567)")
	h.comesBack()
	harness.Says(t, h.in("shop", "SELECT CAST(f AS DOUBLE) FROM floats"), "1234567")
	h.in("shop", "CREATE TABLE checked (n int CHECK (n > 0)); SET check_constraint_checks = 0; INSERT INTO checked VALUES (0)")
	was := h.shopPrint()
	harness.Says(t, h.shown(h.Golem(3, machine.DestroySite...).Stdout), "checked")
	h.sameShop("after the failed proof", was)
}

const outsideKey = "CREATE DATABASE outside; CREATE TABLE outside.notes (id int, FOREIGN KEY (id) REFERENCES shop.items (id));"

func testADropThatWouldFailHalfWayIsNotPlanned(t *testing.T, h dbHost) {
	h.fillShop("CREATE TABLE items (id int PRIMARY KEY);" + outsideKey)
	h.staysBecause("the table outside.notes has a foreign key to it")
	h.in("shop", "DROP DATABASE outside; SELECT * FROM orders INTO OUTFILE 'export.csv'")
	defer h.Must("rm", machine.MariaDBData()+"/shop/export.csv")
	h.staysBecause("a dump cannot hold " + machine.MariaDBData() + "/shop/export.csv")
	h.shown(h.Destroy().Stdout)
	harness.Says(t, h.in("shop", "SELECT item FROM orders"), "tea")
}

func testADropThatFailsHalfWayIsUndone(t *testing.T, h dbHost) {
	h.fillShop("")
	was := h.shopPrint()
	// A crash of the server between two tables leaves the same.
	h.in("shop", "CREATE TABLE second (id int)")
	said := h.destroyFailsAround("LOCK TABLES", func() { h.in("shop", "DROP TABLE orders") })
	harness.Says(t, said, "its changes were undone")
	h.in("shop", "DROP TABLE second")
	h.sameShop("after the undo", was)
}

func testAFailedLeafLoadsALargeValue(t *testing.T, h dbHost) {
	h.fillShop("CREATE TABLE files (body longblob); INSERT INTO files VALUES (REPEAT(X'00FF27', 3000000))")
	const limit = "SELECT @@GLOBAL.max_allowed_packet"
	was, small := h.shopPrint(), h.admin(limit)
	harness.Says(t, h.purgeInAFailingLeaf(), "its changes were undone")
	h.sameShop("after the failed leaf", was)
	if now := h.admin(limit); now != small {
		t.Errorf("max_allowed_packet is %s, and was %s", now, small)
	}
}

func testTheProofRunsNoEvent(_ *testing.T, h dbHost) {
	// If the event ran in the temporary server, the table would differ there.
	h.fillShop("CREATE EVENT tidy ON SCHEDULE EVERY 1 SECOND DO DELETE FROM orders; CREATE TABLE big AS SELECT seq FROM seq_1_to_500000")
	h.comesBack()
}

func testFullTextSequencesAndViewsWithoutADefinerComeBack(t *testing.T, h dbHost) {
	h.fillShop(`CREATE SEQUENCE numbers; CREATE TABLE pages (id int DEFAULT NEXTVAL(numbers), body text, FULLTEXT (body));
INSERT INTO pages (body) VALUES ('green leaves'); CREATE DEFINER = gone@localhost VIEW menu AS SELECT item FROM orders`)
	h.Destroy()
	h.hasDatabases("")
	h.rollBack()
	harness.Says(t, h.in("shop", "SELECT id, body FROM pages WHERE MATCH (body) AGAINST ('green')"), "1 green leaves")
	harness.Says(t, h.in("shop", "SHOW CREATE VIEW menu"), "DEFINER=`gone`@`localhost`")
}

func testThePlanNamesABrokenView(_ *testing.T, h dbHost) {
	h.fillShop("CREATE TABLE old (id int); CREATE VIEW stale AS SELECT id FROM old; CREATE VIEW menu AS SELECT item FROM orders; DROP TABLE old")
	h.staysBecause("a dump cannot hold its broken view stale")
}

func testASharedDatabaseIsPurgedOnlyIfEveryLeafSaidSo(t *testing.T, h dbHost) {
	leaf := func(name, lines string) string {
		return "scroll \"" + name + "\" {\ndatabase \"shop\" {\n" + lines + "}\n}\n"
	}
	keeps, purges, agrees := leaf("a", ""), leaf("b", "purge = true\n"), leaf("a", "purge = true\n")
	for _, c := range []struct {
		name    string
		scrolls []string
		left    string
	}{
		{"together", []string{keeps + purges}, "shop"},
		{"the one without purge goes first", []string{keeps + purges, purges}, "shop"},
		{"it goes last", []string{purges + keeps, keeps}, "shop"},
		{"it agrees before it goes", []string{keeps + purges, agrees + purges, purges}, ""},
	} {
		t.Log(c.name)
		h.empty()
		for i, scroll := range c.scrolls {
			h.scroll(scroll)
			h.Apply()
			if i == 0 {
				h.in("shop", oneOrder)
			}
		}
		h.Destroy()
		h.hasDatabases(c.left)
		if c.left != "" {
			harness.Says(t, h.in("shop", "SELECT item FROM orders"), "tea")
		}
	}
}
