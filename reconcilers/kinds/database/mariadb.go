package database

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// Where Debian's MariaDB has its sockets, its pid files and its program.
const (
	mariaSockets = "/run/mysqld/*.sock"
	mariaPIDs    = "/run/mysqld/*.pid"
	mariaProgram = "/usr/sbin/mariadbd"
)

//go:embed mariadb_catalog.sql
var mariaCatalog string

// mariaEngine implements engine.
type mariaEngine struct{}

// A mariaClient runs the mariadb client as golem's own user, with the login from that user's option files.
type mariaClient struct {
	w    *port.World
	path string // of the socket; "" for the one in the option files
	// asRoot overrides the user in the option files, which may be a backup or application account.
	asRoot bool
	login  mariaLogin
	box    *sandbox // set for a temporary server
}

func (c *mariaClient) do(ctx context.Context, cmd host.Command) (host.Output, error) {
	if c.box != nil {
		return c.box.run(ctx, cmd)
	}
	return c.w.Host.Do(ctx, cmd)
}

// root returns a client that logs in to the same server as root.
func (c *mariaClient) root() *mariaClient {
	root := *c
	root.asRoot = true
	return &root
}

func (mariaEngine) find(ctx context.Context, w *port.World, number, lastPort int) (client, error) {
	sockets := glob(w, mariaSockets)
	if len(sockets) > 0 && !w.Applying {
		if err := refuseToWake(ctx, w); err != nil {
			return nil, err
		}
	}
	if len(sockets) == 0 && len(glob(w, mariaProgram)) == 0 {
		return nil, mariaMissing()
	}
	login, err := readMariaLogin(ctx, w)
	switch {
	case err != nil:
		return nil, err
	case len(sockets) <= 1 && (number == 0 || number == lastPort):
		return &mariaClient{w: w, login: login}, nil
	case number == 0 && lastPort == 0:
		return nil, &serverError{ambiguous, fmt.Sprintf("this host has %d MariaDB servers", len(sockets)), "write the port of the one that you mean"}
	case len(sockets) <= 1:
		sockets = []string{""}
	}
	number = cmp.Or(number, lastPort)
	var why error = mariaDown(fmt.Sprintf("MariaDB is not running on port %d", number))
	for _, path := range sockets {
		c := &mariaClient{w: w, path: path, login: login}
		out, err := c.query(ctx, "SELECT @@port")
		if why := troubleOf(err); why != nil && why.trouble == denied {
			out, err = c.root().query(ctx, "SELECT @@port")
		}
		if err == nil && strings.TrimSpace(string(out)) == fmt.Sprint(number) {
			return c, nil
		}
		if trouble := troubleOf(err); err != nil && (trouble == nil || trouble.trouble != down) {
			why = err
		}
	}
	return nil, why
}

// refuseToWake returns a "not running" error if the server is stopped but socket-activated: a connection would start it.
func refuseToWake(ctx context.Context, w *port.World) error {
	if len(glob(w, mariaPIDs)) > 0 || !w.Host.Systemd() {
		return nil
	}
	const socket, service = "mariadb.socket", "mariadb.service"
	units, err := systemd.FindAll(ctx, w, socket, service)
	if err != nil {
		return failed(err, "find out whether MariaDB runs")
	}
	if units[socket].Running() && !units[service].Running() {
		return mariaDown("MariaDB is not running")
	}
	return nil
}

func mariaMissing() *serverError {
	return &serverError{notInstalled, "MariaDB is not installed", `declare apt "mariadb-server" {} before this glyph`}
}

func mariaDown(text string) *serverError {
	return &serverError{down, text, `start it, or declare service "mariadb" { state = "running" } before this glyph`}
}

func (mariaEngine) sameSetting(declared, is string) bool {
	plain := func(name string) string {
		if name = strings.ToLower(name); name == "utf8" || strings.HasPrefix(name, "utf8_") {
			return "utf8mb3" + strings.TrimPrefix(name, "utf8")
		}
		return name
	}
	// The name of a UCA 14 collation may leave out the character set.
	return plain(declared) == plain(is) || (strings.HasPrefix(declared, "uca1400") && strings.HasSuffix(is, "_"+declared))
}

func (c *mariaClient) socket() string { return mariadb + c.path }

// command returns the command that runs one of MariaDB's programs without its option files.
func (c *mariaClient) command(program string, args ...string) host.Command {
	cmd := host.Command{Argv: append([]string{program, "--no-defaults"}, c.login.options...), Dir: "/", Timeout: c.w.Timeout}
	cmd.Argv = append(cmd.Argv, "--protocol=socket", "--host=localhost", "--default-character-set=utf8mb4")
	// Since 11.4, a client that verifies the certificate refuses a server without TLS, even on the local socket.
	cmd.Argv = append(cmd.Argv, "--skip-ssl-verify-server-cert")
	if c.path != "" {
		cmd.Argv = append(cmd.Argv, "--socket="+c.path)
	}
	if c.asRoot {
		cmd.Argv = append(cmd.Argv, "--user=root")
	}
	if c.login.password != "" {
		cmd.Env, cmd.Secret = []string{"MYSQL_PWD=" + c.login.password}, true
	}
	cmd.Argv = append(cmd.Argv, args...)
	return cmd
}

// session returns the command that runs SQL from standard input, and stops at the first error.
func (c *mariaClient) session() host.Command {
	return c.command("mariadb", "--batch", "--raw", "--binary-mode", "--skip-column-names",
		"--connect-timeout=20", "--max-allowed-packet=1G", "--database=mysql")
}

// mariaSession starts each session. Its sql_mode keeps backslash escapes enabled, which quoteMariaText relies on.
const mariaSession = "SET SESSION sql_mode = 'NO_AUTO_CREATE_USER', lock_wait_timeout = 10, autocommit = 1, sql_select_limit = " + allRows + ";\n"

// allRows is the LIMIT that limits nothing.
const allRows = "18446744073709551615"

func (c *mariaClient) query(ctx context.Context, sql string) ([]byte, error) {
	cmd := c.session()
	cmd.Stdin = []byte(mariaSession + sql)
	out, err := c.do(ctx, cmd)
	return out.Stdout, explainMaria(err)
}

// change runs statements that change the server.
func (c *mariaClient) change(ctx context.Context, statements ...string) error {
	cmd := c.session()
	cmd.Stdin, cmd.Changes = []byte(mariaSession+strings.Join(statements, ";\n")+";\n"), true
	_, err := c.do(ctx, cmd)
	return explainMaria(err)
}

var mariaMessage = pattern.Of(`(?m)^ERROR ([0-9]+)[^:]*: (.*)$`)

// explainMaria converts the failure of a client program into a serverError or statementError, if it recognizes the message.
func explainMaria(err error) error {
	ran, ok := errors.AsType[*host.CommandError](err)
	if !ok {
		return err
	}
	if errors.Is(err, exec.ErrNotFound) {
		return mariaMissing()
	}
	found := mariaMessage().FindStringSubmatch(ran.Message)
	if found == nil {
		return err
	}
	switch code := found[1]; code {
	case "1044", "1045", "1698":
		return &serverError{denied, "MariaDB does not let root in without a password", "write the password under [client] in /root/.my.cnf, with mode 0600"}
	case "1040", "1053", "2002", "2006", "2013":
		return mariaDown("MariaDB is not running, or does not accept connections")
	default:
		return &statementError{found[2], code == "1205" || code == "1213"} // lock wait timeout, deadlock
	}
}

// A mariaRow is one line of the output of mariadb_catalog.sql. Either Encoding or one of the pointer fields is set.
type mariaRow struct {
	Server   *catalog
	Encoding string
	Database *databaseEntry
	Account  *struct{ User, Host, Row string }
	Client   *struct{ Database, User string }
	Grant    *struct{ User, Host, Pattern, Privilege string }
	Hold     *struct{ User, Host, How, Database, Runs string }
	Access   *struct{ User, Host, Database, On, Privileges string }
	Member   *struct{ User, Host, Role string }
}

// catalog reads the catalog, and chooses the login: the user in the option files if it may change the server, else root.
func (c *mariaClient) catalog(ctx context.Context) (*catalog, error) {
	read, err := c.readCatalog(ctx)
	why := troubleOf(err)
	isAdmin := err == nil && !read.Limited
	isUnreachable := why != nil && why.trouble != denied
	if isAdmin || isUnreachable {
		return read, err
	}
	if asRoot, rootErr := c.root().readCatalog(ctx); rootErr == nil {
		c.asRoot = true
		return asRoot, nil
	}
	return read, err // the user in the option files may have enough rights through a role
}

func (c *mariaClient) readCatalog(ctx context.Context) (*catalog, error) {
	out, err := c.query(ctx, mariaCatalog)
	if err != nil {
		return nil, failed(err, "read the catalog of MariaDB")
	}
	read := &catalog{}
	for rows := json.NewDecoder(bytes.NewReader(out)); rows.More(); {
		row := mariaRow{Server: read}
		if err = rows.Decode(&row); err == nil {
			err = read.add(row)
		}
		if err != nil {
			return nil, failed(err, "read the answer of mariadb")
		}
	}
	return read, nil
}

// add adds a row of the catalog query. Databases and accounts precede the rows that refer to them.
func (c *catalog) add(row mariaRow) error {
	switch {
	case row.Encoding != "":
		c.Encodings = append(c.Encodings, row.Encoding)
	case row.Database != nil:
		row.Database.Limit = -1
		c.Databases = append(c.Databases, row.Database)
	case row.Account != nil:
		u, err := readAccount(row.Account.Row)
		if err != nil {
			return err
		}
		u.Name, u.Host = row.Account.User, row.Account.Host
		c.Users = append(c.Users, u)
	case row.Client != nil:
		if db := c.database(row.Client.Database); db != nil {
			db.Clients = append(db.Clients, row.Client.User)
		}
	case row.Grant != nil:
		if u := c.user(address{Name: row.Grant.User, Host: row.Grant.Host}); u != nil {
			u.Privileges[row.Grant.Pattern] = append(u.Privileges[row.Grant.Pattern], row.Grant.Privilege)
		}
	case row.Access != nil:
		if u := c.user(address{Name: row.Access.User, Host: row.Access.Host}); u != nil {
			names := lists.Without(strings.Split(strings.ToUpper(row.Access.Privileges), ","), []string{""})
			u.accesses = append(u.accesses, access{Privileges: names, On: row.Access.On, database: row.Access.Database})
		}
	case row.Member != nil:
		if u := c.user(address{Name: row.Member.User, Host: row.Member.Host}); u != nil {
			u.roles = append(u.roles, row.Member.Role)
		}
	case row.Hold != nil:
		h := hold{How: row.Hold.How, Database: row.Hold.Database, Runs: row.Hold.Runs}
		if u := c.user(address{Name: row.Hold.User, Host: row.Hold.Host}); u != nil && !slices.Contains(u.Holds, h) {
			u.Holds = append(u.Holds, h)
		}
	}
	return nil
}

func (c *mariaClient) contents(ctx context.Context, database string) (*contents, error) {
	var read contents
	return &read, c.queryJSON(ctx, fmt.Sprintf(`SELECT JSON_OBJECT(
  'tables', (SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s),
  'others', (SELECT COUNT(*) FROM mysql.proc WHERE db = %[1]s) + (SELECT COUNT(*) FROM mysql.event WHERE db = %[1]s))`, quoteMariaText(database)), &read)
}

func (c *mariaClient) hasCollation(ctx context.Context, encoding, collation string) (bool, error) {
	if encoding == "" && strings.HasPrefix(collation, "uca1400") {
		encoding = "utf8mb4"
	}
	statement := "SET SESSION collation_server = " + quoteMariaText(collation)
	if encoding != "" {
		statement = "DO CONVERT('' USING " + quoteMariaText(encoding) + ") COLLATE " + quoteMariaText(collation)
	}
	_, err := c.query(ctx, statement)
	if errors.As(err, new(*statementError)) {
		return false, nil
	}
	return err == nil, err
}

func (*mariaClient) requirements(context.Context) (map[string][]string, error) {
	return nil, errPostgreSQLOnly
}

// quoteMariaName quotes an identifier for MariaDB, and quoteMariaText a string literal.
func quoteMariaName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func quoteMariaText(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `''`, "\x00", `\0`).Replace(text) + "'"
}
