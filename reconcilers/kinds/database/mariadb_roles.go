package database

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"golem/internal/lists"
)

// golem saves the rows of the grant tables. GRANT statements would fail for the tables of a database that is restored later.

// mariaGrantTables has the table of the accounts last, so that an interrupted load leaves no account without its grants.
var mariaGrantTables = []string{"db", "tables_priv", "columns_priv", "procs_priv", "proxies_priv", "roles_mapping", "global_priv"}

func (c *mariaClient) backUpRoles(ctx context.Context, to io.Writer) error {
	if _, err := io.WriteString(to, "-- To add the users, roles and grants that a server lacks: mariadb mysql <FILE\nSET NAMES utf8mb4;\n"); err != nil {
		return err
	}
	options := []string{"--compact", "--no-create-info", "--skip-triggers", "--complete-insert", "--insert-ignore", "--skip-extended-insert", "mysql"}
	if err := c.runDump(ctx, to, slices.Concat(options, mariaGrantTables)...); err != nil {
		return err
	}
	_, err := io.WriteString(to, "FLUSH PRIVILEGES;\n")
	return err
}

// mariaCompleteAccounts gives existing accounts their saved global privileges, limits and default role. An account keeps its
// password, if it has one. Administrators, who have global privileges, do not change.
const mariaCompleteAccounts = `UPDATE mysql.global_priv present JOIN global_priv saved USING (Host, User)
SET present.Priv = JSON_COMPACT(IF(
  JSON_VALUE(present.Priv, '$.plugin') = 'unix_socket' AND NOT JSON_EXISTS(present.Priv, '$.auth_or'),
  JSON_MERGE_PATCH(present.Priv, JSON_REMOVE(saved.Priv, %s)),
  JSON_MERGE_PATCH(present.Priv, JSON_REMOVE(saved.Priv, %s))))
WHERE JSON_VALUE(present.Priv, '$.access') = 0 AND User <> 'mariadb.sys'`

// loadRoles reads the rows into temporary tables, and adds the missing rows from there.
func (c *mariaClient) loadRoles(ctx context.Context, l *loading, sql string) error {
	statements := []string{mariaUnlogged, "CREATE DATABASE " + l.scratch, "USE " + l.scratch}
	for _, table := range mariaGrantTables {
		statements = append(statements, fmt.Sprintf("CREATE TEMPORARY TABLE %s LIKE mysql.%[1]s", table))
	}
	statements = append(statements, sql+"SET autocommit = 1")
	if l.before.Version >= showCreateRoutineSince && !strings.Contains(sql, "`Show_create_routine_priv`") { // so that ALL PRIVILEGES stays that
		statements = append(statements, "UPDATE db SET Show_create_routine_priv = 'Y' WHERE (Create_routine_priv, Alter_routine_priv, Execute_priv) = ('Y', 'Y', 'Y')")
	}
	rows := ""
	if l.Replace {
		rows = " WHERE (Host, User) NOT IN (SELECT Host, User FROM mysql.global_priv)"
	} else {
		paths := func(fields ...string) string { return "'$." + strings.Join(fields, "', '$.") + "'" }
		statements = append(statements, fmt.Sprintf(mariaCompleteAccounts,
			paths("account_locked", commentField, keptField), paths(lists.Without(loginFields, []string{"version_id"})...)))
	}
	for _, table := range mariaGrantTables {
		statements = append(statements, fmt.Sprintf("INSERT IGNORE INTO mysql.%s SELECT * FROM %[1]s%s", table, rows))
	}
	return c.change(ctx, append(statements, "FLUSH PRIVILEGES", "DROP DATABASE "+l.scratch)...)
}
