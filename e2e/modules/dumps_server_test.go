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
}
