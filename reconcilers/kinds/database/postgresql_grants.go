package database

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
)

// PostgreSQL has no privilege for a whole database. So golem creates a role for each database and level, gives that role the
// privileges on every object, and makes users its members. It never touches a user's own privileges, and drops the role with
// its last member. For PostgreSQL, the "privileges" in this package's other files are therefore the levels themselves.

var (
	//go:embed postgresql_coverage.sql
	postgresCoverage string
	//go:embed postgresql_cover.sql
	postgresCover string
)

// groupOf returns the name of the role through which golem grants "read", "write" or "all" on a database.
func groupOf(database, level string) string {
	name := "golem_" + level + "_" + database
	if len(name) <= maxPostgreSQLName {
		return name
	}
	const hashLength = 12
	return strings.ToValidUTF8(name[:maxPostgreSQLName-hashLength-1], "") + "_" + port.HashText(database)[:hashLength]
}

// isGroup reports whether a name has the form of one of golem's roles.
func isGroup(name string) bool {
	return slices.ContainsFunc(levels, func(level string) bool { return strings.HasPrefix(name, groupOf("", level)) })
}

func (postgresEngine) held(u *userEntry, database string) []string {
	return slices.DeleteFunc(slices.Clone(levels), func(level string) bool { return u.Privileges[groupOf(database, level)] == nil })
}

func (postgresEngine) needed(_ *catalog, _ *userEntry, _, level string, _ []string) []string {
	return []string{level}
}

// namedGroups returns an SQL WITH clause that lists golem's roles for "read", "write" and "all" on a database.
func namedGroups(database string) string {
	var rows []string
	for _, level := range levels {
		rows = append(rows, fmt.Sprintf("(%s, '%s')", quoteText(groupOf(database, level)), level))
	}
	return "WITH named(name, level) AS (VALUES " + strings.Join(rows, ", ") + ")"
}

// coverage returns the SQL WITH clauses for comparing golem's grants with the objects in a database. postgresql_cover.sql
// and postgresql_contents.sql select from them.
func coverage(database string) string { return namedGroups(database) + ",\n" + postgresCoverage }

func (c *postgresClient) grant(ctx context.Context, user address, database string, granted []string) error {
	statements := []string{"BEGIN"}
	for _, level := range granted {
		group := groupOf(database, level)
		statements = append(statements, fmt.Sprintf("SELECT %s WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = %s) \\gexec\nGRANT %s TO %s",
			quoteText("CREATE ROLE "+quoteName(group)), quoteText(group), quoteName(group), quoteName(user.Name)))
	}
	return c.change(ctx, c.adminDatabase, append(statements, "COMMIT")...)
}

func (c *postgresClient) revoke(ctx context.Context, user address, database string, revoked []string) error {
	var statements []string
	for _, level := range revoked {
		statements = append(statements, fmt.Sprintf("REVOKE %s FROM %s", quoteName(groupOf(database, level)), quoteName(user.Name)))
	}
	return c.change(ctx, c.adminDatabase, statements...)
}

// dropUnusedGroups, appended to namedGroups, drops golem's roles without members. It keeps a role that somebody has used in
// another database.
const dropUnusedGroups = `
SELECT format('DROP ROLE %I', rolname) FROM named JOIN pg_roles r ON rolname = name
WHERE NOT EXISTS (SELECT FROM pg_auth_members WHERE roleid = r.oid)
  AND NOT EXISTS (SELECT FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid) \gexec
COMMIT`

func (c *postgresClient) cover(ctx context.Context, database string) error {
	err := c.change(ctx, database, "BEGIN", coverage(database)+postgresCover+"\\gexec\n"+namedGroups(database)+dropUnusedGroups)
	if err == nil || troubleOf(err) != nil {
		return err
	}
	if all, readErr := c.catalog(ctx); readErr != nil || all.database(database) != nil {
		return err
	}
	return c.change(ctx, c.adminDatabase, "BEGIN", namedGroups(database)+dropUnusedGroups) // the database does not exist yet, or no longer
}
