package database

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// unlogged turns off statement logging and statistics for the session, so that password hashes are not recorded.
const unlogged = "SET log_statement = none; SET log_min_error_statement = panic; SET log_min_duration_statement = -1; " +
	"SET log_min_duration_sample = -1; SET log_transaction_sample_rate = 0; SET pg_stat_statements.track_utility = off"

func (c *postgresClient) putUser(ctx context.Context, now *userEntry, to User) error {
	name, statements := quoteName(to.At.Name), []string{unlogged, "BEGIN"}
	if now == nil {
		now, statements = &userEntry{}, append(statements, "CREATE ROLE "+name)
	}
	if !slices.Equal(now.Methods, to.Methods) {
		hash := "NULL"
		if len(to.Methods) > 0 {
			hash = quoteText(to.Methods[0].Hash)
		}
		statements = append(statements, fmt.Sprintf("ALTER ROLE %s PASSWORD %s", name, hash))
	}
	if now.Login != to.Login {
		statements = append(statements, fmt.Sprintf("ALTER ROLE %s %s", name, map[bool]string{true: "LOGIN", false: "NOLOGIN"}[to.Login]))
	}
	if comment, marked := strings.CutSuffix(now.Comment, closedMark); marked != to.Closed {
		comment = strings.TrimSuffix(comment, " ")
		if to.Closed {
			comment = strings.TrimPrefix(comment+" "+closedMark, " ")
		}
		statements = append(statements, fmt.Sprintf("COMMENT ON ROLE %s IS %s", name, quoteText(comment)))
	}
	return c.change(ctx, c.adminDatabase, append(statements, "COMMIT")...)
}

func (c *postgresClient) dropUser(ctx context.Context, at address) error {
	return c.change(ctx, c.adminDatabase, "DROP ROLE IF EXISTS "+quoteName(at.Name))
}

// restoreRow does nothing: putUser restores every attribute of a role that golem changes.
func (*postgresClient) restoreRow(context.Context, address, string) error { return nil }
