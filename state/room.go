package state

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// spareRoom is the space that blobs leave free, so that the journal can record a failed leaf and go on with the next.
const spareRoom = 512 << 10

// reserve accounts for a small blob, and fails now if the commit would find the disk full. A failed put stops only
// one leaf, while a failed commit stops the whole run.
func (b *blobDir) reserve(size int64) error {
	if (b.inline+size)/inlineMax != b.inline/inlineMax {
		if err := b.checkRoom(size); err != nil {
			return err
		}
	}
	b.inline += size
	return nil
}

// checkRoom returns an error unless the pending blobs, more further bytes, and the reserve fit on the disk. Small
// blobs count twice: in the write-ahead log, and in the database.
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
	return nil // without fallocate, the write itself reports a full disk
}

// release discards the pending blobs except the first n that were put. Their transaction has failed, so no row
// refers to them.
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
