package database

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

//go:embed postgresql_checksums.sql
var postgresChecksums string

// postgresBinDir selects the directory of the server's own programs. The pg_dump in PATH may be newer, and write dumps that
// the server cannot load.
const postgresBinDir = `(SELECT setting FROM pg_config WHERE name = 'BINDIR')`

// postgresDumpFacts selects where pg_dump is, and the roles that the dump of the current database names.
const postgresDumpFacts = `SELECT json_build_object('bin', ` + postgresBinDir + `, 'roles', (
  SELECT json_agg(rolname ORDER BY rolname) FROM pg_roles WHERE oid >= 16384 AND oid IN (
    SELECT refobjid FROM pg_shdepend
    WHERE refclassid = 'pg_authid'::regclass AND (dbid = d.oid OR (classid, objid) = (d.tableoid, d.oid))
    UNION SELECT setrole FROM pg_db_role_setting WHERE setdatabase = d.oid)))
FROM pg_database d WHERE datname = current_database()`

func (c *postgresClient) dump(ctx context.Context, db databaseEntry, to io.Writer) error {
	var facts struct {
		Bin   string
		Roles []string
	}
	if err := c.query(ctx, db.Name, postgresDumpFacts, &facts); err != nil {
		return err
	}
	if _, err := io.WriteString(to, createRoles(facts.Roles)); err != nil {
		return err
	}
	closed := &closingWriter{to: to, db: db}
	cmd := c.command(db.Name, path.Join(facts.Bin, "pg_dump"), "--create")
	cmd.Sink, cmd.Awaited = closed, true
	if _, err := c.do(ctx, cmd); err != nil {
		return c.explain(ctx, err)
	}
	if err := closed.flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(to, "SET client_encoding = 'SQL_ASCII';\n%s;\n", limitStatement(db.Name, db.Limit))
	return err
}

// createRoles returns SQL that creates the missing roles. It marks new users as disabled by golem, so that golem enables
// them if a scroll declares them later.
func createRoles(roles []string) string {
	var text strings.Builder
	text.WriteString("SET client_encoding = 'SQL_ASCII';\nSET standard_conforming_strings = on;\n")
	for _, role := range roles {
		create := "CREATE ROLE " + quoteName(role)
		if !isGroup(role) {
			create += fmt.Sprintf("; COMMENT ON ROLE %s IS %s", quoteName(role), quoteText(closedMark))
		}
		fmt.Fprintf(&text, "SELECT %s WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = %s) \\gexec\n",
			quoteText(create), quoteText(role))
	}
	return text.String()
}

// A closingWriter edits the start of a dump, so that the database has a connection limit of 0 while it is being loaded.
type closingWriter struct {
	to      io.Writer
	db      databaseEntry
	head    []byte
	flushed bool
}

// dumpHead is an upper bound for the bytes that pg_dump writes before the first object.
const dumpHead = 64 << 10

var (
	createsDatabase = pattern.Of(`(?m)^CREATE DATABASE .*;\n`)
	limitsDatabase  = pattern.Of(`(?m)^ALTER DATABASE .* CONNECTION LIMIT = [0-9]+;\n`)
)

func (c *closingWriter) Write(p []byte) (int, error) {
	if c.flushed {
		return c.to.Write(p)
	}
	c.head = append(c.head, p...)
	if len(c.head) < dumpHead {
		return len(p), nil
	}
	return len(p), c.flush()
}

func (c *closingWriter) flush() error {
	if c.flushed {
		return nil
	}
	c.flushed = true
	if at := limitsDatabase().FindIndex(c.head); at != nil && c.db.Limit != -1 {
		c.head = slices.Delete(c.head, at[0], at[1])
	}
	if at := createsDatabase().FindIndex(c.head); at != nil {
		c.head = slices.Insert(c.head, at[1], []byte(limitStatement(c.db.Name, 0)+";\n")...)
	}
	_, err := c.to.Write(c.head)
	return err
}

// loader returns the command that runs the SQL from source, with the psql in the directory bin.
func (c *postgresClient) loader(bin string, source io.Reader) host.Command {
	cmd := c.psql(c.adminDatabase)
	cmd.Argv[0] = path.Join(bin, "psql")
	cmd.Source, cmd.Changes, cmd.ClipOutput = source, true, true
	return cmd
}

func (c *postgresClient) restore(ctx context.Context, from io.Reader, _ int64) error {
	var bin string
	if err := c.query(ctx, c.adminDatabase, "SELECT to_json("+postgresBinDir+")", &bin); err != nil {
		return err
	}
	_, err := c.do(ctx, c.loader(bin, from))
	return c.explain(ctx, err)
}

// checksums runs the checksum query, which returns JSON pairs of an object and a text. It joins the texts of each object.
func (c *postgresClient) checksums(ctx context.Context, database string) (checksums, error) {
	cmd := c.psql(database)
	cmd.Stdin, cmd.Awaited = []byte(postgresChecksums), true // crash recovery must wait for this query, whose connection blocks a rename
	out, err := c.do(ctx, cmd)
	if err != nil {
		return nil, c.explain(ctx, err)
	}
	sums := checksums{}
	for rows := json.NewDecoder(bytes.NewReader(out.Stdout)); rows.More(); {
		var pair [2]string
		if err := rows.Decode(&pair); err != nil {
			return nil, failed(err, "read the checksums")
		}
		sums[pair[0]] += pair[1]
	}
	return sums, nil
}
