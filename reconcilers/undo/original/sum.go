package original

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"hash"
	"io"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// hashOf returns the algorithm of a checksum in hex, by its length. dpkg uses MD5, and each RPM chooses its own.
func hashOf(sum string) hash.Hash {
	switch len(sum) / 2 {
	case sha1.Size:
		return sha1.New()
	case sha256.Size224:
		return sha256.New224()
	case sha256.Size:
		return sha256.New()
	case sha512.Size384:
		return sha512.New384()
	case sha512.Size:
		return sha512.New()
	}
	return md5.New()
}

// HasSum reports whether n is a file with the given checksum. If n has no stored content, it is read from the host.
func HasSum(w *port.World, at string, n host.Node, want string) (bool, error) {
	if n.Type != host.File || want == "" {
		return false, nil
	}
	if len(want) == len(n.Hash) {
		return want == n.Hash, nil
	}
	isOnHost := n.Data == nil && n.Blob == "" && n.Src == nil && n.Local == ""
	if isOnHost && len(want) == 2*md5.Size {
		sum, err := dpkg.MD5(w.Host, at)
		return sum == want, err
	}
	var src io.ReadCloser
	var err error
	if isOnHost {
		src, err = w.Host.OpenAt(at)
	} else {
		src, err = replace.Open(n, w.Blobs)
	}
	if err != nil {
		return false, host.Wrap(err, "read the original of", at)
	}
	defer src.Close()
	sum := hashOf(want)
	_, err = io.Copy(sum, src)
	return hex.EncodeToString(sum.Sum(nil)) == want, host.Wrap(err, "read the original of", at)
}
