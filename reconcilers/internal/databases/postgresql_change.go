package databases

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
)

func (c *postgresClient) createDatabase(ctx context.Context, db Database) error {
	name := quoteName(db.At.Name)
	// Only template0 takes any encoding, is empty, and never has a connection that would block the copy.
	create := fmt.Sprintf("CREATE DATABASE %s TEMPLATE template0 OWNER %s", name, quoteName(db.Owner))
	if db.Encoding != "" {
		create += " ENCODING " + quoteText(db.Encoding)
	}
	if db.Collation != "" {
		create += " LOCALE " + quoteText(db.Collation)
	}
	return c.change(ctx, c.adminDatabase, create, fmt.Sprintf("COMMENT ON DATABASE %s IS %s", name, quoteText(createdMark)))
}

func (c *postgresClient) setOwner(ctx context.Context, now *databaseEntry, to Database) error {
	name := quoteName(now.Name)
	statements := []string{"BEGIN", fmt.Sprintf("ALTER DATABASE %s OWNER TO %s", name, quoteName(to.Owner))}
	if first := slices.IndexFunc(to.Rights, func(r right) bool { return r.Role == now.Owner }); first >= 0 {
		// A new grant comes last, so those that followed it are given again: a dump lists them in that order.
		moves := func(r right) bool {
			return r.Role != to.Owner && slices.Contains(now.Rights, r) &&
				!slices.ContainsFunc(now.Rights, func(o right) bool { return o.Role == r.Role && o.Grantable })
		}
		var grants []string
		for _, r := range to.Rights[first:] {
			role, option := "PUBLIC", ""
			if r.Role != "" {
				role = quoteName(r.Role)
			}
			if r.Grantable {
				option = " WITH GRANT OPTION"
			}
			if moves(r) {
				statements = append(statements, fmt.Sprintf("REVOKE %s ON DATABASE %s FROM %s", r.Privilege, name, role))
			}
			if moves(r) || r.Role == now.Owner {
				grants = append(grants, fmt.Sprintf("GRANT %s ON DATABASE %s TO %s%s", r.Privilege, name, role, option))
			}
		}
		statements = append(statements, grants...)
	}
	return c.change(ctx, c.adminDatabase, append(statements, "COMMIT")...)
}

func (c *postgresClient) setExtension(ctx context.Context, database, name string, there bool) error {
	if there {
		return c.change(ctx, database, "SET search_path = public", "CREATE EXTENSION IF NOT EXISTS "+quoteName(name))
	}
	return c.change(ctx, database, "DROP EXTENSION IF EXISTS "+quoteName(name))
}

func limitStatement(database string, limit int) string {
	return fmt.Sprintf("ALTER DATABASE %s CONNECTION LIMIT %d", quoteName(database), limit)
}

func (c *postgresClient) limitConnections(ctx context.Context, database string, limit int) error {
	return c.change(ctx, c.adminDatabase, limitStatement(database, limit))
}

func (c *postgresClient) dump(ctx context.Context, db Database, to io.Writer) error {
	cmd := c.command(db.At.Name, "pg_dump", "--create")
	cmd.Sink, cmd.Awaited = to, true
	if _, err := c.w.Host.Do(ctx, cmd); err != nil {
		return c.explain(ctx, err)
	}
	_, err := fmt.Fprintf(to, "SET client_encoding = 'SQL_ASCII';\n%s;\n", limitStatement(db.At.Name, db.Limit))
	return err
}

func (c *postgresClient) restore(ctx context.Context, from io.Reader) error {
	cmd := c.psql(c.adminDatabase)
	cmd.Source, cmd.Changes, cmd.ClipOutput = from, true, true
	_, err := c.w.Host.Do(ctx, cmd)
	return c.explain(ctx, err)
}

func (c *postgresClient) dropDatabase(ctx context.Context, name string) error {
	return c.change(ctx, c.adminDatabase, "DROP DATABASE IF EXISTS "+quoteName(name))
}

// unlogged keeps the statements after it, which hold a hash, out of the server's logs and statistics.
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
		if comment = strings.TrimSuffix(comment, " "); to.Closed {
			comment = strings.TrimPrefix(comment+" "+closedMark, " ")
		}
		statements = append(statements, fmt.Sprintf("COMMENT ON ROLE %s IS %s", name, quoteText(comment)))
	}
	return c.change(ctx, c.adminDatabase, append(statements, "COMMIT")...)
}

func (c *postgresClient) dropUser(ctx context.Context, at address) error {
	return c.change(ctx, c.adminDatabase, "DROP ROLE IF EXISTS "+quoteName(at.Name))
}

// restoreRow does nothing: putUser sets all that golem changes of a role.
func (*postgresClient) restoreRow(context.Context, address, string) error { return nil }
