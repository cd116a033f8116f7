package database

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// The server prints a FLOAT with six digits, and a DOUBLE with all. mariadb-dump has no option for that, and no second session can
// share its snapshot. So it reaches the server through a relay, which adds CAST(… AS DOUBLE) to its queries for rows.

// mariaFloats selects the FLOAT columns whose values a dump has. One with a fixed number of decimals prints them all.
const mariaFloats = `SELECT JSON_ARRAY(TABLE_NAME, COLUMN_NAME) FROM information_schema.COLUMNS
WHERE TABLE_SCHEMA = %s AND DATA_TYPE = 'float' AND NUMERIC_SCALE IS NULL AND IS_GENERATED = 'NEVER'
  AND BINARY TABLE_NAME IN (SELECT BINARY TABLE_NAME FROM information_schema.TABLES
    WHERE TABLE_SCHEMA = %[1]s AND ENGINE IN ('InnoDB', 'MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE', 'ROCKSDB'))
ORDER BY ORDINAL_POSITION`

// A floatRelay runs the mariadb-dump commands of one dump.
type floatRelay struct {
	client  *mariaClient
	columns map[string][]string // by table
	isCast  map[string]bool     // by table
}

// withAllDigits calls dump, which must read all tables of a database through the relay. It fails if a FLOAT may be rounded.
func (c *mariaClient) withAllDigits(ctx context.Context, database string, dump func(*floatRelay) error) error {
	query := fmt.Sprintf(mariaFloats, quoteMariaText(database))
	before, err := c.queryGroups(ctx, query)
	if err != nil {
		return err
	}
	relay := &floatRelay{client: c, columns: before, isCast: map[string]bool{}}
	if err := dump(relay); err != nil || len(before) == 0 {
		return err
	}
	now, err := c.queryGroups(ctx, query)
	if err != nil {
		return err
	}
	for _, table := range slices.Sorted(maps.Keys(before)) {
		if columns, exists := now[table]; exists && (!relay.isCast[table] || !slices.Equal(columns, before[table])) {
			return changeError{fmt.Errorf("the dump may lack digits of the FLOAT columns of %s: the table has changed, or golem does not know this mariadb-dump", printable(table))}
		}
	}
	return nil
}

// run runs mariadb-dump. finish sets the command's output and limits.
func (r *floatRelay) run(ctx context.Context, args []string, finish func(*host.Command)) (err error) {
	if len(r.columns) > 0 {
		socket, end, listenErr := r.listen(ctx)
		if listenErr != nil {
			return failed(listenErr, "relay the queries of mariadb-dump")
		}
		defer func() { err = errors.Join(err, end()) }()
		args = append([]string{"--socket=" + socket, "--skip-ssl"}, args...)
	}
	cmd := r.client.command("mariadb-dump", args...)
	finish(&cmd)
	_, err = r.client.do(ctx, cmd)
	return explainMaria(err)
}

// listen relays one connection. Only golem's user can reach the socket, since the server takes its client for that user.
func (r *floatRelay) listen(ctx context.Context) (socket string, end func() error, _ error) {
	var servers string
	if err := r.client.queryJSON(ctx, "SELECT JSON_QUOTE(@@socket)", &servers); err != nil {
		return "", nil, err
	}
	dir, err := os.MkdirTemp("/tmp", "golem-dump-") // a socket's path has about 100 bytes at most
	if err != nil {
		return "", nil, err
	}
	socket = filepath.Join(dir, "socket")
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", socket)
	if err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(dir))
	}
	ended := make(chan error, 1)
	go func() {
		client, err := listener.Accept()
		if removeErr := os.RemoveAll(dir); err != nil { // mariadb-dump has ended without a connection, and says why
			ended <- removeErr
			return
		}
		defer client.Close()
		ended <- r.relay(ctx, client, cmp.Or(r.client.path, servers))
	}()
	return socket, func() error {
		_ = listener.Close() // it only ends the wait for a connection
		return <-ended
	}, nil
}

// relay returns once either side has closed its connection. mariadb-dump reports one that broke.
func (r *floatRelay) relay(ctx context.Context, client net.Conn, socket string) error {
	server, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return err
	}
	defer server.Close()
	go func() {
		_, _ = io.Copy(client, server)
		client.Close()
	}()
	_ = r.copyPackets(server, bufio.NewReader(client))
	return nil
}

// copyPackets copies a client's packets. Each has three bytes with its length, and its number within its command.
func (r *floatRelay) copyPackets(to io.Writer, from io.Reader) error {
	const query = "\x03"
	for head := make([]byte, 4); ; {
		if _, err := io.ReadFull(from, head); err != nil {
			return err
		}
		body := make([]byte, int(head[0])|int(head[1])<<8|int(head[2])<<16)
		if _, err := io.ReadFull(from, body); err != nil {
			return err
		}
		if sql, isQuery := strings.CutPrefix(string(body), query); isQuery && head[3] == 0 {
			body = []byte(query + r.cast(sql))
		}
		if _, err := to.Write(append([]byte{byte(len(body)), byte(len(body) >> 8), byte(len(body) >> 16), head[3]}, body...)); err != nil {
			return err
		}
	}
}

var (
	// selectsRows has the columns and the table of mariadb-dump's query for rows.
	selectsRows = pattern.Of(`^SELECT /\*!40001 SQL_NO_CACHE \*/ ((?:(?:` + mariaName + `|\w+)(?:, ?)?)+) FROM (` + mariaName + `)`)
	quotedName  = pattern.Of(mariaName)
)

// cast returns a query of mariadb-dump that selects each FLOAT as a DOUBLE.
func (r *floatRelay) cast(sql string) string {
	at := selectsRows().FindStringSubmatchIndex(sql)
	if at == nil {
		return sql
	}
	table, count := unquoteMariaName(sql[at[4]:at[5]]), 0
	list := quotedName().ReplaceAllStringFunc(sql[at[2]:at[3]], func(column string) string {
		if !slices.Contains(r.columns[table], unquoteMariaName(column)) {
			return column
		}
		count++
		return "CAST(" + column + " AS DOUBLE)"
	})
	r.isCast[table] = count == len(r.columns[table])
	return sql[:at[2]] + list + sql[at[3]:]
}
