package state

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// spareRoom is the space that blobs leave free, so that the journal can record a failed leaf and go on with the next.
const spareRoom = 512 << 10

// reserve accounts for a blob that goes into the database. It fails now if the commit would find the disk full: an error of a
// put stops one leaf, an error of a commit the whole run.
func (b *blobDir) reserve(size int64) error {
	if (b.inline+size)/inlineMax != b.inline/inlineMax {
		if err := b.checkRoom(size); err != nil {
			return err
		}
	}
	b.inline += size
	return nil
}

// checkRoom returns an error unless the disk has spareRoom left after the waiting blobs, and more bytes of them. These take their
// space twice: in the log, and in the database.
func (b *blobDir) checkRoom(more int64) error {
	need := 2*(b.inline+more) + b.logged + spareRoom
	home := filepath.Dir(b.dir)
	var st unix.Statfs_t
	if unix.Statfs(home, &st) == nil && st.Bavail*uint64(st.Bsize) >= uint64(need) {
		return nil
	}
	// Root may use some of the reserved blocks. Only an attempt shows how many.
	err := tryAllocate(home, need)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return err
	}
	return nil // if the file system cannot tell, the write will
}

// release frees the space of the blobs that were put after the first n. Their transaction has failed, so no row names them.
func (b *blobDir) release(n int) error {
	var errs []error
	for hash, w := range b.waiting {
		if w.number <= n {
			continue
		}
		delete(b.waiting, hash)
		b.inline -= int64(len(w.data))
		if w.created {
			errs = append(errs, os.Remove(blobFile(b.dir, hash)))
		}
	}
	return errors.Join(errs...)
}
