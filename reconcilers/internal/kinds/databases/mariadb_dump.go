package databases

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// mariaDumpFacts is a query that runs before a dump. It asks whether the server can dump the history of versioned tables,
// and which accounts are the DEFINER of functions that the database's views may call.
const mariaDumpFacts = `SELECT JSON_OBJECT(
  'history', (SELECT COUNT(*) FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME = 'SYSTEM_VERSIONING_INSERT_HISTORY')
    * (SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_TYPE = 'SYSTEM VERSIONED'),
  'definers', (SELECT JSON_ARRAYAGG(DISTINCT definer) FROM mysql.proc WHERE db = %[1]s AND type = 'FUNCTION'
    AND EXISTS (SELECT 1 FROM information_schema.VIEWS WHERE TABLE_SCHEMA = %[1]s)))`

// mariaDumpSession holds the session settings that precede the statements that golem adds to a dump.
const mariaDumpSession = "SET NAMES utf8mb4;\n" + mariaSession + mariaChecksumSession + ";\n"

func (c *mariaClient) dump(ctx context.Context, db databaseEntry, to io.Writer) error {
	var facts struct {
		History  int
		Definers []string
	}
	if err := c.queryJSON(ctx, fmt.Sprintf(mariaDumpFacts, quoteMariaText(db.Name)), &facts); err != nil {
		return err
	}
	name := quoteMariaName(db.Name)
	lend, withdraw := temporaryDefiners(db.Name, facts.Definers)
	_, err := fmt.Fprintf(to, "%sCREATE DATABASE %s CHARACTER SET %s COLLATE %s COMMENT %s;\n%s", mariaDumpSession,
		name, quoteMariaText(db.Encoding), quoteMariaText(db.Collation), quoteMariaText(loadingMark), lend)
	if err != nil {
		return err
	}
	args := []string{"--routines", "--events", "--triggers", "--hex-blob", "--max-allowed-packet=1G", "--no-create-db", "--skip-dump-date"}
	// Skip locks: inserts into a locked table fail if a column's default is a sequence, and a view without its definer cannot
	// be locked. The later comparison of checksums detects writes during the dump.
	args = append(args, "--skip-add-locks", "--skip-lock-tables")
	if facts.History > 0 {
		args = append(args, "--dump-history")
	}
	cmd := c.command("mariadb-dump", append(args, "--databases", "--", db.Name)...)
	cmd.Sink, cmd.Awaited = to, true
	if _, err := c.do(ctx, cmd); err != nil {
		return explainMaria(err)
	}
	_, err = fmt.Fprintf(to, "%s%sALTER DATABASE %s COMMENT %s;\n", mariaDumpSession, withdraw, name, quoteMariaText(db.Comment))
	return err
}

// temporaryDefiners returns SQL that creates a locked account for each missing definer, and SQL that drops these accounts.
// MariaDB cannot create a view that calls a function whose definer is missing.
func temporaryDefiners(database string, definers []string) (create, drop string) {
	for i, definer := range definers {
		name, from, _ := port.CutLast(definer, '@')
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
	return c.runLoader(ctx, c.loader(from), size)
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
