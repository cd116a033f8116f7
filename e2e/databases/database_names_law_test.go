package databases

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

var nameRules = []dbRule{{"ADumpLoadsWithAnyNamesAndCreatesNothingElse", testADumpLoadsWithAnyNames}}

func TestNamesOnPostgreSQL(t *testing.T) { tryOnPostgreSQL(t, nameRules) }

func TestNamesOnMariaDB(t *testing.T) { tryOnMariaDB(t, nameRules) }

// nameParts are the texts of which a drawn name consists.
var nameParts = []string{
	"`", "'", `"`, `\`, "\n", "\r\n", ";", ";;", "-- ", "#", "/*", "*/", "/*!", "é", "(", "%s", "$$",
	"\nDELIMITER ;;\n", "\nDELIMITER ;\n", "\nUSE `mysql`;\n", "\nLOCK TABLES `", "\nALTER DATABASE x", "\nDumping events for ",
	"\nCOPY a.b FROM stdin;\n", "\n\\.\n", "\n\\q\n",
}

// drawName returns a name that begins and ends with a letter. Different numbers give different names.
func drawName(r *rand.Rand, number int) string {
	name := fmt.Sprint("n", number)
	for range 4 {
		if part := nameParts[r.IntN(len(nameParts))]; len(name)+len(part) < 36 { // MariaDB needs up to five bytes of a file name for each
			name += part
		}
	}
	return name + "z"
}

func (h dbHost) quoted(name string) string {
	quote := h.of(`"`, "`")
	return quote + strings.ReplaceAll(name, quote, quote+quote) + quote
}

// createDrawn gives a database some tables with drawn names, each with rows, a view, a function and a trigger. It returns
// the statements that delete the rows.
func (h dbHost) createDrawn(r *rand.Rand, database string) (deletion string) {
	h.T.Helper()
	creation := h.of(`CREATE TABLE %[1]s (id serial, %[2]s text); INSERT INTO %[1]s VALUES (1, 'tea'), (2, 'it''s');
CREATE FUNCTION %[3]s() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'; CREATE VIEW %[4]s AS SELECT %[2]s FROM %[1]s;
CREATE TRIGGER %[5]s BEFORE INSERT ON %[1]s FOR EACH ROW EXECUTE FUNCTION %[3]s();
`, `CREATE TABLE %[1]s (id int, %[2]s text); INSERT INTO %[1]s VALUES (1, 'tea'), (2, 'it''s');
CREATE FUNCTION %[3]s() RETURNS int RETURN 1; CREATE VIEW %[4]s AS SELECT %[2]s FROM %[1]s;
SET sql_mode = NO_BACKSLASH_ESCAPES; CREATE TRIGGER %[5]s BEFORE INSERT ON %[1]s FOR EACH ROW SET NEW.%[2]s = '\'; SET sql_mode = DEFAULT;
`)
	if h.engine != "postgresql" && machine.Suite == "bullseye" {
		h.T.Log("the views are left out: the mariadb-dump of Debian 11 fails on those with drawn names")
		creation = strings.Replace(creation, "CREATE VIEW %[4]s AS SELECT %[2]s FROM %[1]s;", "", 1)
	}
	var script strings.Builder
	for table := range 8 {
		var names []any
		for object := range 5 {
			names = append(names, h.quoted(drawName(r, 5*table+object)))
		}
		if table == 0 {
			names[0] = h.quoted("a\nCREATE TABLE mysql.marker(a int);#")
		}
		fmt.Fprintf(&script, creation, names...)
		deletion += fmt.Sprintf("DELETE FROM %s;\n", names[0])
	}
	h.in(database, script.String())
	return deletion
}

// serverPrint returns the definitions and rows of a database, and the names of the server's other databases and tables.
func (h dbHost) serverPrint(database string) []string {
	h.T.Helper()
	dump := []string{"mariadb-dump", "--no-defaults", "--default-character-set=utf8mb4", "--routines", "--skip-comments", "--", database}
	if h.engine == "postgresql" {
		dump = []string{"runuser", "-u", "postgres", "--", "env", "-C", "/", "PGDATABASE=" + database, "pg_dump"}
	}
	a := h.Run(dump...)
	if a.Code != 0 {
		h.T.Fatalf("dump %q: %s", database, a.Stderr)
	}
	others := h.admin(h.of("SELECT datname FROM pg_database; SELECT relname FROM pg_class WHERE oid >= 16384; SELECT rolname FROM pg_roles",
		"SHOW DATABASES; SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES; SELECT db, name FROM mysql.proc; SELECT User FROM mysql.user"))
	lines := slices.DeleteFunc(strings.Split(a.Stdout+others, "\n"), func(line string) bool { return strings.Contains(line, "restrict ") })
	slices.Sort(lines)
	return lines
}

func testADumpLoadsWithAnyNames(t *testing.T, h dbHost) {
	for i := range steady.Tries(2, 20) {
		h.subtest(fmt.Sprint(i, " is restored"), func(t *testing.T, h dbHost) { h.restoreDrawnNames(steady.Rand(t, uint64(i))) })
	}
	h.subtest("is purged", func(t *testing.T, h dbHost) { h.purgeDrawnNames(steady.Rand(t, 100)) })
}

// purgeDrawnNames purges a database whose own name is drawn, too, and rolls that back.
func (h dbHost) purgeDrawnNames(r *rand.Rand) {
	database := strings.NewReplacer("\n", "", "\r", "").Replace(drawName(r, 0)) // a scroll declares no control characters
	h.T.Logf("the database is %q", database)
	h.scroll(fmt.Sprintf("database \"d\" {\nname = %q\npurge = true\n}\n", database))
	h.Apply()
	h.createDrawn(r, database)
	was := h.serverPrint(database)
	h.Destroy()
	h.hasDatabases("")
	h.rollBack("--to", "1")
	if diff := harness.Difference(was, h.serverPrint(database)); diff != "" {
		h.T.Errorf("after the rollback, the server is not as it was:\n%s", diff)
	}
}

// restoreDrawnNames dumps a database with drawn names, deletes its rows, and restores the dump.
func (h dbHost) restoreDrawnNames(r *rand.Rand) {
	const database = "shop"
	h.admin("CREATE DATABASE " + database)
	deletion := h.createDrawn(r, database)
	was := h.serverPrint(database)
	h.Sh("rm -rf /srv/dumps; install -d -o " + h.of("postgres", "root") + " /srv/dumps")
	h.Golem(0, "for-module", "dump", h.engine, database, "/srv/dumps", "1")
	h.in(database, deletion)
	h.Golem(0, "for-module", "restore", h.engine, database, h.Sh("printf %s /srv/dumps/2*"))
	if diff := harness.Difference(was, h.serverPrint(database)); diff != "" {
		h.T.Errorf("after the restore, the server is not as it was:\n%s", diff)
	}
}
