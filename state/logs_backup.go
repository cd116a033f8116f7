package state

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file handles logs for Check, Copy and Restore.

// openWithRetry opens a log that a concurrent run may be writing or deleting. If the log seems damaged, it reads
// the journal's rows again and retries once.
func (l Logs) openWithRetry(c *conn, name LogName, expected func(*conn) (logRows, error)) (*os.File, logSum, error) {
	rows, err := expected(c)
	if err != nil {
		return nil, logSum{}, err
	}
	f, header, err := l.open(name, rows)
	if err == nil {
		return f, header, nil
	}
	now := l.store
	if !now.isLocked {
		r, err := Read(l.journalPath, Options{})
		if err != nil {
			return nil, header, err
		}
		defer r.Close()
		now = &r.store
	}
	if rows, err = read(now, expected); err != nil {
		return nil, header, err
	}
	f, header, err = l.open(name, rows)
	return f, header, now.Logs().Explain(name, err)
}

// list returns the names of all logs that are on disk or in the result of expected. It also returns that result.
func (l Logs) list(c *conn, expected func(*conn) (logRows, error)) ([]LogName, logRows, error) {
	names, err1 := l.Names()
	rows, err2 := expected(c)
	names = slices.AppendSeq(names, maps.Keys(rows))
	slices.Sort(names)
	return slices.Compact(names), rows, errors.Join(err1, err2)
}

// expectedLogs is like readLogRows, but adds an empty row for each upgrade in the ledger that should have a log and has
// no row. Older releases wrote no rows.
func expectedLogs(c *conn) (logRows, error) {
	rows, err1 := readLogRows(c)
	upgrades, err2 := querySet[int64](c, `SELECT CAST(resource AS INTEGER) FROM ledger
		WHERE sort = ? AND json_valid(body) AND body ->> 'unwatched' IS NULL`, UpgradeSort)
	for number := range upgrades {
		if _, hasRow := rows[UpgradeLog(number)]; !hasRow {
			rows[UpgradeLog(number)] = logSum{}
		}
	}
	return rows, errors.Join(err1, err2)
}

// check adds a finding for each log that is missing or damaged, or that belongs to another journal.
func (l Logs) check(k *checker) error {
	names, rows, err := l.list(k.c, expectedLogs)
	if err != nil || len(names) == 0 {
		return err
	}
	needs, err := readLogRetention(k.c, 0)
	if err != nil {
		return err
	}
	for _, name := range names {
		if needs.isForeign(name, rows) {
			k.addFinding(Litter, "file "+l.File(name), "the journal has no such upgrade")
			continue
		}
		f, _, err := l.openWithRetry(k.c, name, expectedLogs)
		if f != nil {
			err = f.Close()
		}
		if lost, ok := errors.AsType[*LogError](err); ok {
			k.addFinding(Damage, "log "+lost.File, "it %s; %s", lost.Why, lost.Hint())
		} else if err != nil {
			return err
		}
	}
	return nil
}

// backupLogPrefix starts a log's name in a backup. The name equals the default one on disk, so that plain tar can
// restore a single log.
const backupLogPrefix = backupDatabaseName + logInfix

// addToBackup adds the logs to a backup. A lost or damaged log is an error, because this backup may replace one that
// has the log intact.
func (l Logs) addToBackup(c *conn, add func(name string, size int64, from io.Reader) error) error {
	names, rows, err := l.list(c, readLogRows)
	if err != nil || len(names) == 0 {
		return err
	}
	needs, err := readLogRetention(c, 0)
	if err != nil {
		return err
	}
	for _, name := range slices.DeleteFunc(names, func(name LogName) bool { return needs.isForeign(name, rows) }) {
		f, header, err := l.openWithRetry(c, name, readLogRows)
		if err != nil {
			return err
		}
		if f == nil {
			continue // a run has dropped it meanwhile
		}
		var head []byte // use the header that was read before Stat, since the log may be growing
		if header.Size > 0 {
			head = header.header()
		}
		st, err := f.Stat()
		if err == nil {
			rest := io.NewSectionReader(f, int64(len(head)), st.Size()-int64(len(head)))
			err = add(backupLogPrefix+string(name), st.Size(), io.MultiReader(bytes.NewReader(head), rest))
		}
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// stagedLogs returns the temporary location for a backup's logs, until the whole backup is verified.
func stagedLogs(journal string) Logs { return LogsBeside(journal + ".new-logs") }

// logNameInBackup returns the name of the log in a tar entry; "" if the entry is not a log.
func logNameInBackup(member string) LogName {
	if name, ok := strings.CutPrefix(member, backupLogPrefix); ok && LogName(name).stepID() != 0 {
		return LogName(name)
	}
	return ""
}

func (l Logs) unpack(name LogName, from io.Reader) error {
	f, err := os.OpenFile(l.File(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, from)
	return errors.Join(err, f.Sync(), f.Close())
}

// installStagedLogs verifies the staged logs against the backup's database, and then moves them beside the journal.
func installStagedLogs(journal, database, archive string) error {
	c, err := connect(journal, database, "mode=ro&immutable=1"+readerParams)
	if err != nil {
		return err
	}
	defer c.close()
	staged := stagedLogs(journal)
	names, err1 := staged.Names()
	rows, err2 := readLogRows(c)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for _, name := range names {
		f, _, err := staged.open(name, rows)
		if lost, ok := errors.AsType[*LogError](err); ok {
			return &CopyError{archive, "its log " + string(name) + " " + lost.Why}
		}
		if err != nil {
			return err
		}
		f.Close()
	}
	for _, name := range names {
		if err := os.Rename(staged.File(name), LogsBeside(journal).File(name)); err != nil {
			return err
		}
	}
	return syncPath(filepath.Dir(journal))
}
