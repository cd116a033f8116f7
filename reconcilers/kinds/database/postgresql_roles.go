package database

import (
	"context"
	"io"
	"slices"
	"strings"

	"golem/internal/pattern"
)

func (c *postgresClient) backUpRoles(ctx context.Context, to io.Writer) error {
	return c.runProgram(ctx, c.adminDatabase, nil, to, "pg_dumpall", "--roles-only", quoteAllNames, "--database="+c.adminDatabase)
}

// An identifier and a string literal, as PostgreSQL's programs print them.
const (
	sqlName = `(?:(?:"[^"]*")+|\w+)`
	sqlText = `(?: ?E)?(?:'[^']*')+`
)

// scriptPart matches a comment, a command of psql, or a statement, which is its group.
var scriptPart = pattern.Of(`--.*|\\.*|(\w(?:"[^"]*"|'[^']*'|[^;"'])*);`)

// statementsOf splits the output of pg_dump or pg_dumpall, which must not define functions.
func statementsOf(script string) []string {
	var all []string
	for _, part := range scriptPart().FindAllStringSubmatch(script, -1) {
		if part[1] != "" {
			all = append(all, part[1])
		}
	}
	return all
}

func unquoteName(name string) string {
	if !strings.HasPrefix(name, `"`) {
		return name
	}
	return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
}

var (
	// roleStatement's groups are the verb, the granted role, the role that changes, and the rest.
	roleStatement = pattern.Of(`(?s)^(CREATE ROLE|ALTER ROLE|COMMENT ON ROLE|GRANT (` + sqlName + `) TO|GRANT .* TO) (` + sqlName + `)(.*)$`)
	rolePassword  = pattern.Of(` PASSWORD ` + sqlText)
	roleLogin     = pattern.Of(` (NO)?LOGIN\b`)
	roleGrantor   = pattern.Of(` GRANTED BY ` + sqlName + `$`)
)

func (c *postgresClient) loadRoles(ctx context.Context, l *loading, sql string) error {
	return c.change(ctx, c.adminDatabase, slices.Concat([]string{unlogged, "BEGIN"}, roleStatements(sql, l.before, l.Replace), []string{"COMMIT"})...)
}

// roleStatements adapts the output of pg_dumpall to a server that has some of the roles. Such a role keeps all that a
// scroll can declare: its password, its login and golem's grants. A superuser keeps its attributes.
func roleStatements(script string, now *catalog, onlyMissing bool) []string {
	var all []string
	for _, statement := range statementsOf(script) {
		statement = roleGrantor().ReplaceAllString(statement, "") // since version 16, not even a superuser can be any grantor
		found := roleStatement().FindStringSubmatch(statement)
		if found == nil {
			all = append(all, statement)
			continue
		}
		verb, granted, role, rest := found[1], unquoteName(found[2]), found[3], found[4]
		switch u := now.user(address{Name: unquoteName(role)}); {
		case u == nil:
			all = append(all, statement)
		case onlyMissing || verb == "CREATE ROLE" || isGroup(granted):
		case verb == "COMMENT ON ROLE" && (u.Comment != "" || strings.Contains(rest, closedMark)):
		case verb == "ALTER ROLE" && strings.HasPrefix(rest, " WITH "):
			if password := rolePassword().FindString(rest); password != "" && len(u.Methods) == 0 {
				all = append(all, "ALTER ROLE "+role+password)
			}
			if !u.Super {
				all = append(all, "ALTER ROLE "+role+roleLogin().ReplaceAllString(rolePassword().ReplaceAllString(rest, ""), ""))
			}
		default:
			all = append(all, statement)
		}
	}
	return all
}
