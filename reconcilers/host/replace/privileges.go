package replace

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// sealContent prepares an existing file for a setuid or setgid bit. It sets the owner and the permissions first, so that the
// earlier owner can no longer open the file, and then checks that the content is still the planned one. It returns the new owner.
func (b *Batch) sealContent(fd int, path string, is owner, want host.Node) (owner, error) {
	const setID = 0o6000
	getsSetID := want.Mode != host.Any && want.Mode&setID != 0
	if want.Type != host.File || want.Hash == "" || !getsSetID {
		return is, nil
	}
	plain := host.Node{Type: host.File, Mode: want.Mode &^ setID, UID: want.UID, GID: want.GID, Flags: host.Any}
	if err := b.setFileMeta(fd, path, is, plain); err != nil {
		return is, err
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, fdReader(fd)); err != nil {
		return is, host.Wrap(err, "read", path)
	}
	if hex.EncodeToString(sum.Sum(nil)) != want.Hash {
		return is, fmt.Errorf("set mode of %s: %w", host.Quoted(path), ErrMoved)
	}
	return ownerOf(fd, path)
}

// An fdReader reads from a descriptor that it does not own.
type fdReader int

func (fd fdReader) Read(p []byte) (int, error) {
	n, err := unix.Read(int(fd), p)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return max(n, 0), err
}
