package aptget

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// simulationInputs are the files and directories on which apt's answers depend.
var simulationInputs = append([]string{ConfigDir, ListsDir, dpkg.MarksFile}, dpkg.QueryInputs...)

// InputsFingerprint returns the fingerprint of the files on which apt's answers depend.
func InputsFingerprint(h *host.Host) string { return fingerprint(h, simulationInputs...) }

// fingerprint hashes the metadata of all files at or below paths. It returns "" if it cannot cover them all, because
// of a read error or a symbolic link to a directory.
func fingerprint(h *host.Host, paths ...string) string {
	sum := sha256.New()
	for _, p := range paths {
		err := filepath.WalkDir(filepath.Join(h.Root, p), func(file string, _ fs.DirEntry, err error) error {
			var at, st unix.Stat_t
			if err == nil {
				err = errors.Join(unix.Lstat(file, &at), unix.Stat(file, &st)) // the lists of a local archive are symlinks
			}
			if at.Mode&unix.S_IFMT == unix.S_IFLNK && st.Mode&unix.S_IFMT == unix.S_IFDIR {
				err = unix.ELOOP // WalkDir does not follow symlinks to directories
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

// bypassStaleCache disables apt's binary cache for a command if the cache may be older than dpkg's status file. apt
// compares only that file's size and mtime in seconds, so it can miss a change.
func (c Client) bypassStaleCache(argv []string) []string {
	var cache, status unix.Stat_t
	root := c.w.Host.Root
	err := errors.Join(unix.Stat(filepath.Join(root, "/var/cache/apt/pkgcache.bin"), &cache), unix.Stat(filepath.Join(root, dpkg.StatusFile), &status))
	mayBeStale := err == nil && cache.Mtim.Nano() <= status.Ctim.Nano() && cache.Mtim.Sec >= status.Mtim.Sec
	if !mayBeStale || !strings.HasPrefix(argv[0], "apt-") {
		return argv
	}
	return slices.Concat(argv[:1], []string{"-o", "Dir::Cache::pkgcache="}, argv[1:])
}

// A keeper caches the result of one query, with the fingerprint of its inputs from before the query.
type keeper[T any] struct {
	mu     sync.Mutex
	seen   string
	answer T
}

// kept returns the result cached under name. It calls ask if there is none, or if an input file has changed.
func kept[T any](h *host.Host, name string, inputs []string, ask func() (T, error)) (T, error) {
	k := host.Remember(&h.Cache, name, func() *keeper[T] { return &keeper[T]{} })
	k.mu.Lock()
	defer k.mu.Unlock()
	now := fingerprint(h, inputs...)
	if now != "" && now == k.seen {
		return k.answer, nil
	}
	answer, err := ask()
	k.seen = ""
	if err == nil {
		k.seen, k.answer = now, answer
	}
	return answer, err
}

// ReadDpkg returns all packages with apt's marks. It asks dpkg only if its state has changed.
func ReadDpkg(ctx context.Context, h *host.Host) (*dpkg.Database, error) {
	all, err := kept(h, "dpkg's packages", dpkg.QueryInputs, func() ([]dpkg.Package, error) { return dpkg.Query(ctx, h) })
	if err != nil {
		return nil, err
	}
	return dpkg.NewDatabase(h, all)
}

// NeverRemoved returns the patterns of the packages that apt never removes on its own.
func (c Client) NeverRemoved() ([]*regexp.Regexp, error) {
	said, err := kept(c.w.Host, "apt's NeverAutoRemove", []string{ConfigDir}, func() (string, error) {
		out, err := c.w.Host.Query(c.ctx, queryTimeout, "apt-config", "dump", "APT::NeverAutoRemove")
		return string(out.Stdout), err
	})
	if err != nil {
		return nil, fmt.Errorf("ask apt what it never removes: %w", err)
	}
	var never []*regexp.Regexp
	for line := range strings.SplitSeq(said, "\n") {
		_, quoted, _ := strings.Cut(line, " \"")
		pattern, _, ok := strings.Cut(quoted, "\";")
		if r, err := regexp.CompilePOSIX(pattern); ok && pattern != "" && err == nil {
			never = append(never, r)
		}
	}
	return never, nil
}
