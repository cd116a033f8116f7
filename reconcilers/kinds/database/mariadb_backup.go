package database

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"golang.org/x/sys/unix"

	"golem/internal/lists"
	"golem/internal/pattern"
)

// mariadb-dump fails if a table was truncated or rebuilt since its snapshot. It does not notice that a table was renamed
// into another's place. So golem compares the tables before and after the dump.

func (c *mariaClient) runDump(ctx context.Context, to io.Writer, args ...string) error {
	cmd := c.command("mariadb-dump", append([]string{"--single-transaction", "--hex-blob", "--max-allowed-packet=1G"}, args...)...)
	cmd.Sink, cmd.Timeout = to, restoreTimeout
	_, err := c.do(ctx, cmd)
	return explainMaria(err)
}

// backUp dumps a database. It reads the tables in apart first, outside the transaction, so that no change of them can fail the dump.
func (c *mariaClient) backUp(ctx context.Context, database string, apart []string, to io.Writer) error {
	args, _, err := c.dumpOptions(ctx, database)
	if err != nil {
		return err
	}
	if len(apart) > 0 {
		if err := c.runDump(ctx, to, slices.Concat(args, []string{"--skip-single-transaction", "--skip-lock-tables", "--", database}, apart)...); err != nil {
			return err
		}
	}
	for _, table := range apart {
		args = append(args, "--ignore-table="+database+"."+table)
	}
	return c.runDump(ctx, to, append(args, "--routines", "--events", "--", database)...)
}

// gzipped compresses the output of a program.
func gzipped(to io.Writer, run func(io.Writer) error) error {
	return throughPipe(run, func(plain io.Reader) error {
		packed := gzip.NewWriter(to)
		_, err := io.Copy(packed, plain)
		return errors.Join(err, packed.Close())
	})
}

// mariaLostTable matches the errors of a mariadb-dump whose table was rebuilt (1412), dropped (1146) or part of a deadlock (1213).
var mariaLostTable = pattern.Of(`(Error |error: |\()(1412|1146|1213)\b|Couldn't (find table|read status information)`)

func (c *mariaClient) attemptDump(ctx context.Context, attempt dumpAttempt, to io.Writer) ([]string, error) {
	before, err := c.innoDBTables(ctx, attempt.database)
	if err != nil {
		return nil, err
	}
	apart := among(attempt.excused, slices.Collect(maps.Keys(before)))
	dump := func(to io.Writer) error { return c.backUp(ctx, attempt.database, apart, to) }
	if attempt.compress {
		err = gzipped(to, dump)
	} else {
		err = dump(to)
	}
	if mariaLostTable().MatchString(stderrOf(err)) {
		err = changeError{err}
	} else if err != nil {
		return nil, err
	}
	now, listErr := c.innoDBTables(ctx, attempt.database)
	return lists.Union(apart, now.changedSince(before, err != nil)), cmp.Or(listErr, err)
}

// mariaInnoDBTables selects a row for each InnoDB table, or for each of its partitions. It omits the tables of full-text indexes.
const mariaInnoDBTables = `SELECT JSON_OBJECT('name', CONVERT(CONVERT(BINARY SUBSTRING_INDEX(file, '/', -1) USING filename) USING utf8mb4),
  'definition', CONCAT(@@datadir, file, '.frm'), 'id', TABLE_ID)
FROM (SELECT SUBSTRING_INDEX(NAME, '#', 1) file, TABLE_ID FROM information_schema.INNODB_SYS_TABLES) all_tables
WHERE BINARY SUBSTRING_INDEX(file, '/', 1) = BINARY CONVERT(%s USING filename) AND file NOT RLIKE '/(FTS_[0-9a-f]{16}_.*)?$'
ORDER BY TABLE_ID`

// An innoDBTable identifies a table's storage.
type innoDBTable struct {
	ids []uint64 // one for each partition; TRUNCATE and a rebuild give new ones
	// defined is the ctime of the table's .frm file, which each RENAME and ALTER changes; 0 if golem cannot read it.
	defined int64
}

// innoDBTables maps the names of a database's tables to their storage.
type innoDBTables map[string]innoDBTable

func (c *mariaClient) innoDBTables(ctx context.Context, database string) (innoDBTables, error) {
	out, err := c.queryRows(ctx, fmt.Sprintf(mariaInnoDBTables, quoteMariaText(database)))
	tables := innoDBTables{}
	for rows := json.NewDecoder(bytes.NewReader(out)); err == nil && rows.More(); {
		var row struct {
			Name, Definition string
			ID               uint64
		}
		err = failed(rows.Decode(&row), "read the answer of mariadb")
		table := innoDBTable{ids: append(tables[row.Name].ids, row.ID)}
		var st unix.Stat_t
		if unix.Stat(row.Definition, &st) == nil {
			table.defined = st.Ctim.Nano()
		}
		tables[row.Name] = table
	}
	return tables, err
}

// changedSince lists the tables that a dump may have read under another's name. A table that was only truncated counts
// if the dump has failed; otherwise the dump had read that table before.
func (now innoDBTables) changedSince(before innoDBTables, dumpFailed bool) (changed []string) {
	earlierName := map[uint64]string{}
	for name, table := range before {
		for _, id := range table.ids {
			earlierName[id] = name
		}
	}
	for name, table := range now {
		was, existed := before[name]
		isRenamed := slices.ContainsFunc(table.ids, func(id uint64) bool { return cmp.Or(earlierName[id], name) != name })
		isRedefined := existed && table.defined != was.defined
		isRebuilt := existed && !slices.Equal(table.ids, was.ids)
		rebuildCounts := isRebuilt && (dumpFailed || table.defined == 0)
		if isRenamed || isRedefined || rebuildCounts {
			changed = append(changed, name)
		}
	}
	slices.Sort(changed)
	return changed
}

// mariaWeakParts selects the tables without transactions, and the FLOAT columns without a fixed number of decimals.
const mariaWeakParts = `SELECT JSON_ARRAY(ENGINE, TABLE_NAME) FROM information_schema.TABLES
WHERE TABLE_SCHEMA = %s AND ENGINE IN ('MyISAM', 'Aria') AND TABLE_TYPE <> 'SEQUENCE';
SELECT JSON_ARRAY('FLOAT', CONCAT(TABLE_NAME, '.', COLUMN_NAME)) FROM information_schema.COLUMNS
WHERE TABLE_SCHEMA = %[1]s AND DATA_TYPE = 'float' AND NUMERIC_SCALE IS NULL AND IS_GENERATED = 'NEVER'
  AND BINARY TABLE_NAME NOT IN (SELECT BINARY TABLE_NAME FROM information_schema.VIEWS WHERE TABLE_SCHEMA = %[1]s)`

func (c *mariaClient) dumpWarnings(ctx context.Context, database string) (warnings []string, err error) {
	weak, err := c.queryGroups(ctx, fmt.Sprintf(mariaWeakParts, quoteMariaText(database)))
	for _, engine := range []string{"MyISAM", "Aria"} {
		if tables := lists.Union(weak[engine]); len(tables) > 0 {
			warnings = append(warnings, fmt.Sprintf("may have %s from another moment than the other tables. Change the engine: ALTER TABLE … ENGINE=InnoDB",
				named(engine+" table", tables)))
		}
	}
	if columns := lists.Union(weak["FLOAT"]); len(columns) > 0 {
		warnings = append(warnings, fmt.Sprintf("rounds %s to six digits. Change the type: ALTER TABLE … MODIFY … DOUBLE", named("FLOAT column", columns)))
	}
	return warnings, err
}
