package databases

import (
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A dbHost is a host with one running database server.
type dbHost struct {
	*machine.Machine
	engine string
}

// A dbRule is a test that starts with an empty server and no journal.
type dbRule struct {
	name string
	test func(t *testing.T, h dbHost)
}

// tryOnPostgreSQL tests rules on a host of their own.
func tryOnPostgreSQL(t *testing.T, rules ...[]dbRule) {
	t.Parallel()
	dbHost{machine.BootServers(t), "postgresql"}.try(slices.Concat(rules...))
}

// tryOnMariaDB tests rules on a host of their own.
func tryOnMariaDB(t *testing.T, rules ...[]dbRule) {
	t.Parallel()
	dbHost{machine.BootServers(t), "mariadb"}.try(slices.Concat(rules...))
}

// try starts the server and tests rules one after the other.
func (h dbHost) try(rules []dbRule) {
	h.StartServer(h.engine)
	h.Write("/etc/golem/golem.hcl", machine.OneAttempt)
	for _, r := range rules {
		h.subtest(r.name, r.test)
	}
}

// subtest runs a test that starts with an empty server and no journal.
func (h dbHost) subtest(name string, test func(t *testing.T, h dbHost)) {
	h.T.(*testing.T).Run(name, func(t *testing.T) {
		own := *h.Machine
		own.T = t
		h := dbHost{&own, h.engine}
		h.empty()
		test(t, h)
	})
}

// of returns the text for the host's engine.
func (h dbHost) of(postgresql, mariadb string) string {
	if h.engine == "postgresql" {
		return postgresql
	}
	return mariadb
}

// admin runs statements outside any test's database, and in runs them inside one.
func (h dbHost) admin(text string) string {
	h.T.Helper()
	return h.SQL(h.engine, h.of("postgres", "mysql"), text)
}

func (h dbHost) in(database, text string) string {
	h.T.Helper()
	return h.SQL(h.engine, database, text)
}

// empty removes the journal, and all databases and users that a rule left.
func (h dbHost) empty() {
	h.Sh("rm -rf /var/lib/golem")
	h.admin(h.admin(h.of(`SELECT format('DROP DATABASE %I WITH (FORCE);', datname) FROM pg_database WHERE oid >= 16384;
SELECT format('DROP ROLE %I;', rolname) FROM pg_roles WHERE oid >= 16384`,
		"SELECT CONCAT('DROP DATABASE `', REPLACE(SCHEMA_NAME, '`', '``'), '`;') FROM information_schema.SCHEMATA "+
			"WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema');"+
			"SELECT CONCAT('DROP USER ', QUOTE(User), '@', QUOTE(Host), ';') FROM mysql.global_priv WHERE User NOT IN ('root', 'mysql', 'mariadb.sys')")))
}

// scroll declares glyphs of the host's engine. MariaDB has no owners, so lines that begin with "owner" are left out.
func (h dbHost) scroll(text string) {
	h.T.Helper()
	var lines []string
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "database") {
			line = strings.Replace(line, "{\n", "{\nengine = \""+h.engine+"\"\n", 1)
		}
		if h.engine == "postgresql" || !strings.HasPrefix(strings.TrimSpace(line), "owner") {
			lines = append(lines, line)
		}
	}
	h.Declare(strings.Join(lines, ""))
}

// as runs a statement as an application does: with a password.
func (h dbHost) as(user, password, database, statement string) harness.Answer {
	if h.engine == "postgresql" {
		return h.Run("env", "PGUSER="+user, "PGPASSWORD="+password, "PGDATABASE="+database, h.Psql(), "-XwqAt", "-h", "127.0.0.1", "-c", statement)
	}
	return h.Run("env", "MYSQL_PWD="+password, "mariadb", "-BN", "--default-character-set=utf8mb4", "--user="+user, "--database="+database, "-e", statement)
}

// may wants a statement to work, and returns its rows. mayNot wants it refused.
func (h dbHost) may(user, password, database, statement string) string {
	h.T.Helper()
	a := h.as(user, password, database, statement)
	if a.Code != 0 {
		h.T.Fatalf("%s may not run %q: %s", user, statement, a.Stderr)
	}
	return strings.TrimSpace(a.Stdout)
}

func (h dbHost) mayNot(user, password, database, statement string) {
	h.T.Helper()
	a := h.as(user, password, database, statement)
	if said := strings.ToLower(a.Stderr); a.Code == 0 || !strings.Contains(said, "denied") && !strings.Contains(said, "fatal") && !strings.Contains(said, "locked") {
		h.T.Errorf("%s was not refused %q: exit %d, %s", user, statement, a.Code, a.Stderr)
	}
}

// sameCatalog wants the dump of the server as it was.
func (h dbHost) sameCatalog(when string, want []string) {
	h.T.Helper()
	if diff := harness.Difference(want, h.Catalogs()); diff != "" {
		h.T.Errorf("%s, the catalog is not as it was:\n%s", when, diff)
	}
}
