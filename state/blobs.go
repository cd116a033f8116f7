package state

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// maxInlineSize is the size of the largest blob that is stored in the database. Larger blobs are files.
const maxInlineSize = 64 << 10

// A pendingBlob is a blob that a Put method has accepted, but whose database row is not committed yet.
type pendingBlob struct {
	size     int64
	data     []byte // nil if the blob is a file
	synced   bool   // the blob's file is synced
	inserted bool   // the open transaction has inserted the blob's row
	sequence int    // blobDir.putCount when the blob was added
	created  bool   // the blob's file did not exist before
}

// A blobDir stores large blobs as files, PATH.blobs/HH/HASH, and tracks all pending blobs.
type blobDir struct {
	dir      string
	opts     Options
	pending  map[string]*pendingBlob
	putCount int
	// Total sizes of the small blobs: those pending, and those that this process committed to the write-ahead log.
	pendingBytes, walBytes int64
}

func (b *blobDir) addPending(hash string, w *pendingBlob) {
	if earlier := b.pending[hash]; earlier != nil {
		earlier.synced = false
		return
	}
	b.putCount++
	w.sequence, b.pending[hash] = b.putCount, w
}

func blobFile(dir, hash string) string { return filepath.Join(dir, hash[:2], hash) }

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// validHash reports whether hash is a SHA-256 in lower-case hex, and therefore safe to use as a file name.
func validHash(hash string) bool {
	raw, err := hex.DecodeString(hash)
	return err == nil && len(raw) == sha256.Size && strings.ToLower(hash) == hash
}

// openPending opens a pending blob and returns its size. The bool is false if no such blob is pending.
func (b *blobDir) openPending(hash string) (io.ReadCloser, int64, bool, error) {
	w := b.pending[hash]
	if w == nil {
		return nil, 0, false, nil
	}
	if w.data != nil {
		return io.NopCloser(bytes.NewReader(w.data)), w.size, true, nil
	}
	f, err := openBlobFile(b.dir, hash, w.size)
	return f, w.size, true, err
}

// PutBytes stores data as a blob and returns its hash. The blob is durable after the next commit.
func (j *Journal) PutBytes(data []byte) (string, error) {
	hash := hashOf(data)
	if len(data) <= maxInlineSize { // no lookup is needed: the insert ignores a blob that is already stored
		if j.blobs.pending[hash] == nil {
			if err := j.blobs.reserve(int64(len(data))); err != nil {
				if have, _ := j.hasBlob(hash, int64(len(data))); have { // a stored blob needs no space
					return hash, nil
				}
				return "", j.wrapPutError("", err)
			}
			j.blobs.addPending(hash, &pendingBlob{size: int64(len(data)), data: append([]byte{}, data...)})
		}
		return hash, nil
	}
	have, err := j.hasBlob(hash, int64(len(data)))
	if err != nil || have {
		return hash, err
	}
	tmp, err := j.blobs.createTemp()
	if err != nil {
		return "", j.wrapPutError("", err)
	}
	_, err = tmp.Write(data)
	return hash, j.wrapPutError("", j.blobs.moveIntoPlace(tmp, hash, int64(len(data)), err))
}

// PutFile stores a regular file's content as a blob, and returns its hash and size. A large file is streamed, or
// reflinked if the file system allows. If want is set and the hash differs, PutFile stores nothing and returns a
// *ChangedError. The blob is durable after the next commit.
func (j *Journal) PutFile(src *os.File, want string) (hash string, size int64, err error) {
	st, err := src.Stat()
	if err != nil {
		return "", 0, j.wrapPutError(src.Name(), err)
	}
	if want != "" {
		have, err := j.hasBlob(want, st.Size())
		if err != nil {
			return "", 0, j.wrapPutError(src.Name(), err)
		}
		if have {
			return j.verifyFileHash(src, want)
		}
	}
	if st.Size() <= maxInlineSize {
		data, err := io.ReadAll(io.NewSectionReader(src, 0, maxInlineSize+1))
		if err != nil {
			return "", 0, j.wrapPutError(src.Name(), err)
		}
		if len(data) <= maxInlineSize {
			return j.putSmall(src, data, want)
		}
	}
	return j.putLarge(src, want)
}

// verifyFileHash checks that a file still has the hash want, and returns the hash and the file's size.
func (j *Journal) verifyFileHash(src *os.File, want string) (string, int64, error) {
	h := sha256.New()
	size, err := io.Copy(h, io.NewSectionReader(src, 0, 1<<62))
	if err != nil {
		return "", 0, j.wrapPutError(src.Name(), err)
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

// putLarge copies a file into the blob directory. The next commit syncs the copy.
func (j *Journal) putLarge(src *os.File, want string) (string, int64, error) {
	tmp, err := j.blobs.createTemp()
	if err != nil {
		return "", 0, j.wrapPutError(src.Name(), err)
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
	return hash, size, j.wrapPutError(src.Name(), j.putTempFile(tmp, hash, size, err))
}

// PutStream stores the content of src as a blob, and returns its hash and size. The blob is durable after the next
// commit.
func (j *Journal) PutStream(src io.Reader) (hash string, size int64, err error) {
	tmp, err := j.blobs.createTemp()
	if err != nil {
		return "", 0, j.wrapPutError("", err)
	}
	hash, size, err = copyAndHash(tmp, src)
	return hash, size, j.wrapPutError("", j.putTempFile(tmp, hash, size, err))
}

// putTempFile turns a temporary file into a blob; a small one moves into the database. If writing the file failed
// with err, the file is removed.
func (j *Journal) putTempFile(tmp *os.File, hash string, size int64, err error) error {
	if err != nil || size > maxInlineSize {
		return j.blobs.moveIntoPlace(tmp, hash, size, err)
	}
	data := make([]byte, size)
	if _, err = tmp.ReadAt(data, 0); err == nil {
		_, err = j.PutBytes(data)
	}
	return errors.Join(err, tmp.Close(), os.Remove(tmp.Name()))
}

func (j *Journal) wrapPutError(name string, err error) error {
	if _, changed := errors.AsType[*ChangedError](err); err == nil || changed {
		return err
	}
	return translateError(j.path, fmt.Errorf("keep %s in the journal: %w", cmp.Or(name, "bytes"), err))
}

// hasBlob reports whether a blob is pending or stored. For a large blob, it also checks the size of the file.
func (j *Journal) hasBlob(hash string, size int64) (bool, error) {
	if j.blobs.pending[hash] != nil {
		return true, nil
	}
	there, err := j.c.queryInt("SELECT 1 FROM blobs WHERE hash = ?", hash)
	if err != nil || there == 0 {
		return false, err
	}
	if size <= maxInlineSize {
		return true, nil
	}
	st, err := os.Lstat(blobFile(j.blobs.dir, hash))
	return err == nil && st.Size() == size, nil
}

func (b *blobDir) createTemp() (*os.File, error) {
	if err := b.opts.injectFault("blob write"); err != nil {
		return nil, err
	}
	if err := makeDir(b.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	f, err := os.CreateTemp(b.dir, "tmp-")
	if err != nil {
		return nil, err
	}
	return f, makePrivate(f)
}

// moveIntoPlace renames a temporary file to its hash, or removes the file if writing it failed with err. An intact file
// with that hash is not replaced: a committed row may need it, and the new copy is not synced yet.
func (b *blobDir) moveIntoPlace(tmp *os.File, hash string, size int64, err error) error {
	err = errors.Join(err, tmp.Close())
	_, missing := os.Lstat(blobFile(b.dir, hash))
	if err == nil && missing == nil && b.isIntact(hash) {
		b.addPending(hash, &pendingBlob{size: size}) // sync the existing file: a killed run may not have done so
		return os.Remove(tmp.Name())
	}
	if err == nil {
		err = b.checkFreeSpace(0)
	}
	if err == nil {
		err = b.opts.injectFault("blob rename")
	}
	if err == nil {
		dir := filepath.Join(b.dir, hash[:2])
		if err = os.Mkdir(dir, 0o700); err == nil {
			err = os.Chmod(dir, 0o700) // override the umask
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
	b.addPending(hash, &pendingBlob{size: size, created: errors.Is(missing, fs.ErrNotExist)})
	return nil
}

func (b *blobDir) isIntact(hash string) bool {
	f, err := os.OpenFile(blobFile(b.dir, hash), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return err == nil && hex.EncodeToString(sum.Sum(nil)) == hash
}

// syncBlobs makes the files of all pending blobs durable.
func (j *Journal) syncBlobs() error {
	return translateError(j.path, wrap(j.blobs.sync(), "keep bytes in the journal"))
}

func (b *blobDir) sync() error {
	var names []string
	for hash, w := range b.pending {
		if w.data == nil && !w.synced {
			names = append(names, hash)
		}
	}
	if len(names) == 0 {
		return nil
	}
	if err := b.opts.injectFault("blob sync"); err != nil {
		return err
	}
	if err := b.syncFiles(names); err != nil {
		return err
	}
	for _, hash := range names {
		b.pending[hash].synced = true
	}
	return nil
}

// syncFiles syncs the files of the given blobs. Several blobs share one syncfs. A single blob gets an fsync, which
// does not wait for other programs' writes.
func (b *blobDir) syncFiles(names []string) error {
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

// afterCommit removes the blobs that the transaction has inserted from the pending set.
func (b *blobDir) afterCommit() {
	b.pendingBytes, b.walBytes = 0, b.walBytes+b.pendingBytes
	maps.DeleteFunc(b.pending, func(_ string, w *pendingBlob) bool { return w.inserted })
}

// afterRollback marks all pending blobs as not inserted, so that the next transaction inserts them again.
func (b *blobDir) afterRollback() {
	for _, w := range b.pending {
		w.inserted = false
	}
}

// insertBlobRows inserts a row for each of the pending blobs that has none yet.
func (tx *Tx) insertBlobRows(blobs map[string]*pendingBlob) error {
	rows := make([]any, 0, 3*len(blobs))
	for hash, w := range blobs {
		if w.inserted {
			continue
		}
		var body any // NULL for a blob that is a file
		if w.data != nil {
			body = w.data
		}
		rows, w.inserted = append(rows, hash, w.size, body), true
	}
	_, _, err := tx.c.insertRows("INSERT OR IGNORE INTO blobs (hash, size, body)", 3, rows)
	return wrap(err, "journal bytes")
}

// flushBlobs prepares the commit: it inserts the rows of all pending blobs and syncs their files.
func (tx *Tx) flushBlobs() error {
	if err := tx.insertBlobRows(tx.j.blobs.pending); err != nil {
		return err
	}
	return tx.j.syncBlobs()
}

// requireBlobs returns an error if one of the JSON bodies refers to a blob that the journal does not have.
func (tx *Tx) requireBlobs(what string, bodies ...json.RawMessage) error {
	for _, body := range bodies {
		for _, hash := range blobsIn(body) {
			if err := tx.requireBlob(hash); err != nil {
				return fmt.Errorf("%s needs bytes: %w", what, err)
			}
		}
	}
	return nil
}

func (tx *Tx) requireBlob(hash string) error {
	if tx.j.blobs.pending[hash] != nil {
		return nil // the commit writes its row
	}
	there, err := tx.c.queryInt("SELECT 1 FROM blobs WHERE hash = ?", hash)
	if err == nil && there == 0 {
		err = &BlobError{hash, "it was never put"}
	}
	return err
}
