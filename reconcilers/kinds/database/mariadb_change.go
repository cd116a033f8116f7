package database

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"strings"

	"golem/internal/lists"
)

// mariaPrivileges lists the privileges that each grant level adds to the level below.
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
	return lists.Without(u.Privileges[patternOf(database)], []string{"USAGE"})
}

// needed returns the privileges to grant for "read", "write" or "all". It includes those of an existing wildcard grant on
// the database: MariaDB uses only the most specific grant, so the user would otherwise lose them.
func (mariaEngine) needed(c *catalog, u *userEntry, database, level string, others []string) []string {
	needed := privilegesOf(mariaPrivileges, level)
	if level == "all" && c.Version >= showCreateRoutineSince {
		needed = append(needed, "SHOW CREATE ROUTINE")
	}
	patterns := maps.Clone(u.Privileges)
	delete(patterns, patternOf(database))
	wider := narrowest(patterns, database)
	switch {
	case len(others) > 0 || wider == "":
		return needed
	case len(lists.Without(needed, u.Privileges[wider])) == 0:
		return nil
	}
	return lists.Without(lists.Union(needed, u.Privileges[wider]), []string{"USAGE"})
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
