package state

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// inlineMax is the size up to which a blob is in the database itself.
const inlineMax = 64 << 10

// A waiting blob was put, but no committed row names it yet.
type waiting struct {
	size     int64
	data     []byte // nil: it lies beside the database
	synced   bool   // what lies beside is on disk
	recorded bool   // the transaction that is open has its row
	number   int    // its place among the puts of this process
	created  bool   // its file was not there before
}

// A blobDir is the directory of large blobs, PATH.blobs/HH/HASH. It also knows the blobs that wait for a row.
type blobDir struct {
	dir     string
	o       Options
	waiting map[string]*waiting
	puts    int
	// inline and logged count the bytes of small blobs: those that wait, and those that this process has committed to the log.
	inline, logged int64
}

func (b *blobDir) add(hash string, w *waiting) {
	if earlier := b.waiting[hash]; earlier != nil {
		earlier.synced = false
		return
	}
	b.puts++
	w.number, b.waiting[hash] = b.puts, w
}

func blobFile(dir, hash string) string { return filepath.Join(dir, hash[:2], hash) }

// hashOf names bytes.
func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// validHash keeps a hash from naming any other file.
func validHash(hash string) bool {
	raw, err := hex.DecodeString(hash)
	return err == nil && len(raw) == sha256.Size && strings.ToLower(hash) == hash
}

// pending opens a blob that waits for its row.
func (b *blobDir) pending(hash string) (io.ReadCloser, int64, bool, error) {
	w := b.waiting[hash]
	if w == nil {
		return nil, 0, false, nil
	}
	if w.data != nil {
		return io.NopCloser(bytes.NewReader(w.data)), w.size, true, nil
	}
	f, err := openBeside(b.dir, hash, w.size)
	return f, w.size, true, err
}

// PutBytes puts bytes into the journal and returns their hash. They are on disk when the next transaction is.
func (j *Journal) PutBytes(data []byte) (string, error) {
	hash := hashOf(data)
	if len(data) <= inlineMax { // whether the journal has them, the commit sees
		if j.blobs.waiting[hash] == nil {
			if err := j.blobs.reserve(int64(len(data))); err != nil {
				if have, _ := j.has(hash, int64(len(data))); have { // if that is unknown, the full disk is the error
					return hash, nil
				}
				return "", j.putFailed("", err)
			}
			j.blobs.add(hash, &waiting{size: int64(len(data)), data: append([]byte{}, data...)})
		}
		return hash, nil
	}
	have, err := j.has(hash, int64(len(data)))
	if err != nil || have {
		return hash, err
	}
	tmp, err := j.blobs.temp()
	if err != nil {
		return "", j.putFailed("", err)
	}
	_, err = tmp.Write(data)
	return hash, j.putFailed("", j.blobs.take(tmp, hash, int64(len(data)), err))
}

// PutFile puts a regular file's bytes into the journal and returns their hash and size. It never holds a
// large file in memory, and shares its blocks if the file system can. With a want, bytes of any other hash
// are a *ChangedError, and nothing is kept. The bytes are on disk when the next transaction is.
func (j *Journal) PutFile(src *os.File, want string) (hash string, size int64, err error) {
	st, err := src.Stat()
	if err != nil {
		return "", 0, j.putFailed(src.Name(), err)
	}
	if want != "" {
		have, err := j.has(want, st.Size())
		if err != nil {
			return "", 0, j.putFailed(src.Name(), err)
		}
		if have {
			return j.verify(src, want)
		}
	}
	if st.Size() <= inlineMax {
		data, err := io.ReadAll(io.NewSectionReader(src, 0, inlineMax+1))
		if err != nil {
			return "", 0, j.putFailed(src.Name(), err)
		}
		if len(data) <= inlineMax {
			return j.putSmall(src, data, want)
		}
	}
	return j.putLarge(src, want)
}

// verify is PutFile for bytes that the journal has: it only looks whether the file still holds them.
func (j *Journal) verify(src *os.File, want string) (string, int64, error) {
	h := sha256.New()
	size, err := io.Copy(h, io.NewSectionReader(src, 0, 1<<62))
	if err != nil {
		return "", 0, j.putFailed(src.Name(), err)
	}
	if have := hex.EncodeToString(h.Sum(nil)); have != want {
		return "", 0, &ChangedError{src.Name(), want, have}
	}
	return want, size, nil
}

func (j *Journal) putSmall(src *os.File, data []byte, want string) (string, int64, error) {
	if have := hashOf(data); want != "" && have != want {
		return "", 0, &ChangedError{src.Name(), want, have}
	}
	hash, err := j.PutBytes(data)
	return hash, int64(len(data)), err
}

// putLarge copies a file's bytes beside the database. The next commit syncs them.
func (j *Journal) putLarge(src *os.File, want string) (string, int64, error) {
	tmp, err := j.blobs.temp()
	if err != nil {
		return "", 0, j.putFailed(src.Name(), err)
	}
	h := sha256.New()
	var size int64
	if cloneFile(tmp, src) == nil {
		size, err = io.Copy(h, tmp)
	} else {
		size, err = io.Copy(io.MultiWriter(h, tmp), io.NewSectionReader(src, 0, 1<<62))
	}
	hash := hex.EncodeToString(h.Sum(nil))
	if err == nil && want != "" && hash != want {
		err = &ChangedError{src.Name(), want, hash}
	}
	return hash, size, j.putFailed(src.Name(), j.takeCopy(tmp, hash, size, err))
}

// PutStream puts all that a reader has into the journal and returns its hash and size. The bytes are on disk when the
// next transaction is.
func (j *Journal) PutStream(src io.Reader) (hash string, size int64, err error) {
	tmp, err := j.blobs.temp()
	if err != nil {
		return "", 0, j.putFailed("", err)
	}
	h := sha256.New()
	w := bufio.NewWriterSize(io.MultiWriter(h, tmp), 1<<20) // a reader may give little at a time
	size, err = w.ReadFrom(src)
	err = errors.Join(err, w.Flush())
	hash = hex.EncodeToString(h.Sum(nil))
	return hash, size, j.putFailed("", j.takeCopy(tmp, hash, size, err))
}

// takeCopy keeps a temporary file, unless err says that it is not whole. Small blobs belong in the database.
func (j *Journal) takeCopy(tmp *os.File, hash string, size int64, err error) error {
	if err != nil || size > inlineMax {
		return j.blobs.take(tmp, hash, size, err)
	}
	data := make([]byte, size)
	if _, err = tmp.ReadAt(data, 0); err == nil {
		_, err = j.PutBytes(data)
	}
	return errors.Join(err, tmp.Close(), os.Remove(tmp.Name()))
}

func (j *Journal) putFailed(name string, err error) error {
	if _, changed := errors.AsType[*ChangedError](err); err == nil || changed {
		return err
	}
	return explain(j.path, fmt.Errorf("keep %s in the journal: %w", cmp.Or(name, "bytes"), err))
}

// has reports whether the bytes are put already, and whole as far as sizes tell.
func (j *Journal) has(hash string, size int64) (bool, error) {
	if j.blobs.waiting[hash] != nil {
		return true, nil
	}
	there, err := j.c.number("SELECT 1 FROM blobs WHERE hash = ?", hash)
	if err != nil || there == 0 {
		return false, err
	}
	if size <= inlineMax {
		return true, nil
	}
	st, err := os.Lstat(blobFile(j.blobs.dir, hash))
	return err == nil && st.Size() == size, nil
}

func (b *blobDir) temp() (*os.File, error) {
	if err := b.o.fault("blob write"); err != nil {
		return nil, err
	}
	if err := makeDir(b.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	f, err := os.CreateTemp(b.dir, "tmp-")
	if err != nil {
		return nil, err
	}
	return f, private(f)
}

// take gives a temporary file its name, or removes it if err says that it is not whole. An intact file of that name stays:
// a committed row may need it, and the new copy is not synced yet.
func (b *blobDir) take(tmp *os.File, hash string, size int64, err error) error {
	err = errors.Join(err, tmp.Close())
	_, missing := os.Lstat(blobFile(b.dir, hash))
	if err == nil && missing == nil && b.intact(hash) {
		b.add(hash, &waiting{size: size}) // a killed run may have left it unsynced
		return os.Remove(tmp.Name())
	}
	if err == nil {
		err = b.checkRoom(0)
	}
	if err == nil {
		err = b.o.fault("blob rename")
	}
	if err == nil {
		dir := filepath.Join(b.dir, hash[:2])
		if err = os.Mkdir(dir, 0o700); err == nil {
			err = os.Chmod(dir, 0o700) // whatever the umask was
		} else if errors.Is(err, fs.ErrExist) {
			err = nil
		}
	}
	if err == nil {
		err = os.Rename(tmp.Name(), blobFile(b.dir, hash))
	}
	if err != nil {
		_ = os.Remove(tmp.Name())
		return err
	}
	b.add(hash, &waiting{size: size, created: errors.Is(missing, fs.ErrNotExist)})
	return nil
}

// intact reports whether a blob's file can be read and has its hash.
func (b *blobDir) intact(hash string) bool {
	f, err := os.OpenFile(blobFile(b.dir, hash), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return err == nil && hex.EncodeToString(sum.Sum(nil)) == hash
}

// syncBlobs makes everything that was put beside the database durable.
func (j *Journal) syncBlobs() error {
	return explain(j.path, wrap(j.blobs.sync(), "keep bytes in the journal"))
}

func (b *blobDir) sync() error {
	var names []string
	for hash, w := range b.waiting {
		if w.data == nil && !w.synced {
			names = append(names, hash)
		}
	}
	if len(names) == 0 {
		return nil
	}
	if err := b.o.fault("blob sync"); err != nil {
		return err
	}
	if err := b.flush(names); err != nil {
		return err
	}
	for _, hash := range names {
		b.waiting[hash].synced = true
	}
	return nil
}

// flush syncs one blob by itself, so as not to wait for all else that the file system has to write. For many
// it syncs the file system once.
func (b *blobDir) flush(names []string) error {
	if len(names) > 1 {
		f, err := os.Open(b.dir)
		if err != nil {
			return err
		}
		defer f.Close()
		return syncFileSystem(f)
	}
	file := blobFile(b.dir, names[0])
	for _, name := range []string{file, filepath.Dir(file), b.dir} {
		if err := syncPath(name); err != nil {
			return err
		}
	}
	return nil
}

// recorded forgets what the committed transaction has rows for.
func (b *blobDir) recorded() {
	b.inline, b.logged = 0, b.logged+b.inline
	for hash, w := range b.waiting {
		if w.recorded {
			delete(b.waiting, hash)
		}
	}
}

// forgotten notes that the transaction's rows are gone.
func (b *blobDir) forgotten() {
	for _, w := range b.waiting {
		w.recorded = false
	}
}

// rows writes the rows of waiting blobs that have none.
func (tx *Tx) rows(blobs map[string]*waiting) error {
	rows := make([]any, 0, 3*len(blobs))
	for hash, w := range blobs {
		if w.recorded {
			continue
		}
		var body any // NULL: beside
		if w.data != nil {
			body = w.data
		}
		rows, w.recorded = append(rows, hash, w.size, body), true
	}
	_, _, err := tx.c.insert("INSERT OR IGNORE INTO blobs (hash, size, body)", 3, rows)
	return wrap(err, "journal bytes")
}

// settleBlobs writes the rows of what was put. What lies beside the database is synced before the commit.
func (tx *Tx) settleBlobs() error {
	if err := tx.rows(tx.j.blobs.waiting); err != nil {
		return err
	}
	return tx.j.syncBlobs()
}

// needBlobs refuses bodies that name bytes which the journal does not have.
func (tx *Tx) needBlobs(what string, bodies ...json.RawMessage) error {
	for _, body := range bodies {
		for _, hash := range blobsIn(body) {
			if err := tx.needBlob(hash); err != nil {
				return fmt.Errorf("%s needs bytes: %w", what, err)
			}
		}
	}
	return nil
}

func (tx *Tx) needBlob(hash string) error {
	if tx.j.blobs.waiting[hash] != nil {
		return nil // the commit writes its row
	}
	there, err := tx.c.number("SELECT 1 FROM blobs WHERE hash = ?", hash)
	if err == nil && there == 0 {
		err = &BlobError{hash, "it was never put"}
	}
	return err
}
