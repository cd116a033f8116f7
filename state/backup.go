package state

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// A backup of the journal is one tar file: first the database, then the large blobs by hash, then the logs.
const (
	backupDatabaseName = "planroom.db"
	backupBlobPrefix   = "blobs/"
)

// A Copied describes a backup of the journal.
type Copied struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
	Blobs int    `json:"blobs"` // the number of large blobs
}

// Copy writes a consistent backup of the whole journal to a file, even while another process writes to the
// journal. An earlier backup in that file is replaced only when the new one is complete.
func (r *Reader) Copy(file string) (*Copied, error) {
	result, err := r.writeBackupFile(file)
	return result, wrap(translateError(r.path, err), "copy the journal to %s", file)
}

// CopyTo is like Copy, but writes to a stream. It needs space for the database in the temporary directory.
func (r *Reader) CopyTo(out io.Writer) error {
	_, err := r.writeArchive(out, "")
	return wrap(translateError(r.path, err), "copy the journal")
}

func (r *Reader) writeBackupFile(file string) (*Copied, error) {
	if err := checkBackupTarget(file); err != nil {
		return nil, err
	}
	out, err := os.CreateTemp(filepath.Dir(file), ".golem-*.tar")
	if err != nil {
		return nil, err
	}
	defer os.Remove(out.Name())
	defer out.Close()
	result := &Copied{File: file}
	if result.Blobs, err = r.writeArchive(out, filepath.Dir(file)); err != nil {
		return nil, err
	}
	if result.Bytes, err = out.Seek(0, io.SeekCurrent); err != nil {
		return nil, err
	}
	return result, renameDurably(out, file, r.opts, "copy")
}

// writeArchive writes the backup to out, using a temporary copy of the database in dir. It returns the number of
// large blobs.
func (r *Reader) writeArchive(out io.Writer, dir string) (int, error) {
	database, err := os.CreateTemp(dir, ".golem-*.db")
	if err != nil {
		return 0, err
	}
	defer os.Remove(database.Name())
	defer database.Close()
	if err := r.readConsistently(func(c *conn) error {
		if err := database.Truncate(0); err != nil {
			return err
		}
		// Turn query_only off briefly: it forbids VACUUM INTO, although that does not write to the journal.
		return c.execScript("PRAGMA query_only = 0; VACUUM INTO '" + strings.ReplaceAll(database.Name(), "'", "''") + "'; PRAGMA query_only = 1")
	}); err != nil {
		return 0, err
	}
	if err := storeKeyInCopy(r.path, database.Name()); err != nil {
		return 0, err
	}
	var result Copied
	err = r.writeTar(database, out, &result)
	return result.Blobs, err
}

// writeTar writes a tar archive with the database, its large blobs and its logs.
func (r *Reader) writeTar(database *os.File, out io.Writer, result *Copied) error {
	c, err := connect(r.path, database.Name(), "mode=ro&immutable=1"+readerParams)
	if err != nil {
		return err
	}
	defer c.close()
	sizes := map[string]int64{}
	err = c.query(func(scan scanner) error {
		var hash string
		var size int64
		err := scan(&hash, &size)
		sizes[hash] = size
		return err
	}, "SELECT hash, size FROM blobs WHERE body IS NULL")
	if err != nil {
		return err
	}
	st, err := database.Stat()
	if err != nil {
		return err
	}
	w := tar.NewWriter(out)
	add := func(name string, size int64, from io.Reader) error {
		err := w.WriteHeader(&tar.Header{Name: name, Size: size, Mode: 0o600, ModTime: r.opts.Now(), Format: tar.FormatPAX})
		if err == nil {
			_, err = io.Copy(w, from)
		}
		return err
	}
	if err := add(backupDatabaseName, st.Size(), io.NewSectionReader(database, 0, st.Size())); err != nil {
		return err
	}
	for hash, size := range sizes {
		f, err := openBlobFile(r.path+".blobs", hash, size)
		if err != nil {
			return err
		}
		err = add(backupBlobPrefix+hash, size, f)
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	if err := r.Logs().addToBackup(c, add); err != nil {
		return err
	}
	result.Blobs = len(sizes)
	return w.Close()
}

// checkBackupTarget returns an error if file exists and is not an earlier backup of a journal.
func checkBackupTarget(file string) error {
	f, err := os.OpenFile(file, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if head, err := tar.NewReader(f).Next(); err != nil || head.Name != backupDatabaseName {
		return &CopyError{file, "something else is there"}
	}
	return nil
}

// A CopyError reports that a file is not a valid backup, or must not be overwritten with one.
type CopyError struct{ File, Why string }

func (e *CopyError) Error() string { return fmt.Sprintf("%s: %s", e.File, e.Why) }

// Restore creates the journal at path from a backup. An existing journal must be blank. A run that was in progress
// during the backup appears as interrupted, and the caller has to deal with it.
func Restore(path, file string, o Options) error {
	return restoreLocked(path, file, func() (io.ReadCloser, error) { return os.Open(file) }, o)
}

// RestoreFrom is like Restore, but reads from a stream. name identifies the stream in errors.
func RestoreFrom(path, name string, in io.Reader, o Options) error {
	return restoreLocked(path, name, func() (io.ReadCloser, error) { return io.NopCloser(in), nil }, o)
}

func restoreLocked(path, file string, open func() (io.ReadCloser, error), o Options) error {
	o = o.withDefaults()
	path, err := filepath.Abs(path)
	if err == nil {
		err = makeJournalDir(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("restore the journal: %w", err)
	}
	l, err := takeLock(path, o)
	if err != nil {
		return err
	}
	defer l.release()
	return wrap(restore(path, file, open, o), "restore the journal from %s", file)
}

func restore(path, file string, open func() (io.ReadCloser, error), o Options) error {
	if err := removeTempFiles(path); err != nil {
		return err
	}
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) && !isBlank(path, o) {
		return errors.Join(err, &ExistsError{path})
	}
	in, err := open()
	if err != nil {
		return err
	}
	defer in.Close()
	r := tar.NewReader(in)
	if head, err := r.Next(); err != nil || head.Name != backupDatabaseName {
		return &CopyError{file, "it is no copy of a journal, as golem state backup makes them"}
	}
	fresh, err := os.OpenFile(path+".new", os.O_RDWR|os.O_CREATE|os.O_EXCL|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	defer fresh.Close()
	_, err = io.Copy(fresh, r)
	blobs := &blobDir{dir: path + ".blobs", opts: o, pending: map[string]*pendingBlob{}}
	if err == nil {
		err = extractBlobsAndLogs(r, blobs, stagedLogs(path))
	}
	if err == nil {
		err = blobs.sync()
	}
	if err == nil {
		err = verifyCopy(path, fresh.Name())
	}
	if err == nil {
		err = installStagedLogs(path, fresh.Name(), file)
	}
	if err == nil {
		err = moveWALAside(path)
	}
	if err == nil {
		err = restoreKeyFile(path, fresh.Name())
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = &CopyError{file, "it is cut short"}
	}
	if err != nil {
		return errors.Join(err, removeTempFiles(path)) // the blobs stay: they are harmless, and a lost journal may need them
	}
	return renameDurably(fresh, path, o, "restore")
}

// isBlank reports whether a journal is readable and has nothing to lose, as after an apply that was not approved.
// SecretKeyRow is ignored: that key matters only once a secret derived from it was applied, which SecretsRow records.
func isBlank(path string, o Options) bool {
	if st, err := os.Lstat(path); err != nil || !st.Mode().IsRegular() {
		return false
	}
	r, err := Read(path, o)
	if err != nil {
		return false
	}
	defer r.Close()
	used, err := read(&r.store, func(c *conn) (map[int]bool, error) {
		return querySet[int](c, `SELECT 1 FROM runs UNION SELECT 1 FROM applied UNION SELECT 1 FROM kept
			UNION SELECT 1 FROM meta WHERE name = ?`, SecretsRow.name)
	})
	return err == nil && len(used) == 0
}

// extractBlobsAndLogs extracts a backup's blobs, verifying their hashes, and writes its logs under temporary names.
func extractBlobsAndLogs(r *tar.Reader, blobs *blobDir, staged Logs) error {
	for {
		head, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if name := logNameInBackup(head.Name); name != "" {
			if err := staged.unpack(name, r); err != nil {
				return err
			}
			continue
		}
		hash := strings.TrimPrefix(head.Name, backupBlobPrefix)
		if !validHash(hash) {
			return fmt.Errorf("it holds %q, which is no part of a journal", head.Name)
		}
		tmp, err := blobs.createTemp()
		if err != nil {
			return err
		}
		sum := sha256.New()
		size, err := io.Copy(io.MultiWriter(tmp, sum), r)
		if err == nil && hex.EncodeToString(sum.Sum(nil)) != hash {
			err = &BlobError{hash, "the copy has other bytes"}
		}
		if err := blobs.moveIntoPlace(tmp, hash, size, err); err != nil {
			return err
		}
	}
}

// An ExistsError reports that Restore would overwrite a journal.
type ExistsError struct{ Path string }

func (e *ExistsError) Error() string { return "there is a journal at " + e.Path }

// Hint returns the next step for the user.
func (e *ExistsError) Hint() string {
	return fmt.Sprintf("if it is to go, move it, %[1]s.blobs and %[1]s%[2]s* away first", e.Path, logInfix)
}
