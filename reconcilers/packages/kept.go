package packages

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
)

// What dpkg and apt answered is kept for as long as nothing that they read has changed. So an apply need not ask again what
// its plan has asked.

// toldToApt are the files and directories on which apt's answers depend.
var toldToApt = append([]string{aptConfig, ListsDir, dpkg.MarksFile}, dpkg.QueryInputs...)

const aptConfig = "/etc/apt"

// sight returns a text that is another one once a file at or below some paths has changed. It is "" if that cannot be told.
func sight(h *host.Host, paths ...string) string {
	sum := sha256.New()
	for _, p := range paths {
		err := filepath.WalkDir(filepath.Join(h.Root, p), func(file string, _ fs.DirEntry, err error) error {
			var at, st unix.Stat_t
			if err == nil {
				err = errors.Join(unix.Lstat(file, &at), unix.Stat(file, &st)) // lists of an archive on the host are links
			}
			if at.Mode&unix.S_IFMT == unix.S_IFLNK && st.Mode&unix.S_IFMT == unix.S_IFDIR {
				err = unix.ELOOP // nobody looks at what is in it
			}
			if errors.Is(err, fs.ErrNotExist) && p != dpkg.StatusFile {
				err = nil
			}
			fmt.Fprintln(sum, file, host.StatOf(&at), host.StatOf(&st))
			return err
		})
		if err != nil {
			return ""
		}
	}
	return string(sum.Sum(nil))
}

// A keeper has the newest answer to one question, and what was seen before it was asked.
type keeper[T any] struct {
	mu     sync.Mutex
	seen   string
	answer T
}

// kept returns the answer that a host has by a name, and asks for it if one of the paths has changed since.
func kept[T any](h *host.Host, name string, told []string, ask func() (T, error)) (T, error) {
	k := host.Remember(&h.Cache, name, func() *keeper[T] { return &keeper[T]{} })
	k.mu.Lock()
	defer k.mu.Unlock()
	now := sight(h, told...)
	if now != "" && now == k.seen {
		return k.answer, nil
	}
	answer, err := ask()
	if k.seen = ""; err == nil {
		k.seen, k.answer = now, answer
	}
	return answer, err
}

// neverRemoved returns what apt-config says of the packages that apt never removes on its own.
func neverRemoved(ctx context.Context, h *host.Host) (string, error) {
	return kept(h, "apt's NeverAutoRemove", []string{aptConfig}, func() (string, error) {
		out, err := h.Run(ctx, dpkgTimeout, "apt-config", "dump", "APT::NeverAutoRemove")
		return string(out.Stdout), err
	})
}
