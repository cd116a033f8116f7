package state

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// reservedSpace is the disk space that blobs must leave free, so that a run can still record a failed leaf and go on.
const reservedSpace = 512 << 10

// reserve adds a small blob to pendingBytes, and checks the free space once per maxInlineSize bytes. It is better to
// find a full disk early: a failed put stops only one leaf, while a failed commit stops the whole run.
func (b *blobDir) reserve(size int64) error {
	if (b.pendingBytes+size)/maxInlineSize != b.pendingBytes/maxInlineSize {
		if err := b.checkFreeSpace(size); err != nil {
			return err
		}
	}
	b.pendingBytes += size
	return nil
}

// checkFreeSpace fails unless the disk has room for the pending blobs, the given extra bytes, and reservedSpace. Small
// blobs count twice: once in the write-ahead log, and once in the database.
func (b *blobDir) checkFreeSpace(more int64) error {
	need := 2*(b.pendingBytes+more) + b.walBytes + reservedSpace
	home := filepath.Dir(b.dir)
	var st unix.Statfs_t
	if unix.Statfs(home, &st) == nil && st.Bavail*uint64(st.Bsize) >= uint64(need) {
		return nil
	}
	// Bavail excludes the blocks reserved for root. Only a real allocation shows whether enough of those are usable.
	err := tryAllocate(home, need)
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return err
	}
	return nil // without fallocate, the write itself reports a full disk
}

// discardAfter discards the pending blobs with a sequence above n. Their transaction failed, so no row refers to them.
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
