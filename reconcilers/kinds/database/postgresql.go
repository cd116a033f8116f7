package database

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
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
	dir  string // of the socket
	as   *host.Credentials
	// adminDatabase is where golem connects for statements about the whole server.
	adminDatabase string
	bin           string   // the directory of the server's programs, once program has asked for it
	box           *sandbox // set for a temporary server
}

func (c *postgresClient) do(ctx context.Context, cmd host.Command) (host.Output, error) {
	if c.box != nil {
		return c.box.run(ctx, cmd)
	}
	return c.w.Host.Do(ctx, cmd)
}

func (postgresEngine) sameSetting(declared, is string) bool {
	plain := strings.NewReplacer("-", "", "_", "", "unicode", "utf8")
	return plain.Replace(strings.ToLower(declared)) == plain.Replace(strings.ToLower(is))
}

func (c *postgresClient) socket() string { return c.dir + postgresSocket + strconv.Itoa(c.port) }

// sessionOptions override settings that a database's owner may have changed, because golem connects as a superuser.
const sessionOptions = "-c search_path=pg_catalog -c role=none -c standard_conforming_strings=on -c default_transaction_read_only=off " +
	"-c statement_timeout=0 -c lock_timeout=10s -c client_min_messages=error -c synchronous_commit=local -c jit=off -c lc_messages=C"

// command returns the command that runs one of PostgreSQL's programs on a database.
func (c *postgresClient) command(database string, argv ...string) host.Command {
	cmd := host.Command{
		Argv: append(argv, "--no-password", "--host="+c.dir, "--port="+strconv.Itoa(c.port)), Dir: "/", As: c.as, Timeout: c.w.Timeout,
		// Pass the database in the environment: on the command line, a name with "=" would be read as a connection string.
		Env: []string{"PGDATABASE=" + database, "PGAPPNAME=golem", "PGCONNECT_TIMEOUT=20", "PGOPTIONS=" + sessionOptions},
	}
	for _, line := range os.Environ() {
		if name, _, _ := strings.Cut(line, "="); strings.HasPrefix(name, "PG") || (name == "HOME" && c.as != nil) {
			cmd.Unset = append(cmd.Unset, name)
		}
	}
	return cmd
}

// psql returns the command that runs SQL from standard input, and stops at the first error.
func (c *postgresClient) psql(database string) host.Command {
	cmd := c.command(database, path.Join(c.bin, "psql"), "--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1", "--set=SHOW_CONTEXT=never")
	// The names of roles and databases are stored as bytes, so no database may convert them to its own encoding.
	cmd.Env = append(cmd.Env, "PGCLIENTENCODING=SQL_ASCII")
	return cmd
}

// program returns the command for one of the server's own programs, which may take as long as a dump.
func (c *postgresClient) program(ctx context.Context, database, name string, args ...string) (host.Command, error) {
	if c.bin == "" {
		if err := c.query(ctx, c.adminDatabase, "SELECT to_json("+postgresBinDir+")", &c.bin); err != nil {
			return host.Command{}, err
		}
	}
	cmd := c.command(database, append([]string{path.Join(c.bin, name)}, args...)...)
	cmd.Timeout = restoreTimeout
	return cmd, nil
}

// runProgram runs the command that program returns. from and to may be nil.
func (c *postgresClient) runProgram(ctx context.Context, database string, from io.Reader, to io.Writer, name string, args ...string) error {
	cmd, err := c.program(ctx, database, name, args...)
	if err != nil {
		return err
	}
	cmd.Source, cmd.Sink = from, to
	_, err = c.do(ctx, cmd)
	return c.explain(ctx, err)
}

// withoutWrapper replaces Debian's psql, if only one version is installed. That Perl script takes longer to choose a
// version than a query takes. Any other psql in PATH stays.
func (c *postgresClient) withoutWrapper(psql string) string {
	found, err := exec.LookPath(psql)
	if installed := glob(c.w, postgresClients); err == nil && found == "/usr/bin/psql" && len(installed) == 1 {
		return installed[0]
	}
	return psql
}

// query reads the JSON that a statement selects.
func (c *postgresClient) query(ctx context.Context, database, sql string, into any) error {
	cmd := c.psql(database)
	cmd.Stdin = []byte(sql)
	cmd.Argv[0] = c.withoutWrapper(cmd.Argv[0])
	out, err := c.do(ctx, cmd)
	if err != nil {
		return c.explain(ctx, err)
	}
	return failed(json.Unmarshal(out.Stdout, into), "read the answer of psql")
}

// change runs statements that change the server.
func (c *postgresClient) change(ctx context.Context, database string, statements ...string) error {
	cmd := c.psql(database)
	cmd.Stdin, cmd.Changes = []byte(strings.Join(statements, ";\n")+";\n"), true
	_, err := c.do(ctx, cmd)
	return c.explain(ctx, err)
}

var (
	postgresDenies = pattern.Of(`no password supplied|authentication failed|pg_hba\.conf|role ".*" does not exist`)
	postgresIsDown = pattern.Of(`No such file or directory|Connection refused|database system is|timeout expired|` +
		`closed the connection|too many clients|terminating connection`)
	postgresPasses  = pattern.Of(`lock timeout|deadlock detected|is being accessed by other users|tuple concurrently`)
	postgresMessage = pattern.Of(`(?m)(?:ERROR|FATAL|DETAIL|HINT|error): +(.*)$`)
)

// explain converts the failure of a client program into a serverError or statementError, if it recognizes the message.
func (c *postgresClient) explain(ctx context.Context, err error) error {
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
		return postgresDown(ctx, c.w, fmt.Sprintf("PostgreSQL on port %d does not accept connections", c.port))
	case ran.Code == noConnection && strings.Contains(ran.Message, "is not currently accepting connections"):
		return &serverError{denied, "it does not accept connections", "allow them with ALTER DATABASE … ALLOW_CONNECTIONS true, and run golem again"}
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
	err := c.query(ctx, c.adminDatabase, postgresCatalog, &read)
	why := troubleOf(err)
	isRefused := err != nil && (why == nil || why.trouble == denied)
	if isRefused && c.query(ctx, "template1", postgresCatalog, &read) == nil {
		c.adminDatabase, err = "template1", nil // somebody dropped or closed "postgres"
	}
	if err != nil {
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

func (c *postgresClient) hasCollation(ctx context.Context, _, collation string) (bool, error) {
	has := false
	err := c.query(ctx, c.adminDatabase, "SET lc_time = "+quoteText(collation)+"; SELECT 'true'", &has) // the server asks libc for the locale
	if errors.As(err, new(*statementError)) {
		return false, nil
	}
	return has, err
}

func (c *postgresClient) requirements(ctx context.Context) (map[string][]string, error) {
	var requires map[string][]string
	err := c.query(ctx, c.adminDatabase, `SELECT json_object_agg(name, requires)
FROM pg_available_extension_versions JOIN pg_available_extensions USING (name) WHERE version = default_version`, &requires)
	return requires, err
}

// quoteName quotes an identifier for PostgreSQL, and quoteText a string literal.
func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
func quoteText(text string) string { return `'` + strings.ReplaceAll(text, `'`, `''`) + `'` }
