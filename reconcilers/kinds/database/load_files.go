package database

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golem/internal/flock"
	"golem/reconcilers/host"
	"golem/reconcilers/system/room"
)

// DumpsDir returns the directory for a database's local dumps: those of its module, and those of the data before a restore.
func (s Server) DumpsDir(name string) string {
	server, escaped, _ := strings.Cut(ItemName(s.Engine, s.Port, name), "-")
	return filepath.Join("/var/backups", server, escaped)
}

// CreateDumpsDir creates a missing DumpsDir, for the account that writes the module's dumps.
func (s Server) CreateDumpsDir(name string) error {
	var owner *host.Credentials
	if c, isPostgres := s.client.(*postgresClient); isPostgres {
		owner = c.as
	}
	return ensureDumpsDir(s.DumpsDir(name), owner)
}

func ensureDumpsDir(dir string, owner *host.Credentials) error {
	return errors.Join(ensureDir(filepath.Dir(dir), 0o755, nil), ensureDir(dir, 0o700, owner))
}

// ErrBusy means that a dump or a restore has the lock on a DumpsDir.
var ErrBusy = errors.New("a dump or a restore is running")

// TryLock locks a DumpsDir until the result is closed, or returns ErrBusy. The released modules' scripts take the same lock.
func TryLock(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err = flock.Try(f); err == nil {
		return f, nil
	}
	f.Close()
	if errors.Is(err, flock.ErrHeld) {
		return nil, ErrBusy
	}
	return nil, failed(err, "lock %s", dir)
}

// Lock is like TryLock, but waits for the lock.
func Lock(ctx context.Context, h *host.Host, dir string) (*os.File, error) {
	for {
		if f, err := TryLock(dir); !errors.Is(err, ErrBusy) {
			return f, err
		}
		if err := h.Wait(ctx, 200*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

func withFile(name string, use func(*os.File) error) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return use(f)
}

// retireAside dumps and drops the database with the earlier data. It returns the dump's file, or "" if there was no data.
func (s Server) retireAside(ctx context.Context, l *loading) (file string, err error) {
	inside, err := s.client.contents(ctx, l.aside())
	if err == nil && (l.HadData || inside.Tables+inside.Others > 0) {
		file, err = s.client.saveAside(ctx, l)
	}
	if err == nil {
		err = s.client.dropScratch(ctx, l.aside())
	}
	return file, err
}

// save writes a file in l.dir, unless an earlier attempt did. A new directory belongs to owner, or to root if that is nil.
func (l *loading) save(ctx context.Context, file string, owner *host.Credentials, write func(context.Context, *os.File) error) (string, error) {
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return file, err
	}
	if err := ensureDumpsDir(l.dir, owner); err != nil {
		return "", err
	}
	leftovers, _ := filepath.Glob(filepath.Join(l.dir, unfinishedPrefix+"[0-9]*")) // of a killed attempt; l.dir has no pattern
	for _, leftover := range leftovers {
		if err := os.Remove(leftover); err != nil {
			return "", err
		}
	}
	return file, room.MarginFor(l.dir).Watch(ctx, l.dir, func(ctx context.Context) error {
		return writeWhole(file, func(f *os.File) error { return write(ctx, f) })
	})
}

func ensureDir(dir string, mode fs.FileMode, owner *host.Credentials) error {
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	err := errors.Join(os.MkdirAll(dir, mode), os.Chmod(dir, mode), host.SyncDir(filepath.Dir(dir)))
	if err == nil && owner != nil {
		err = os.Lchown(dir, owner.UID, owner.GID)
	}
	return err
}

const unfinishedPrefix = "unfinished-"

// writeWhole creates a private file, which gets its name only when it is complete and on the disk.
func writeWhole(name string, write func(*os.File) error) error {
	err := host.ReplaceFile(name, unfinishedPrefix, func(f *os.File) error { return errors.Join(write(f), f.Sync()) })
	if err != nil {
		return err
	}
	return host.SyncDir(filepath.Dir(name))
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
