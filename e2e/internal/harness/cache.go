package harness

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// CacheDir returns the directory for what the tests keep between runs: trees and binaries. Root without
// a home has the system's cache.
func CacheDir() (string, error) {
	base, err := os.UserCacheDir()
	if err != nil {
		base = "/var/cache"
	}
	dir := filepath.Join(base, "golem-e2e")
	return dir, os.MkdirAll(dir, 0o755)
}

// Exclusively calls do while no other process does so with the same lock file. The file's mtime is the time of its last use.
func Exclusively(name string, do func() error) error {
	lock, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return fmt.Errorf("lock %s: %w", name, err)
	}
	return do()
}
