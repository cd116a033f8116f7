package state

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// migrate brings the journal to the last schema in one transaction, after a backup.
func migrate(c *conn, o Options, steps []migration) error {
	have, err := schemaVersion(c, len(steps))
	if err != nil || have == len(steps) {
		return err
	}
	if err := backupBeforeMigration(c, o, have); err != nil {
		return fmt.Errorf("migrate journal: back it up: %w", err)
	}
	if err := c.execScript("BEGIN IMMEDIATE"); err != nil {
		return err
	}
	err = runMigrations(c, steps, have)
	if err == nil {
		err = o.injectFault("migrate")
	}
	if err == nil {
		err = c.execScript("COMMIT")
	}
	if err != nil {
		_ = c.execScript("ROLLBACK")
		return fmt.Errorf("migrate journal from schema %d to %d: %w", have, len(steps), err)
	}
	return nil
}

// runMigrations applies the migrations after schema version have. The caller provides the transaction.
func runMigrations(c *conn, steps []migration, have int) error {
	for _, m := range steps[have:] {
		if err := m(c); err != nil {
			return err
		}
	}
	return c.execScript(fmt.Sprintf("PRAGMA user_version = %d", len(steps)))
}

// schemaVersion returns the schema version. It rejects another program's database, and a version above newest.
func schemaVersion(c *conn, newest int) (int, error) {
	app, err := c.queryInt("PRAGMA application_id")
	if err != nil {
		return 0, err
	}
	have, err := c.queryInt("PRAGMA user_version")
	if err != nil {
		return 0, err
	}
	switch {
	case app != applicationID:
		return 0, &DamagedError{c.path, "it is another program's database", nil}
	case int(have) > newest:
		return 0, &NewerError{c.path, int(have), newest}
	case have < 1:
		return 0, &DamagedError{c.path, "it has no schema", nil}
	}
	return int(have), nil
}

// backupBeforeMigration copies the database file to PATH.backup-vN, where N is its schema version.
func backupBeforeMigration(c *conn, o Options, have int) error {
	if err := c.execScript("PRAGMA wal_checkpoint(TRUNCATE)"); err != nil {
		return err
	}
	if err := checkWALEmpty(c.path); err != nil {
		return err
	}
	if err := o.injectFault("backup"); err != nil {
		return err
	}
	dst, err := copyFile(c.path, c.path+".backup.new")
	if err != nil {
		return err
	}
	defer dst.Close()
	return renameDurably(dst, fmt.Sprintf("%s.backup-v%d", c.path, have), o, "backup")
}

// checkWALEmpty fails if another program has blocked the checkpoint, so that a copy of the database would lack commits.
func checkWALEmpty(path string) error {
	if st, err := os.Stat(path + "-wal"); err == nil && st.Size() > 0 {
		return &DiskError{path, ErrBusy, nil}
	}
	return nil
}

// copyFile copies a file to a new one with mode 0600, by reflink if possible. It returns the copy open and unsynced.
func copyFile(from, to string) (*os.File, error) {
	src, err := os.Open(from)
	if err != nil {
		return nil, err
	}
	defer src.Close()
	dst, err := os.OpenFile(to, os.O_RDWR|os.O_CREATE|os.O_EXCL|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	err = makePrivate(dst)
	if err == nil && cloneFile(dst, src) != nil {
		_, err = io.Copy(dst, src)
	}
	if err != nil {
		return nil, errors.Join(err, dst.Close(), os.Remove(to))
	}
	return dst, nil
}
