package database

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"golem/reconcilers/host"
)

// mariaDumpFacts is a query that runs before a dump. It asks whether the server can dump the history of versioned tables,
// which accounts are the DEFINER of functions that the database's views may call, and whether the server shortens answers.
const mariaDumpFacts = `SELECT JSON_OBJECT(
  'history', (SELECT COUNT(*) FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME = 'SYSTEM_VERSIONING_INSERT_HISTORY')
    * (SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_TYPE = 'SYSTEM VERSIONED'),
  'definers', (SELECT JSON_ARRAYAGG(DISTINCT definer) FROM mysql.proc WHERE db = %[1]s AND type = 'FUNCTION'
    AND EXISTS (SELECT 1 FROM information_schema.VIEWS WHERE TABLE_SCHEMA = %[1]s)),
  'limit', @@GLOBAL.sql_select_limit)`

// mariaLongestList selects an upper bound for the rows of each SHOW of mariadb-dump.
const mariaLongestList = `SELECT GREATEST(1,
  (SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s),
  (SELECT IFNULL(MAX(ORDINAL_POSITION), 0) FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %[1]s),
  (SELECT COUNT(*) FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = %[1]s),
  (SELECT COUNT(*) FROM mysql.proc WHERE db = %[1]s),
  (SELECT COUNT(*) FROM mysql.event WHERE db = %[1]s))`

// dumpOptions returns the options with which mariadb-dump writes all rows of a database, and the definers of mariaDumpFacts.
//
// mariadb-dump obeys the server's sql_select_limit, and has no option to set it. A LIMIT overrides it for the rows, but nothing
// does for the lists of tables and columns.
func (c *mariaClient) dumpOptions(ctx context.Context, database string) (options, definers []string, _ error) {
	var facts struct {
		History  int
		Definers []string
		Limit    uint64
	}
	if err := c.queryJSON(ctx, fmt.Sprintf(mariaDumpFacts, quoteMariaText(database)), &facts); err != nil {
		return nil, nil, err
	}
	if facts.History > 0 {
		options = append(options, "--dump-history")
	}
	if facts.Limit == math.MaxUint64 {
		return options, facts.Definers, nil
	}
	var longest uint64
	if err := c.queryJSON(ctx, fmt.Sprintf(mariaLongestList, quoteMariaText(database)), &longest); err != nil {
		return nil, nil, err
	}
	if longest > facts.Limit {
		return nil, nil, fmt.Errorf("the server's sql_select_limit of %d would hide tables, columns or routines from mariadb-dump. Raise it to %d or more",
			facts.Limit, longest)
	}
	return append(options, "--where=TRUE LIMIT "+allRows), facts.Definers, nil
}

// mariaDumpSession holds the session settings that precede the statements that golem adds to a dump.
const mariaDumpSession = "SET NAMES utf8mb4;\n" + mariaSession + mariaChecksumSession + ";\n"

func (c *mariaClient) dump(ctx context.Context, db databaseEntry, to io.Writer) error {
	args, definers, err := c.dumpOptions(ctx, db.Name)
	if err != nil {
		return err
	}
	name := quoteMariaName(db.Name)
	lend, withdraw := temporaryDefiners(db.Name, definers)
	_, err = fmt.Fprintf(to, "%sCREATE DATABASE %s CHARACTER SET %s COLLATE %s COMMENT %s;\n%s", mariaDumpSession,
		name, quoteMariaText(db.Encoding), quoteMariaText(db.Collation), quoteMariaText(loadingMark), lend)
	if err != nil {
		return err
	}
	args = append(args, "--routines", "--events", "--triggers", "--hex-blob", "--max-allowed-packet=1G", "--no-create-db", "--skip-dump-date")
	// Skip locks: inserts into a locked table fail if a column's default is a sequence, and a view without its definer cannot
	// be locked. The later comparison of checksums detects writes during the dump.
	args = append(args, "--skip-add-locks", "--skip-lock-tables")
	err = c.withAllDigits(ctx, db.Name, func(r *floatRelay) error {
		return r.run(ctx, append(args, "--databases", "--", db.Name), func(cmd *host.Command) { cmd.Sink, cmd.Awaited = to, true })
	})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(to, "%s%sALTER DATABASE %s COMMENT %s;\n", mariaDumpSession, withdraw, name, quoteMariaText(db.Comment))
	return err
}

// temporaryDefiners returns SQL that creates a locked account for each missing definer, and SQL that drops these accounts.
// MariaDB cannot create a view that calls a function whose definer is missing.
func temporaryDefiners(database string, definers []string) (create, drop string) {
	for i, definer := range definers {
		name, from, _ := strings.CutLast(definer, "@")
		if from == "" {
			continue // a role
		}
		user := address{Name: name, Host: from}
		missing := fmt.Sprintf("@golem_missing_%d", i)
		create += fmt.Sprintf("SET %s = NOT EXISTS (SELECT 1 FROM mysql.global_priv %s);\n%s;\n%s;\n", missing, rowOf(user),
			executeIf(missing, "CREATE USER "+accountOf(user)+" IDENTIFIED VIA unix_socket ACCOUNT LOCK"),
			executeIf(missing, fmt.Sprintf("GRANT EXECUTE ON %s.* TO %s", quoteMariaName(patternOf(database)), accountOf(user))))
		drop += executeIf(missing, "DROP USER "+accountOf(user)) + ";\n"
	}
	return create, drop
}

// loader returns the command that runs the SQL from source. It preserves the comments in routines.
func (c *mariaClient) loader(source io.Reader) host.Command {
	cmd := c.session()
	cmd.Argv = append(cmd.Argv, "--comments")
	cmd.Source, cmd.Changes, cmd.ClipOutput = source, true, true
	return cmd
}

func (c *mariaClient) restore(ctx context.Context, from io.Reader, size int64) error {
	dump, err := c.withOwnRowEnds(ctx, from)
	if err != nil {
		return err
	}
	defer dump.Close()
	return c.runLoader(ctx, c.loader(dump), size)
}

// runLoader loads a dump. It raises max_allowed_packet for a larger dump, because a row can be twice as long in SQL.
// A session copies that limit when it connects, so the load's first statement can already reset the global value.
func (c *mariaClient) runLoader(ctx context.Context, cmd host.Command, size int64) error {
	var limit int64
	if err := c.queryJSON(ctx, "SELECT @@GLOBAL.max_allowed_packet", &limit); err != nil {
		return err
	}
	if size < limit {
		_, err := c.do(ctx, cmd)
		return explainMaria(err)
	}
	if err := c.change(ctx, "SET GLOBAL max_allowed_packet = 1024 * 1024 * 1024"); err != nil {
		return err
	}
	lower := fmt.Sprintf("SET GLOBAL max_allowed_packet = %d", limit)
	cmd.Source = io.MultiReader(strings.NewReader(lower+";\n"), cmd.Source)
	if _, err := c.do(ctx, cmd); err != nil {
		if lowerErr := c.change(ctx, lower); troubleOf(lowerErr) == nil { // a server that is down resets the limit when it starts
			return errors.Join(explainMaria(err), lowerErr)
		}
		return explainMaria(err)
	}
	return nil
}
