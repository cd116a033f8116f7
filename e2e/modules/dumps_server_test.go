package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestARestoreCopesWithTheServersSettingsAndOtherDatabases(t *testing.T) {
	m := bootDatabases(t)
	// dump returns the command that restores the database to its present state.
	dump := func(engine, name string) string {
		file := m.Sh("systemctl reset-failed; systemctl start dump-" + name + "; ls /var/backups/" + engine + "/" + name + "/2* | tail -n 1")
		return "golem-" + engine + "-restore " + name + " " + strings.TrimSpace(file)
	}

	siteRule(t, m, "a table that is too wide for InnoDB's strict mode comes back", func(t *testing.T) {
		columns := []string{"note text"}
		for i := range 40 {
			columns = append(columns, fmt.Sprintf("c%d varchar(255)", i))
		}
		m.SQL("mariadb", "blog", "SET innodb_strict_mode = 0; CREATE TABLE wide ("+strings.Join(columns, ", ")+") CHARSET latin1; INSERT INTO wide SET note = 'kept'")
		defer m.SQL("mariadb", "blog", "DROP TABLE wide")
		restore := dump("mariadb", "blog")
		m.SQL("mariadb", "blog", "DELETE FROM wide")
		m.Sh(restore)
		harness.Says(t, m.SQL("mariadb", "blog", "SELECT note FROM wide"), "kept")
	})
	siteRule(t, m, "the foreign keys of another database refer to the restored tables, or are named", func(t *testing.T) {
		withoutUsers := dump("mariadb", "blog")
		m.SQL("mariadb", "blog", `CREATE TABLE users (site int, id int, PRIMARY KEY (site, id)); INSERT INTO users VALUES (1, 7); CREATE DATABASE forum;
CREATE TABLE forum.posts (id int, site int, CONSTRAINT author FOREIGN KEY (site, id) REFERENCES blog.users (site, id) ON DELETE CASCADE)`)
		const showPosts = "mariadb forum -e 'SHOW CREATE TABLE posts'"
		restore, before := dump("mariadb", "blog"), m.Sh(showPosts)
		m.SQL("mariadb", "blog", "INSERT INTO users VALUES (1, 8); INSERT INTO forum.posts VALUES (7, 1), (8, 1)")
		harness.Says(t, m.Sh(restore), "Check the table forum.posts")
		wantOutput(m, showPosts, before)
		m.SQL("mariadb", "blog", "INSERT INTO users VALUES (1, 9); INSERT INTO forum.posts VALUES (9, 1)")
		harness.Says(t, m.SQL("mariadb", "forum", "SELECT group_concat(id ORDER BY id) FROM posts"), "7,8,9")
		wantNoScratch(m)

		harness.SaysAll(t, m.Sh("! "+withoutUsers+" 2>&1"), "but not the foreign key constraint author on forum.posts", "stays on the server")
		m.SQL("mariadb", "forum", "INSERT INTO posts VALUES (9, 1)")
	})
	siteRule(t, m, "a subscription stops no second attempt of a load, and is named", func(t *testing.T) {
		m.SQL("postgresql", "shop", createOrders+`; CREATE FUNCTION one() RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION needs_path() RETURNS int LANGUAGE sql SET search_path = public AS 'SELECT one()';
CREATE MATERIALIZED VIEW ones AS SELECT needs_path(); ALTER FUNCTION needs_path RESET search_path;
CREATE SUBSCRIPTION prices CONNECTION 'dbname=postgres' PUBLICATION prices WITH (connect = false)`)
		restore := dump("postgresql", "shop")
		m.SQL("postgresql", "shop", "DELETE FROM orders")
		harness.SaysAll(t, m.Sh("! "+restore+" 2>&1"), "shop is restored", "no changes through the subscription prices", "stays on the server")
		harness.Says(t, m.SQL("postgresql", "shop", "SELECT count(*) FROM orders, ones"), "100")
		harness.Says(t, m.SQL("postgresql", "shop", "SELECT count(subslotname) || ' slots' FROM pg_subscription"), "2 slots")
	})
	siteRule(t, m, "a server with a binary log gets its functions back, and keeps its setting", func(t *testing.T) {
		m.SQL("mariadb", "blog", "CREATE TABLE notes AS SELECT 'kept' note; CREATE FUNCTION answer() RETURNS int RETURN 42; "+
			"CREATE DATABASE other; CREATE TABLE other.tags (n int); CREATE VIEW tags AS SELECT * FROM other.tags")
		m.Write("/etc/mysql/conf.d/log.cnf", "[mysqld]\nlog_bin\n")
		m.Must("systemctl", "restart", "mariadb")
		const state = "SELECT concat_ws(' ', note, answer(), @@log_bin + 0, @@log_bin_trust_function_creators + 0) FROM notes"
		restore := dump("mariadb", "blog")
		m.SQL("mariadb", "blog", "DELETE FROM notes")
		m.Sh(restore)
		harness.Says(t, m.SQL("mariadb", "blog", state), "kept 42 1 0")

		m.SQL("mariadb", "blog", "UPDATE notes SET note = 'live'; DROP VIEW tags; DROP DATABASE other")
		harness.Says(t, m.Sh("! "+restore+" 2>&1"), "blog is as it was")
		harness.Says(t, m.SQL("mariadb", "blog", state), "live 42 1 0")
	})
}
