package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// A log is a file beside the journal. While golem watches a command, it saves there the original of each file that the
// command changes (docs/design/journal.md). A row in the meta table tracks the log from before the command starts until no undo needs
// it. The file is created before its row and, unless the disk is full, removed after it. A row without a file therefore
// means a lost log, not a crash.

// UpgradeSort is the Sort of an upgrade's steps and ledger entries. Such an entry's Resource is a step id, and that
// step's log is kept for as long as the entry exists.
const UpgradeSort = "upgrade"

// A LogName identifies a log. It has the form PREFIX-STEP or PREFIX-STEP.SUFFIX.
type LogName string

// StepLog names the log of a step.
func StepLog(step int64) LogName { return LogName(fmt.Sprint("step-", step)) }

// UndoLog names the log of a step's undo.
func UndoLog(step int64) LogName { return StepLog(step) + ".undo" }

// CommandLog names the log of a step that runs a command directly on the host (a live command).
func CommandLog(step int64) LogName { return LogName(fmt.Sprint("command-", step)) }

// UpgradeLog names the log of an upgrade, which stays while the ledger has the upgrade.
func UpgradeLog(step int64) LogName { return LogName(fmt.Sprint("upgrade-", step)) }

// StepFile names an extra file that a step's undo needs, like a package archive. The file has no row in the meta table,
// and is deleted with the step's log.
func StepFile(step int64, name string) LogName { return StepLog(step) + "." + LogName(name) }

// stepID returns the step id in the name; 0 if the name is not valid.
func (n LogName) stepID() int64 {
	_, rest, _ := strings.Cut(string(n), "-")
	number, suffix, _ := strings.Cut(rest, ".")
	step, err := strconv.ParseInt(number, 10, 64)
	isKnown := n.isLogOf(step) || n == StepFile(step, suffix)
	if err != nil || !isKnown || strings.Contains(suffix, "/") {
		return 0
	}
	return step
}

func (n LogName) isLogOf(step int64) bool {
	switch n {
	case StepLog(step), UndoLog(step), CommandLog(step), UpgradeLog(step):
		return true
	}
	return false
}

// A LogError reports a missing, truncated or corrupt log.
type LogError struct {
	File, Why      string
	abandonCommand string // the golem command that abandons the undo which needs the log
}

func (e *LogError) Error() string { return "read the originals: the log " + e.File + " " + e.Why }

// Hint suggests restoring the log or abandoning the undo.
func (e *LogError) Hint() string {
	hint := "restore that file from a backup and try again"
	if e.abandonCommand != "" {
		hint += "; or give up this undo and leave the host as it is: " + e.abandonCommand
	}
	return hint
}

// Logs gives access to the log files of one journal.
type Logs struct {
	journalPath string   // the journal's path as it was given, which may be a link
	store       *store   // nil: there is no database
	writer      *Journal // nil if the journal is read-only
}

// Logs returns the journal's logs, for reading.
func (s *store) Logs() Logs { return Logs{journalPath: s.unresolvedPath, store: s} }

// Logs returns the journal's logs.
func (j *Journal) Logs() Logs { return Logs{journalPath: j.unresolvedPath, store: &j.store, writer: j} }

// LogsBeside returns the logs of a journal without opening its database, so a missing log cannot be detected.
func LogsBeside(journal string) Logs { return Logs{journalPath: journal} }

// File returns the path of a log.
func (l Logs) File(name LogName) string { return l.journalPath + logInfix + string(name) }

// Names lists the logs and step files that are on the disk.
func (l Logs) Names() ([]LogName, error) {
	entries, err := os.ReadDir(filepath.Dir(l.journalPath))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []LogName
	for _, e := range entries {
		if name, ok := strings.CutPrefix(e.Name(), filepath.Base(l.journalPath)+logInfix); ok && LogName(name).stepID() != 0 {
			names = append(names, LogName(name))
		}
	}
	return names, wrap(err, "list the logs")
}

// logRows maps logs to the length and checksum that the meta table has for them.
type logRows map[LogName]logSum

func readLogRows(c *conn) (logRows, error) {
	rows := logRows{}
	return rows, c.query(func(scan scanner) error {
		var name, value string
		if err := scan(&name, &value); err != nil {
			return err
		}
		var sum logSum
		if err := json.Unmarshal([]byte(value), &sum); err != nil {
			return c.damagedError("the row "+name+" cannot be decoded", err)
		}
		rows[LogName(strings.TrimPrefix(name, logRowPrefix))] = sum
		return nil
	}, "SELECT name, value FROM meta WHERE name GLOB '"+logRowPrefix+"*'")
}

func (l Logs) storedSums() (logRows, error) {
	if l.store == nil {
		return nil, nil
	}
	return read(l.store, readLogRows)
}

func (tx *Tx) setLogRow(name LogName, sum logSum) error {
	text, err := json.Marshal(sum)
	if err != nil {
		return err
	}
	return tx.SetMeta(logRowPrefix+string(name), string(text))
}

func (tx *Tx) deleteLogRow(name LogName) error {
	_, err := tx.c.exec("DELETE FROM meta WHERE name = ?", logRowPrefix+string(name))
	return wrap(err, "forget the log %s", name)
}

// open opens and verifies a log, and returns the sum in its header. The file is nil if the log was never created.
func (l Logs) open(name LogName, rows logRows) (*os.File, logSum, error) {
	stored, hasRow := rows[name]
	f, err := os.OpenFile(l.File(name), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !hasRow:
		return nil, logSum{}, nil
	case errors.Is(err, fs.ErrNotExist):
		return nil, logSum{}, &LogError{File: l.File(name), Why: "is missing"}
	case err != nil:
		return nil, logSum{}, toLogError(l.File(name), err)
	}
	header, err := verifyLog(f, stored)
	if err != nil {
		f.Close()
		return nil, header, toLogError(l.File(name), err)
	}
	return f, header, nil
}

// toLogError converts a path error to a LogError, unless it is about permissions.
func toLogError(file string, err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && !errors.Is(err, fs.ErrPermission) {
		return &LogError{File: file, Why: "cannot be read: " + failed.Err.Error()}
	}
	return err
}

// Verify reports whether a log was created. It returns a LogError if the log is now missing, truncated or corrupt.
func (l Logs) Verify(name LogName) (isBegun bool, err error) {
	rows, err := l.storedSums()
	if err != nil {
		return false, err
	}
	f, _, err := l.open(name, rows)
	if f == nil {
		return false, l.Explain(name, err)
	}
	return true, f.Close()
}

// Explain adds to a LogError the command that abandons the undo. Other errors are returned unchanged.
func (l Logs) Explain(name LogName, err error) error {
	lost, ok := errors.AsType[*LogError](err)
	if !ok || l.store == nil {
		return err
	}
	var unread error
	if lost.abandonCommand, unread = read(l.store, name.abandonCommand); unread != nil {
		return errors.Join(err, unread)
	}
	return err
}

// abandonCommand returns the golem command that abandons the undo which needs the log; "" if there is none.
func (n LogName) abandonCommand(c *conn) (command string, err error) {
	_, err = c.queryRow([]any{&command}, `SELECT coalesce(
		(SELECT 'golem confirm' FROM pending p JOIN steps s ON s.run = p.run WHERE s.id = ?1),
		(SELECT 'golem state forget ' || resource FROM ledger
			WHERE sort = ?2 AND resource = CAST(?1 AS TEXT) AND ?1 NOT IN (SELECT step FROM owed)),
		(SELECT 'golem state forget ' || key FROM step_glyphs WHERE step = ?1 AND position = 0),
		(SELECT 'golem state forget ' || resource FROM steps WHERE id = ?1), '')`, n.stepID(), UpgradeSort)
	return command, err
}

// Begin creates a log, or verifies it if it exists, and returns its path for a command to append to.
func (l Logs) Begin(name LogName) (file string, err error) {
	file = l.File(name)
	if isBegun, err := l.Verify(name); err != nil || isBegun {
		return file, err
	}
	empty := logSum{Size: headerSize}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", fmt.Errorf("begin a log: %w", err)
	}
	_, err = f.Write(empty.header())
	if err = errors.Join(err, f.Sync(), f.Close(), syncPath(filepath.Dir(file))); err != nil {
		return "", fmt.Errorf("begin a log: %w", errors.Join(err, removeIfExists(file)))
	}
	if l.writer != nil {
		err = l.writer.Do(func(tx *Tx) error { return tx.setLogRow(name, empty) })
	}
	if errors.Is(err, ErrFull) { // an undo must run on a full disk, too; ClearLogs writes the row later
		return file, nil
	}
	return file, wrap(err, "begin the log %s", file)
}

// Drop removes logs and their rows, as if they had never been created.
func (l Logs) Drop(names ...LogName) error {
	if l.writer != nil {
		if err := l.writer.updateLogRows(nil, names); err != nil {
			return err
		}
	}
	return l.removeFiles(names)
}

func (l Logs) removeFiles(names []LogName) error {
	for _, name := range names {
		if err := removeIfExists(l.File(name)); err != nil {
			return fmt.Errorf("remove a log: %w", err)
		}
	}
	return nil
}

func (j *Journal) updateLogRows(set logRows, gone []LogName) error {
	if len(set)+len(gone) == 0 {
		return nil
	}
	return j.Do(func(tx *Tx) (err error) {
		for name, sum := range set {
			err = errors.Join(err, tx.setLogRow(name, sum))
		}
		for _, name := range gone {
			err = errors.Join(err, tx.deleteLogRow(name))
		}
		return err
	})
}
