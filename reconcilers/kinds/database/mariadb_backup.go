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
	"golem/reconcilers/host"
)

// mariadb-dump fails if a table was truncated or rebuilt since its snapshot. It does not notice that a table was renamed
// into another's place. So golem compares the tables before and after the dump.

// runDump is for a dump without the rows of an application.
func (c *mariaClient) runDump(ctx context.Context, to io.Writer, args ...string) error {
	return (&floatRelay{client: c}).runDump(ctx, to, args...)
}

func (r *floatRelay) runDump(ctx context.Context, to io.Writer, args ...string) error {
	args = append([]string{"--single-transaction", "--hex-blob", "--max-allowed-packet=1G"}, args...)
	return r.run(ctx, args, func(cmd *host.Command) { cmd.Sink, cmd.Timeout = to, restoreTimeout })
}

// backUp dumps a database. It reads the tables in apart first, outside the transaction, so that no change of them can fail the dump.
// It calls hasBegun, which may be nil, once that transaction has its snapshot.
func (c *mariaClient) backUp(ctx context.Context, database string, apart []string, to io.Writer, hasBegun func()) error {
	args, _, err := c.dumpOptions(ctx, database)
	if err != nil {
		return err
	}
	return c.withAllDigits(ctx, database, func(r *floatRelay) error {
		if len(apart) > 0 {
			if err := r.runDump(ctx, to, slices.Concat(args, []string{"--skip-single-transaction", "--skip-lock-tables", "--", database}, apart)...); err != nil {
				return err
			}
		}
		for _, table := range apart {
			args = append(args, "--ignore-table="+database+"."+table)
		}
		return r.runDump(ctx, &markWatcher{Writer: to, mark: "\nCREATE TABLE ", seen: hasBegun}, append(args, "--routines", "--events", "--", database)...)
	})
}

// backUpAtOneMoment is backUp, with the tables without transactions locked until the snapshot.
func (c *mariaClient) backUpAtOneMoment(ctx context.Context, attempt dumpAttempt, apart []string, to io.Writer) error {
	plain, err := c.plainTables(ctx, attempt.database)
	if err != nil {
		return err
	}
	if len(plain) == 0 || attempt.isUnlocked {
		return c.backUp(ctx, attempt.database, apart, to, nil)
	}
	lock, err := c.lockTables(ctx, attempt.database, plain)
	if err != nil {
		return err
	}
	err = c.backUp(ctx, attempt.database, lists.Union(apart, plain), to, lock.release)
	return cmp.Or(lock.close(), err)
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
	dump := func(to io.Writer) error { return c.backUpAtOneMoment(ctx, attempt, apart, to) }
	if attempt.compress {
		err = gzipped(to, dump)
	} else {
		err = dump(to)
	}
	if mariaLostTable().MatchString(stderrOf(err)) || errors.Is(err, errLockLost) {
		err = changeError{err}
	} else if err != nil && !errors.As(err, new(changeError)) {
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
