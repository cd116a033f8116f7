package database

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

func (c *postgresClient) createDatabase(ctx context.Context, db Database) error {
	name := quoteName(db.At.Name)
	// Only template0 accepts any encoding, is empty, and never has a connection that would block the copy.
	create := fmt.Sprintf("CREATE DATABASE %s TEMPLATE template0 OWNER %s", name, quoteName(db.Owner))
	if db.Encoding != "" {
		create += " ENCODING " + quoteText(db.Encoding)
	}
	mark := fmt.Sprintf("COMMENT ON DATABASE %s IS %s", name, quoteText(createdMark))
	if db.Collation == "" {
		return c.change(ctx, c.adminDatabase, create, mark)
	}
	// Since PostgreSQL 15, template0 may sort by ICU's rules, and its copy would then ignore the locale.
	create = "SELECT " + quoteText(create+" LOCALE "+quoteText(db.Collation)) +
		" || CASE WHEN current_setting('server_version_num')::int >= 150000 THEN ' LOCALE_PROVIDER libc' ELSE '' END"
	return c.change(ctx, c.adminDatabase, create+" \\gexec\n"+mark)
}

func (c *postgresClient) setOwner(ctx context.Context, now *databaseEntry, to Database) error {
	name := quoteName(now.Name)
	statements := []string{"BEGIN", fmt.Sprintf("ALTER DATABASE %s OWNER TO %s", name, quoteName(to.Owner))}
	if first := slices.IndexFunc(to.Rights, func(r right) bool { return r.Role == now.Owner }); first >= 0 {
		// PostgreSQL appends a new grant. Revoke and repeat the later grants to restore their order, which shows in a dump.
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

func (c *postgresClient) rename(ctx context.Context, from, to string) error {
	return c.change(ctx, c.adminDatabase, renameStatement(from, to))
}

func renameStatement(from, to string) string {
	return fmt.Sprintf("ALTER DATABASE %s RENAME TO %s", quoteName(from), quoteName(to))
}

// dropDatabase drops a database. It needs no checksums: a database with data was renamed first, so its clients can no
// longer write to it. FORCE disconnects programs that still found it, like a monitor that visits every database.
func (c *postgresClient) dropDatabase(ctx context.Context, name string, _ checksums) error {
	statement := "DROP DATABASE IF EXISTS " + quoteName(name)
	if strings.HasPrefix(name, asidePrefix) {
		statement += " WITH (FORCE)"
	}
	return c.change(ctx, c.adminDatabase, statement)
}

// postgresObstacles selects the objects that block DROP DATABASE, or that it would destroy although no dump has them.
const postgresObstacles = `SELECT json_build_object('aside', '` + asidePrefix + `' || d.oid, 'obstacles', (
  SELECT json_agg(obstacle) FROM (
    SELECT format('a dump cannot hold its subscription %I', subname) FROM pg_subscription WHERE subdbid = d.oid
    UNION ALL SELECT format('a dump cannot hold its replication slot %I', slot_name) FROM pg_replication_slots WHERE datoid = d.oid
    UNION ALL SELECT format('a dump cannot hold its prepared transaction %L', gid) FROM pg_prepared_xacts WHERE database = datname
    UNION ALL SELECT 'it is a template' WHERE datistemplate
  ) found(obstacle)))
FROM pg_database d WHERE datname = `

func (c *postgresClient) examine(ctx context.Context, database string) (*examination, error) {
	var found examination
	return &found, c.query(ctx, c.adminDatabase, postgresObstacles+quoteText(database), &found)
}
