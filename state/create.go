package state

import (
	_ "embed" // for emptyDatabase
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// makeJournalDir creates dir with mode 0700, and missing parents with mode 0755. Existing directories keep their modes.
func makeJournalDir(dir string) error {
	var missing []string
	for d := dir; ; d = filepath.Dir(d) {
		if _, err := os.Stat(d); err == nil {
			break
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		missing = append(missing, d)
	}
	for _, d := range slices.Backward(missing) {
		mode := fs.FileMode(0o755)
		if d == dir {
			mode = 0o700
		}
		if err := makeDir(d, mode); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// makeDir creates a directory with exactly that mode, whatever the umask, and syncs its parent.
func makeDir(dir string, mode fs.FileMode) error {
	if err := os.Mkdir(dir, mode); err != nil {
		return err
	}
	if err := os.Chmod(dir, mode); err != nil {
		return err
	}
	return syncPath(filepath.Dir(dir))
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// removeTempFiles removes the temporary files left by a failed create, migration, restore, prune or blob write.
func removeTempFiles(path string) error {
	blobs, err := filepath.Glob(escapeGlob(path+".blobs") + "/tmp-*")
	logs, again := filepath.Glob(escapeGlob(stagedLogs(path).File("")) + "*")
	if err = errors.Join(err, again); err == nil {
		whole := []string{path + ".new", path + ".new-journal", path + ".new-wal", path + ".new-shm", path + ".backup.new"}
		err = removeIfExists(slices.Concat(whole, blobs, logs)...)
	}
	return wrap(err, "remove leftover")
}

func removeIfExists(names ...string) error {
	for _, name := range names {
		if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func escapeGlob(path string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(path)
}

const sqliteMagic = "SQLite format 3\x00"

// resolveJournalLink resolves path if it is a symbolic link. The link must belong to root or the current user.
func resolveJournalLink(path string) (string, error) {
	st, err := os.Lstat(path)
	if err != nil || st.Mode()&fs.ModeSymlink == 0 {
		return path, nil // opening the journal will report any error
	}
	if uid := ownerUID(st); uid != 0 && uid != os.Geteuid() {
		return "", &UnsafeError{path, fmt.Sprintf("it is a symbolic link of user %d", uid)}
	}
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", fmt.Errorf("open journal: %w", err)
	}
	return real, nil
}

// checkFile reports whether a file exists at path. It returns an error if the file cannot be a journal.
func checkFile(path string) (found bool, err error) {
	st, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, checkNoOrphanWAL(path)
	}
	if err != nil {
		return false, fmt.Errorf("open journal: %w", err)
	}
	if !st.Mode().IsRegular() {
		return false, &UnsafeError{path, "it is not a regular file"}
	}
	return true, checkHeader(path)
}

// checkNoOrphanWAL refuses a write-ahead log whose database is missing: SQLite would replay it onto a new database.
func checkNoOrphanWAL(path string) error {
	st, err := os.Lstat(path + "-wal")
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("open journal: %w", err)
	case st.Size() > 0:
		return &DamagedError{path, fmt.Sprintf("it is gone, but its log %s-wal is there", path), nil}
	}
	return nil
}

// checkHeader validates the database header before SQLite opens the file, since opening may already write to it.
func checkHeader(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("open journal: %w", err)
	}
	defer f.Close()
	head := make([]byte, 100)
	n, err := io.ReadFull(f, head)
	switch {
	case n == 0 && errors.Is(err, io.EOF):
		return &DamagedError{path, "it is empty", nil}
	case errors.Is(err, io.ErrUnexpectedEOF):
		return &DamagedError{path, "it is cut short", nil}
	case err != nil:
		return fmt.Errorf("read journal: %w", err)
	case !strings.HasPrefix(string(head), sqliteMagic):
		return &DamagedError{path, "it is not a database", nil}
	case binary.BigEndian.Uint32(head[68:]) != applicationID:
		return &DamagedError{path, "it is another program's database", nil}
	}
	return checkWALMatches(path, head)
}

func ownerUID(st fs.FileInfo) int {
	return int(st.Sys().(*syscall.Stat_t).Uid)
}

// restorePrivateModes makes the journal's files private again if somebody changed their mode.
func restorePrivateModes(path string) error {
	for _, name := range []string{path, path + "-wal", path + "-shm"} {
		f, err := os.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = makePrivate(f)
			f.Close()
		}
		if err != nil {
			return fmt.Errorf("open journal: %w", err)
		}
	}
	return nil
}

// emptyDatabase is a blank database with the current schema. New journals are copied from it, because running the
// migrations costs a sixth of a small first apply.
//
//go:embed empty.db
var emptyDatabase []byte

// createJournal writes a blank journal to a temporary file and renames it to path.
func createJournal(path string, o Options) error {
	_ = os.Remove(path + "-wal") // checkFile has verified that it is empty
	fresh := path + ".new"
	if err := o.injectFault("create"); err != nil {
		return err
	}
	f, err := os.OpenFile(fresh, os.O_RDWR|os.O_CREATE|os.O_EXCL|unix.O_NOFOLLOW, 0o600)
	if err == nil {
		defer f.Close()
		err = requirePrivateMode(f, path)
	}
	if err == nil {
		_, err = f.Write(emptyDatabase)
	}
	if err == nil {
		err = renameDurably(f, path, o, "create")
	}
	return wrap(err, "make journal")
}

// requirePrivateMode gives a new journal mode 0600. It refuses a file system that ignores modes, like FAT and ntfs-3g,
// where every user could read the saved originals.
func requirePrivateMode(f *os.File, path string) error {
	if err := makePrivate(f); err != nil {
		return err
	}
	st, err := f.Stat()
	if err == nil && st.Mode().Perm()&0o077 != 0 {
		err = errors.Join(&UnsafeError{path, "its file system keeps no modes, so that every user could read it; name another place with --state"}, os.Remove(f.Name()))
	}
	return err
}

// renameDurably syncs an open file, renames it to path, and syncs the directory.
func renameDurably(f *os.File, path string, o Options, op string) error {
	if err := o.injectFault(op + " sync"); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	if err := o.injectFault(op + " rename"); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	if err := o.injectFault(op + " sync"); err != nil {
		return err
	}
	return syncPath(filepath.Dir(path))
}
