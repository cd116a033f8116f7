package database

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/internal/lists"
)

// MariaDB cannot rename a database, so one RENAME TABLE exchanges all tables. Views, triggers, routines and events ("objects")
// cannot move. They are dropped before the rename, and the dump's objects are created after it.

// objectsExtension ends the name of the file that has the earlier objects, until the earlier tables are dumped, too.
const objectsExtension = ".objects.sql"

// endConnections returns a statement that disconnects a database's other clients. Error 1094 means that one has just left.
func endConnections(database string) string {
	return "EXECUTE IMMEDIATE " + quoteMariaText(`BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR 1094 DO 0;
FOR one IN (SELECT ID FROM information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID() AND DB = BINARY `+quoteMariaText(database)+`)
DO KILL one.ID; END FOR; END`)
}

func (c *mariaClient) dropScratch(ctx context.Context, name string) error {
	return c.change(ctx, endConnections(name), "DROP DATABASE IF EXISTS "+quoteMariaName(name))
}

// options returns the clauses of CREATE DATABASE and ALTER DATABASE.
func (d mariaDefinition) options() string {
	options := " COMMENT " + quoteMariaText(d.Comment)
	if d.Collation != "" {
		options += " CHARACTER SET " + quoteMariaText(d.Encoding) + " COLLATE " + quoteMariaText(d.Collation)
	}
	return options
}

// definitions returns the defaults of the database before and after the load.
func (l *loading) definitions() (present, wanted mariaDefinition, err error) {
	if len(l.Definition) > 0 {
		err = failed(json.Unmarshal(l.Definition, &wanted), "read its defaults")
	}
	now, declared := l.before.database(l.Name), databaseArgumentsOf(l.Declared)
	if now == nil {
		return wanted, wanted, err
	}
	declaresOtherEncoding := declared.encoding != "" && !mariaEngine{}.sameSetting(declared.encoding, wanted.Encoding)
	if wanted.Collation == "" || declared.collation != "" || declaresOtherEncoding {
		wanted.Encoding, wanted.Collation = now.Encoding, now.Collation
	}
	wanted.Comment = cmp.Or(now.Comment, wanted.Comment)
	return mariaDefinition{now.Encoding, now.Collation, now.Comment}, wanted, err
}

func (c *mariaClient) fillScratch(ctx context.Context, l *loading) error {
	_, wanted, err := l.definitions()
	if err != nil {
		return err
	}
	outline, err := splitMariaFile(l.Dump, io.Discard)
	if err != nil {
		return failed(err, "read %s", l.describeDump())
	}
	if l.Standalone {
		if l.definers, err = c.findDefiners(ctx, l.Name, outline.objects.String()); err != nil {
			return err
		}
	}
	name := quoteMariaName(l.Name)
	statements := []string{"CREATE DATABASE " + l.scratch + wanted.options(), "CREATE DATABASE IF NOT EXISTS " + name + wanted.options()}
	for _, sequence := range lists.Union(outline.sequences) {
		if strings.HasPrefix(sequence, name+".") { // the table cannot be created without it; the swap brings the real one
			statements = append(statements, "CREATE SEQUENCE IF NOT EXISTS "+sequence)
		}
	}
	if err := c.change(ctx, statements...); err != nil {
		return err
	}
	dumped := readerOf(func(to io.Writer) error {
		_, err := splitMariaFile(l.Dump, to)
		return err
	})
	defer dumped.Close()
	tables, err := c.withOwnRowEnds(ctx, dumped)
	if err != nil {
		return err
	}
	defer tables.Close()
	// The server must not refuse a row or a wide table that the database once took.
	const lenient = "SET check_constraint_checks = 0, innodb_strict_mode = 0;\n"
	cmd := c.loader(io.MultiReader(strings.NewReader(mariaDumpSession+lenient+"USE "+l.scratch+";\n"), tables))
	cmd.Timeout, cmd.Changes = restoreTimeout, false // an interrupt need not wait for the scratch database
	return c.runLoader(ctx, cmd, outline.size)
}

// readerOf returns the output of write, which runs beside the caller. Close the result to end write.
func readerOf(write func(io.Writer) error) io.ReadCloser {
	from, to := io.Pipe()
	go func() { to.CloseWithError(write(to)) }()
	return from
}

// mariaParts selects the tables and objects of a database, and the grants on its routines, which DROP would revoke.
// A view whose table is gone cannot be dumped. It must not stop the restore of that table, so it stays.
const mariaParts = `SELECT JSON_ARRAY(CASE WHEN TABLE_TYPE <> 'VIEW' THEN 'TABLE'
    WHEN BINARY TABLE_NAME IN (SELECT BINARY TABLE_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s) THEN 'VIEW'
    ELSE 'broken view' END, TABLE_NAME) FROM information_schema.TABLES WHERE TABLE_SCHEMA = %[1]s;
SELECT JSON_ARRAY('TRIGGER', TRIGGER_NAME) FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = %[1]s;
SELECT JSON_ARRAY(type, name) FROM mysql.proc WHERE db = %[1]s;
SELECT JSON_ARRAY('EVENT', name) FROM mysql.event WHERE db = %[1]s;
SELECT JSON_ARRAY('grant', CONCAT_WS(', ', QUOTE(Host), QUOTE(Db), QUOTE(User), QUOTE(Routine_name), QUOTE(Routine_type), QUOTE(Grantor),
  QUOTE(Proc_priv), 'NOW()')) FROM mysql.procs_priv WHERE Db = %[1]s`

// partsOf returns the names that mariaParts selects, by their type.
func (c *mariaClient) partsOf(ctx context.Context, database string) (map[string][]string, error) {
	return c.queryGroups(ctx, fmt.Sprintf(mariaParts, quoteMariaText(database)))
}

// An exchange replaces the tables and objects of a database.
type exchange struct {
	database   string
	from, to   string // the databases with the new tables, and for the present ones; "" to leave the tables
	objects    string
	definition mariaDefinition
	grants     []string // rows of mysql.procs_priv
}

// runExchange uses one session, which goes on if golem is killed.
func (c *mariaClient) runExchange(ctx context.Context, e exchange) error {
	present, err := c.partsOf(ctx, e.database)
	if err != nil {
		return err
	}
	name := quoteMariaName(e.database)
	statements := []string{"SET lock_wait_timeout = 60", "USE " + name, endConnections(e.database)}
	for _, sort := range []string{"EVENT", "VIEW", "FUNCTION", "PROCEDURE", "TRIGGER"} {
		for _, object := range present[sort] {
			statements = append(statements, fmt.Sprintf("DROP %s IF EXISTS %s", sort, quoteMariaName(object)))
		}
	}
	if e.from != "" {
		incoming, err := c.partsOf(ctx, e.from)
		if err != nil {
			return err
		}
		if moves := slices.Concat(tableMoves(present, e.database, e.to), tableMoves(incoming, e.from, e.database)); len(moves) > 0 {
			statements = append(statements, "RENAME TABLE "+strings.Join(moves, ", "))
		}
	}
	if len(e.grants) > 0 {
		statements = append(statements, "INSERT IGNORE INTO mysql.procs_priv VALUES ("+strings.Join(e.grants, "), (")+")", "FLUSH PRIVILEGES")
	}
	// Objects take the database's collation, and their SQL may change it.
	alter := "ALTER DATABASE " + name + e.definition.options() + ";\n"
	return c.runTrustingFunctions(ctx, mariaDumpSession+strings.Join(statements, ";\n")+";\n"+alter+e.objects+mariaDumpSession+alter)
}

// runTrustingFunctions runs a script that may create functions. A server with a binary log refuses a function that is not
// declared deterministic, even one that the script has just dropped. Only a global setting lifts that rule.
func (c *mariaClient) runTrustingFunctions(ctx context.Context, script string) error {
	const trust, distrust = "SET GLOBAL log_bin_trust_function_creators = 1", "SET GLOBAL log_bin_trust_function_creators = 0"
	needsTrust := false
	if strings.Contains(script, " FUNCTION ") {
		if err := c.queryJSON(ctx, "SELECT IF(@@log_bin AND NOT @@log_bin_trust_function_creators, 'true', 'false')", &needsTrust); err != nil {
			return err
		}
	}
	if needsTrust {
		script = trust + ";\n" + script + distrust + ";\n"
	}
	cmd := c.loader(nil)
	cmd.Stdin, cmd.StdinIsFile, cmd.Timeout = []byte(script), true, restoreTimeout
	_, err := c.do(ctx, cmd)
	if err != nil && needsTrust {
		if resetErr := c.change(ctx, distrust); troubleOf(resetErr) == nil { // a server that is down resets the setting when it starts
			return errors.Join(explainMaria(err), resetErr)
		}
	}
	return explainMaria(err)
}

func tableMoves(parts map[string][]string, from, to string) (clauses []string) {
	for _, table := range parts["TABLE"] {
		clauses = append(clauses, fmt.Sprintf("%s.%s TO %s.%[2]s", quoteMariaName(from), quoteMariaName(table), quoteMariaName(to)))
	}
	return clauses
}

// saveObjects writes the present objects to a file, if there are any.
func (c *mariaClient) saveObjects(ctx context.Context, l *loading, present map[string][]string) error {
	if len(slices.Concat(present["VIEW"], present["TRIGGER"], present["FUNCTION"], present["PROCEDURE"], present["EVENT"])) == 0 {
		return nil
	}
	_, err := l.save(ctx, l.savedPath(objectsExtension), nil, func(ctx context.Context, f *os.File) error {
		if _, _, err := c.dumpOptions(ctx, l.Name); err != nil { // the server may hide some of the objects
			return err
		}
		args := []string{"--no-data", "--routines", "--events"}
		for _, view := range present["broken view"] {
			args = append(args, "--ignore-table="+l.Name+"."+view)
		}
		var schema bytes.Buffer
		if err := c.runDump(ctx, &schema, append(args, "--", l.Name)...); err != nil {
			return err
		}
		outline, err := splitMariaDump(&schema, io.Discard)
		if err == nil {
			_, err = outline.objects.WriteTo(f)
		}
		return err
	})
	return failed(err, "save its views, triggers, routines and events")
}

func (c *mariaClient) swap(ctx context.Context, l *loading) (unchanged bool, err error) {
	ctx = context.WithoutCancel(ctx)
	was, wanted, definitionErr := l.definitions()
	outline, dumpErr := splitMariaFile(l.Dump, io.Discard)
	present, presentErr := c.partsOf(ctx, l.Name)
	waiting, scratchErr := c.contents(ctx, l.scratch)
	if err := cmp.Or(definitionErr, dumpErr, presentErr, scratchErr); err != nil {
		return false, err
	}
	forth := exchange{database: l.Name, objects: l.definers.replaceIn(outline.objects.String()), definition: wanted, grants: present["grant"]}
	hasMoved := outline.hasTables && waiting.Tables == 0 // in an earlier attempt
	if !hasMoved {
		forth.from, forth.to = l.scratch, l.aside()
		if err := c.saveObjects(ctx, l, present); err != nil {
			return true, err
		}
		if err := c.change(ctx, "CREATE DATABASE IF NOT EXISTS "+quoteMariaName(l.aside())); err != nil {
			return false, err
		}
	}
	switch err = c.runExchange(ctx, forth); {
	case err == nil:
		return false, c.dropScratch(ctx, l.scratch)
	case hasMoved || !l.HadData: // the tables stay: clients may have written to them, and another database's views may need them
		return false, err
	}
	if backErr := c.swapBack(ctx, l, exchange{database: l.Name, definition: was, grants: forth.grants}, outline.hasTables); backErr != nil {
		return false, fmt.Errorf("%w; its earlier data may be in the database %s and in %s: %w", err, l.aside(), l.dir, backErr)
	}
	// Clients may have written to the restored tables before they moved back to the scratch database.
	file, saveErr := c.saveDump(ctx, l, l.scratch, filepath.Join(l.dir, "failed-restore-"+l.Time+".sql.gz"), nil)
	if saveErr != nil {
		return false, fmt.Errorf("%w; rows written during the attempt are in the database %s, until the next attempt: %w", err, l.scratch, saveErr)
	}
	return true, fmt.Errorf("%w; rows written during the attempt are in %s", err, file)
}

// swapBack restores the earlier tables and objects after a failed exchange.
func (c *mariaClient) swapBack(ctx context.Context, l *loading, back exchange, dumpHasTables bool) error {
	objects, readErr := os.ReadFile(l.savedPath(objectsExtension))
	waiting, scratchErr := c.contents(ctx, l.scratch)
	earlier, asideErr := c.contents(ctx, l.aside())
	if err := cmp.Or(unlessMissing(readErr), scratchErr, asideErr); err != nil {
		return err
	}
	back.objects = string(objects)
	if earlier.Tables > 0 || (dumpHasTables && waiting.Tables == 0) {
		back.from, back.to = l.aside(), l.scratch
	}
	if err := c.runExchange(ctx, back); err != nil {
		return err
	}
	return errors.Join(c.dropScratch(ctx, l.aside()), unlessMissing(os.Remove(l.savedPath(objectsExtension))))
}

func (c *mariaClient) saveAside(ctx context.Context, l *loading) (string, error) {
	objects, err := os.ReadFile(l.savedPath(objectsExtension))
	if unlessMissing(err) != nil {
		return "", err
	}
	file, err := c.saveDump(ctx, l, l.aside(), l.savedPath(".sql.gz"), objects)
	if err != nil {
		return "", err
	}
	return file, unlessMissing(os.Remove(l.savedPath(objectsExtension)))
}

// saveDump writes a compressed dump of a database to a file, followed by the SQL in objects.
func (c *mariaClient) saveDump(ctx context.Context, l *loading, database, file string, objects []byte) (string, error) {
	return l.save(ctx, file, nil, func(ctx context.Context, f *os.File) error {
		return gzipped(f, func(plain io.Writer) error {
			if err := c.backUp(ctx, database, nil, plain, nil); err != nil {
				return err
			}
			_, err := plain.Write(objects)
			return err
		})
	})
}

// loadPostponed has nothing to do: MariaDB's load postpones no object.
func (*mariaClient) loadPostponed(context.Context, *loading) ([]Missing, error) { return nil, nil }
