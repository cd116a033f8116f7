package dpkg

import (
	"crypto/md5"
	"encoding/hex"
	"io"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// MD5 returns the checksum of a file, as dpkg writes it. A run reads a file again only if its inode, size or times have
// changed.
func MD5(h *host.Host, file string) (string, error) {
	f, err := h.OpenAt(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	var st unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &st); err != nil {
		return "", host.Wrap(err, "read", file)
	}
	known := host.Remember(&h.Cache, "MD5 sums", func() *sync.Map { return &sync.Map{} })
	if sum, isKnown := known.Load(host.StatOf(&st)); isKnown {
		return sum.(string), nil
	}
	showsNextChange := host.TimestampReliable(st.Ctim.Nano(), time.Now())
	hash := md5.New()
	if _, err := io.Copy(hash, f); err != nil {
		return "", host.Wrap(err, "read", file)
	}
	sum := hex.EncodeToString(hash.Sum(nil))
	if showsNextChange {
		known.Store(host.StatOf(&st), sum)
	}
	return sum, nil
}
