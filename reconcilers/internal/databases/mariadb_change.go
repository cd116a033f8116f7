package databases

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

func (c *mariaClient) createDatabase(ctx context.Context, db Database) error {
	create := "CREATE DATABASE " + quoteMariaName(db.At.Name) + " COMMENT " + quoteMariaText(createdMark)
	if db.Encoding != "" {
		create += " CHARACTER SET " + quoteMariaText(db.Encoding)
	}
	if db.Collation != "" {
		create += " COLLATE " + quoteMariaText(db.Collation)
	}
	return c.change(ctx, create)
}

// errPostgreSQLOnly answers the calls that the kinds' checks rule out for MariaDB.
var errPostgreSQLOnly = errors.New("only PostgreSQL has owners and extensions")

func (*mariaClient) setOwner(context.Context, *databaseEntry, Database) error {
	return errPostgreSQLOnly
}

func (*mariaClient) setExtension(context.Context, string, string, bool) error {
	return errPostgreSQLOnly
}

// limitConnections does nothing: MariaDB has no limit for one database.
func (*mariaClient) limitConnections(context.Context, string, int) error { return nil }

func (c *mariaClient) dump(ctx context.Context, db Database, to io.Writer) error {
	cmd := c.command("mariadb-dump", "--routines", "--events", "--triggers", "--hex-blob", "--max-allowed-packet=1G", "--databases", "--", db.At.Name)
	cmd.Sink, cmd.Awaited = to, true
	_, err := c.w.Host.Do(ctx, cmd)
	return explainMaria(err)
}

func (c *mariaClient) restore(ctx context.Context, from io.Reader) error {
	cmd := c.session()
	cmd.Source, cmd.Changes, cmd.ClipOutput = from, true, true
	_, err := c.w.Host.Do(ctx, cmd)
	return explainMaria(err)
}

func (c *mariaClient) dropDatabase(ctx context.Context, name string) error {
	return c.change(ctx, "DROP DATABASE IF EXISTS "+quoteMariaName(name))
}

// mariaPrivileges has what each level adds to the one before it.
var mariaPrivileges = map[string][]string{
	"read":  {"SELECT", "SHOW VIEW"},
	"write": {"INSERT", "UPDATE", "DELETE", "EXECUTE", "LOCK TABLES", "CREATE TEMPORARY TABLES"},
	"all":   {"CREATE", "DROP", "ALTER", "INDEX", "REFERENCES", "CREATE VIEW", "CREATE ROUTINE", "ALTER ROUTINE", "EVENT", "TRIGGER", "DELETE HISTORY"},
}

// showCreateRoutineSince is the first version whose ALL PRIVILEGES has SHOW CREATE ROUTINE.
const showCreateRoutineSince = 110300

// patternOf returns the pattern that matches one database alone: in a grant, "_" and "%" are wildcards.
func patternOf(database string) string {
	return strings.NewReplacer(`\`, `\\`, `_`, `\_`, `%`, `\%`).Replace(database)
}

// matches reports whether the pattern of a grant covers a database.
func matches(pattern, database string) bool {
	var expression strings.Builder
	escaped := false
	for _, r := range pattern {
		switch {
		case !escaped && r == '\\':
			escaped = true
			continue
		case !escaped && r == '%':
			expression.WriteString(".*")
		case !escaped && r == '_':
			expression.WriteString(".")
		default:
			expression.WriteString(regexp.QuoteMeta(string(r)))
		}
		escaped = false
	}
	return regexp.MustCompile("^" + expression.String() + "$").MatchString(database)
}

func (mariaEngine) held(u *userEntry, database string) []string {
	return without(u.Privileges[patternOf(database)], []string{"USAGE"})
}

// needed also returns the privileges of a wider pattern that covers the database, since MariaDB uses only the narrowest
// grant: golem's would hide that one.
func (mariaEngine) needed(c *catalog, u *userEntry, database, level string, others []string) []string {
	var needed []string
	for _, one := range levels[:slices.Index(levels, level)+1] {
		needed = append(needed, mariaPrivileges[one]...)
	}
	if level == "all" && c.Version >= showCreateRoutineSince {
		needed = append(needed, "SHOW CREATE ROUTINE")
	}
	wider := ""
	for _, pattern := range slices.Sorted(maps.Keys(u.Privileges)) {
		if pattern != patternOf(database) && len(pattern) > len(wider) && matches(pattern, database) {
			wider = pattern
		}
	}
	switch {
	case len(others) > 0 || wider == "":
		return needed
	case len(without(needed, u.Privileges[wider])) == 0:
		return nil
	}
	return without(union(needed, u.Privileges[wider]), []string{"USAGE"})
}

func accountOf(user address) string {
	return quoteMariaName(user.Name) + "@" + quoteMariaName(user.Host)
}

func (c *mariaClient) grant(ctx context.Context, user address, database string, privileges []string) error {
	return c.change(ctx, fmt.Sprintf("GRANT %s ON %s.* TO %s", strings.Join(privileges, ", "), quoteMariaName(patternOf(database)), accountOf(user)))
}

func (c *mariaClient) revoke(ctx context.Context, user address, database string, privileges []string) error {
	return c.change(ctx, fmt.Sprintf("REVOKE %s ON %s.* FROM %s", strings.Join(privileges, ", "), quoteMariaName(patternOf(database)), accountOf(user)))
}

// cover does nothing: a grant of MariaDB covers the whole database.
func (*mariaClient) cover(context.Context, string) error { return nil }
