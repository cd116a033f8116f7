package sqlitecopy

import (
	"bufio"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"golem/reconcilers/data/files"
	"golem/reconcilers/host"
)

// The first arguments by which golem starts itself as the child.
const (
	copyVerb    = "--copy-sqlite-file"
	recoverVerb = "--recover-sqlite-file" // copyVerb for a private copy, which SQLite may repair
	checkVerb   = "--check-sqlite-file"
)

// Inside runs the child if args are a child's. It must be called before golem does anything else.
func Inside(args []string) (code int, did bool) {
	if len(args) != 3 || !slices.Contains([]string{copyVerb, recoverVerb, checkVerb}, args[1]) {
		return 0, false
	}
	name, err := becomeOwner(args[2])
	switch {
	case err != nil:
	case args[1] == copyVerb:
		err = copyLive(name, os.Stdout)
	case args[1] == recoverVerb:
		err = copyPages(name, "mode=rw", os.Stdout)
	default:
		err = checkDatabase(name)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1, true
	}
	return 0, true
}

// becomeOwner confines the process to a file's directory, with the rights of the file's owner, and returns the file's new path.
// No link leads out of that directory, and the owner need not be able to reach it: a container's user cannot enter /var/lib/docker.
func becomeOwner(file string) (name string, err error) {
	h, err := host.OpenHost("")
	if err != nil {
		return "", err
	}
	err = files.With(h, file, func(e files.Entry) error {
		if !e.IsFile() {
			return errors.New("it is no longer a file")
		}
		var dir unix.Stat_t
		if err := errors.Join(unix.Fstat(e.Dir, &dir), unix.Fchdir(e.Dir)); err != nil {
			return err
		}
		name = "/" + e.Name
		return errors.Join(unix.Chroot("."), syscall.Setgroups([]int{int(dir.Gid)}), syscall.Setgid(int(e.Stat.Gid)), syscall.Setuid(int(e.Stat.Uid)))
	})
	return name, errors.Join(err, h.Close())
}

func open(name, mode string) (*sql.DB, error) {
	const settings = "&_pragma=busy_timeout(30000)&_pragma=query_only(1)&_pragma=trusted_schema(0)"
	return sql.Open("sqlite", "file:"+(&url.URL{Path: name}).EscapedPath()+"?"+mode+settings)
}

func hasCode(err error, codes ...int) bool {
	failed, ok := errors.AsType[*sqlite.Error](err)
	return ok && slices.Contains(codes, failed.Code()&0xff)
}

var errNeedsRecovery = errors.New("a crash has left its journal")

// copyLive leaves the directory as it was. A read-only connection rolls no journal back, and does not checkpoint an existing
// write-ahead log. But only a writable one removes the log that it has created itself.
func copyLive(name string, to io.Writer) error {
	_, noLog := os.Lstat(name + "-wal")
	if noLog == nil || !isInWALMode(name) {
		err := copyPages(name, "mode=ro", to)
		if failed, ok := errors.AsType[*sqlite.Error](err); ok && failed.Code() == sqlite3.SQLITE_READONLY_ROLLBACK {
			return errNeedsRecovery
		}
		return err
	}
	err := copyPages(name, "mode=rw", to)
	if hasCode(err, sqlite3.SQLITE_CANTOPEN, sqlite3.SQLITE_READONLY) {
		return copyPages(name, "mode=ro&immutable=1", to) // no log can be created here, so the owner does not write
	}
	return err
}

// isInWALMode reads a database's header. Call it while SQLite has no lock, which closing the file would release.
func isInWALMode(name string) bool {
	const writeVersionAt, walVersion = 18, 2
	f, err := os.Open(name)
	if err != nil {
		return false // SQLite reports the error
	}
	defer f.Close()
	var version [1]byte
	_, err = f.ReadAt(version[:], writeVersionAt)
	return err == nil && version[0] == walVersion
}

// copyPages writes a database's pages as of one moment. In WAL mode it blocks no writer; otherwise, writers wait for it.
func copyPages(name, mode string, to io.Writer) error {
	db, err := open(name, mode)
	if err != nil {
		return err
	}
	defer db.Close()
	pages, err := db.Query("SELECT data FROM sqlite_dbpage ORDER BY pgno")
	if err != nil {
		return err
	}
	defer pages.Close()
	out := bufio.NewWriterSize(to, 1<<20)
	for pages.Next() {
		var page sql.RawBytes
		if err := pages.Scan(&page); err != nil {
			return err
		}
		if _, err := out.Write(page); err != nil {
			return err
		}
	}
	return errors.Join(pages.Err(), out.Flush())
}

func checkDatabase(name string) error {
	db, err := open(name, "mode=ro&immutable=1&_pragma=ignore_check_constraints(1)")
	if err != nil {
		return err
	}
	defer db.Close()
	var result string
	err = db.QueryRow("PRAGMA quick_check(1)").Scan(&result)
	if hasCode(err, sqlite3.SQLITE_ERROR) {
		return nil // the check needs a collation or an extension that only the application has
	}
	if err == nil && result != "ok" {
		return fmt.Errorf("it is damaged (%s)", result)
	}
	return err
}
