package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheDatabaseModulesLockOutNoUserAndCloseNewDatabases(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	m.StartServer("postgresql")
	m.StartServer("mariadb")
	m.SQL("postgresql", "postgres", "CREATE USER old PASSWORD 'own'; CREATE USER stranger PASSWORD 'own'")
	m.SQL("postgresql", "postgres", "CREATE DATABASE old OWNER old ENCODING 'UTF8' TEMPLATE template0")
	m.SQL("postgresql", "old", "CREATE TABLE orders ()")
	m.SQL("mariadb", "mysql", "CREATE USER blog@localhost IDENTIFIED BY 'own'")
	declare := func(input string) {
		const noDumps = "dump_schedule = null"
		m.Declare(noWaits + use(m, "new", "postgresql", `name = "new"`, noDumps) +
			use(m, "old", "postgresql", `name = "old"`, noDumps, input) + use(m, "blog", "mariadb", `name = "blog"`, noDumps, input))
	}
	logins := func(want bool) {
		m.T.Helper()
		for _, argv := range [][]string{{"psql", "-Xwc", "SELECT", "postgresql://old:own@127.0.0.1/old"}, {"mariadb", "-h127.0.0.1", "-ublog", "-pown", "-e", "DO 1"}} {
			if r := m.Run(argv...); (r.Code == 0) != want {
				m.T.Errorf("%s logs in with the old password: %v, want %v: %s", argv[0], !want, want, r.Stderr)
			}
		}
	}
	declare("")
	harness.SaysAll(t, oneLine(m.ApplyFails(3)), "the user old exists already", "the user blog exists already")
	logins(true)
	cures := harness.Cures(t, m.Golem(1, "plan", machine.Site).Stderr)

	siteRule(t, m, "a server that the plan cannot ask keeps the password, too", func(t *testing.T) {
		m.Must("systemctl", "stop", "postgresql")
		harness.Says(t, oneLine(m.ApplyFails(3)), "the user old exists already")
		m.Must("systemctl", "start", "postgresql")
		m.Until("PostgreSQL answers", func() bool { return m.Run("pg_isready").Code == 0 })
		logins(true)
	})
	siteRule(t, m, "the first cure keeps the password, and the second replaces it", func(*testing.T) {
		declare(cures[0])
		m.Apply()
		logins(true)
		declare("")
		m.ApplyFails(3)
		declare(cures[1])
		m.Apply()
		logins(false)
		declare("")
		m.Apply()
		m.Settled()
	})
	siteRule(t, m, "a new database is private, and one in use stays open", func(t *testing.T) {
		m.SQL("postgresql", "new", "CREATE TABLE orders ()")
		m.Settled()
		harness.Says(t, m.Run("psql", "-Xwc", "SELECT", "postgresql://stranger:own@127.0.0.1/new").Stderr, "permission denied for database")
		m.Must("psql", "-Xwc", "SELECT", "postgresql://new:"+strings.TrimSpace(m.Golem(0, "secret", "new-database").Stdout)+"@127.0.0.1/new")
		m.Must("psql", "-Xwc", "SELECT", "postgresql://stranger:own@127.0.0.1/old")
	})
	m.Destroy()
	m.StartServer("postgresql")
	logins(true)
}
