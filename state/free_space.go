package state

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// reservedSpace is the space that blobs leave free, so that the journal can record a failed leaf and go on with the next.
const reservedSpace = 512 << 10

// reserve accounts for a small blob, and fails now if the commit would find the disk full. A failed put stops only
// one leaf, while a failed commit stops the whole run.
func (b *blobDir) reserve(size int64) error {
	if (b.pendingBytes+size)/maxInlineSize != b.pendingBytes/maxInlineSize {
		if err := b.checkFreeSpace(size); err != nil {
			return err
		}
	}
	b.pendingBytes += size
	return nil
}

// checkFreeSpace returns an error unless the pending blobs, more further bytes, and the reserve fit on the disk. Small
// blobs count twice: in the write-ahead log, and in the database.
func (b *blobDir) checkFreeSpace(more int64) error {
	need := 2*(b.pendingBytes+more) + b.walBytes + reservedSpace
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

// discardAfter discards the pending blobs except the first n that were put. Their transaction has failed, so no row
// refers to them.
func (b *blobDir) discardAfter(n int) error {
	var errs []error
	for hash, w := range b.pending {
		if w.sequence <= n {
			continue
		}
		delete(b.pending, hash)
		b.pendingBytes -= int64(len(w.data))
		if w.created {
			errs = append(errs, os.Remove(blobFile(b.dir, hash)))
		}
	}
	return errors.Join(errs...)
}
