package databases

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls/pattern"
)

// Where Debian's PostgreSQL has its sockets, clusters and programs.
const (
	postgresSockets  = "/run/postgresql"
	postgresSocket   = postgresSockets + "/.s.PGSQL."
	postgresClusters = "/etc/postgresql/*/*/postgresql.conf"
	postgresPrograms = "/usr/lib/postgresql/*/bin/postgres"
)

var (
	//go:embed postgresql_catalog.sql
	postgresCatalog string
	//go:embed postgresql_contents.sql
	postgresContents string
)

// postgresEngine implements engine.
type postgresEngine struct{}

// A postgresClient runs psql as the account that the server runs as, which needs no password.
type postgresClient struct {
	w    *port.World
	port int
	as   *host.Credentials
}

// glob lists the host's paths that match a pattern.
func glob(w *port.World, pattern string) []string {
	found, _ := filepath.Glob(filepath.Join(w.Host.Root, pattern)) // only a malformed pattern is an error
	for i, path := range found {
		found[i] = filepath.Join("/", strings.TrimPrefix(path, w.Host.Root))
	}
	return found
}

func (postgresEngine) find(_ context.Context, w *port.World, number, lastPort int) (client, error) {
	var running []string
	for _, socket := range glob(w, postgresSocket+"*[0-9]") {
		running = append(running, strings.TrimPrefix(socket, postgresSocket))
	}
	clusters := max(len(glob(w, postgresClusters)), len(running))
	switch {
	case len(running) == 0 && len(glob(w, postgresPrograms)) == 0:
		return nil, &serverError{notInstalled, "PostgreSQL is not installed", `declare apt "postgresql" {} before this glyph, or write engine = "mariadb"`}
	case number != 0:
	case clusters > 1 && lastPort != 0:
		number = lastPort
	case clusters > 1:
		return nil, &serverError{ambiguous, fmt.Sprintf("this host has %d PostgreSQL clusters", clusters), "write the port of the one that you mean; pg_lsclusters lists them"}
	case len(running) == 0:
		return nil, postgresDown("PostgreSQL is not running")
	default:
		number, _ = strconv.Atoi(running[0]) // no number is no socket, below
	}
	socket, err := w.Lstat(postgresSocket + strconv.Itoa(number))
	if err != nil {
		return nil, err
	}
	if socket.Type == host.Absent {
		return nil, postgresDown(fmt.Sprintf("PostgreSQL is not running on port %d", number))
	}
	c := &postgresClient{w: w, port: number}
	if w.Host.UID == 0 {
		c.as = &host.Credentials{UID: socket.UID, GID: socket.GID}
	}
	return c, nil
}

func postgresDown(text string) *serverError {
	return &serverError{down, text, `start it, or declare service "postgresql" { state = "running" } before this glyph`}
}

func (postgresEngine) sameSetting(declared, is string) bool {
	plain := strings.NewReplacer("-", "", "_", "", "unicode", "utf8")
	return plain.Replace(strings.ToLower(declared)) == plain.Replace(strings.ToLower(is))
}

func (c *postgresClient) socket() string { return postgresSocket + strconv.Itoa(c.port) }

// sessionOptions override what the owner of a database may have set for it: golem is a superuser there.
const sessionOptions = "-c search_path=pg_catalog -c role=none -c standard_conforming_strings=on -c default_transaction_read_only=off " +
	"-c statement_timeout=0 -c lock_timeout=10s -c client_min_messages=error -c synchronous_commit=local -c jit=off"

// command returns a call of one of PostgreSQL's programs on a database.
func (c *postgresClient) command(database string, argv ...string) host.Command {
	cmd := host.Command{
		Argv: append(argv, "--no-password", "--host="+postgresSockets, "--port="+strconv.Itoa(c.port)), Dir: "/", As: c.as, Timeout: c.w.Timeout,
		// In an argument, a name with "=" would be read as connection settings.
		Env: []string{"PGDATABASE=" + database, "PGAPPNAME=golem", "PGCONNECT_TIMEOUT=20", "PGOPTIONS=" + sessionOptions},
	}
	for _, line := range os.Environ() {
		if name, _, _ := strings.Cut(line, "="); strings.HasPrefix(name, "PG") || name == "HOME" && c.as != nil {
			cmd.Unset = append(cmd.Unset, name)
		}
	}
	return cmd
}

// psql returns the call that runs the statements on its standard input, and stops at the first error.
func (c *postgresClient) psql(database string) host.Command {
	cmd := c.command(database, "psql", "--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1", "--set=SHOW_CONTEXT=never")
	// The names of roles and databases are stored as bytes, so no database may convert them to its own encoding.
	cmd.Env = append(cmd.Env, "PGCLIENTENCODING=SQL_ASCII")
	return cmd
}

// query reads the JSON that a statement selects.
func (c *postgresClient) query(ctx context.Context, database, sql string, into any) error {
	cmd := c.psql(database)
	cmd.Stdin = []byte(sql)
	out, err := c.w.Host.Do(ctx, cmd)
	if err != nil {
		return c.explain(err)
	}
	return failed(json.Unmarshal(out.Stdout, into), "read the answer of psql")
}

// change runs statements that change the server.
func (c *postgresClient) change(ctx context.Context, database string, statements ...string) error {
	cmd := c.psql(database)
	cmd.Stdin, cmd.Changes = []byte(strings.Join(statements, ";\n")+";\n"), true
	_, err := c.w.Host.Do(ctx, cmd)
	return c.explain(err)
}

var (
	postgresDenies  = pattern.Of(`no password supplied|authentication failed|pg_hba\.conf|role ".*" does not exist`)
	postgresIsDown  = pattern.Of(`No such file or directory|Connection refused|database system is|timeout expired|closed the connection|too many clients|terminating connection`)
	postgresPasses  = pattern.Of(`lock timeout|deadlock detected|is being accessed by other users|tuple concurrently`)
	postgresMessage = pattern.Of(`(?m)(?:ERROR|FATAL|DETAIL|HINT|error): +(.*)$`)
)

// explain returns the error of a client program in the server's own words.
func (c *postgresClient) explain(err error) error {
	ran, ok := errors.AsType[*host.CommandError](err)
	if !ok || ran.Message == "" {
		return err
	}
	const noConnection = 2
	switch {
	case ran.Code == noConnection && postgresDenies().MatchString(ran.Message):
		return &serverError{
			denied, fmt.Sprintf("PostgreSQL on port %d does not let its own account in without a password", c.port),
			`put "local all postgres peer" first in pg_hba.conf, and reload the server`,
		}
	case ran.Code == noConnection && postgresIsDown().MatchString(ran.Message):
		return postgresDown(fmt.Sprintf("PostgreSQL on port %d does not accept connections", c.port))
	}
	var said []string
	for _, found := range postgresMessage().FindAllStringSubmatch(ran.Message, 3) {
		said = append(said, strings.TrimSuffix(found[1], "."))
	}
	if len(said) == 0 {
		return err
	}
	return &statementError{strings.Join(said, "; "), postgresPasses().MatchString(ran.Message)}
}

func (c *postgresClient) catalog(ctx context.Context) (*catalog, error) {
	var read catalog
	if err := c.query(ctx, "postgres", postgresCatalog, &read); err != nil {
		return nil, failed(err, "read the catalog of PostgreSQL")
	}
	for _, u := range read.Users {
		if comment := strings.TrimSuffix(u.Comment, closedMark); comment != "" && !slices.Contains(u.Holds, hold{How: holdsSettings}) {
			u.Holds = append(u.Holds, hold{How: holdsSettings})
		}
	}
	return &read, nil
}

func (c *postgresClient) contents(ctx context.Context, database string) (*contents, error) {
	var read contents
	return &read, c.query(ctx, database, coverage(database)+postgresContents, &read)
}

// quoteName and quoteText write a name and a string for PostgreSQL.
func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
func quoteText(text string) string { return `'` + strings.ReplaceAll(text, `'`, `''`) + `'` }
