package sandbox

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golem/internal/flock"
	"golem/internal/phrases"
)

const (
	namePrefix   = "golem-test-"
	helperSuffix = "-helper"
)

// A lease is a locked directory in golem's cache, with the name of a container. The lock ends with the process, so an
// unlocked directory belongs to a test that was killed.
type lease struct{ dir *os.File }

func (l lease) containerName() string { return filepath.Base(l.dir.Name()) }

func (l lease) release() error { return errors.Join(os.RemoveAll(l.dir.Name()), l.dir.Close()) }

// newLease removes the containers of killed tests, and reserves the name of a new container.
func (p *Podman) newLease(ctx context.Context) (lease, error) {
	cache, err := os.UserCacheDir()
	all := filepath.Join(cache, "golem", "test")
	if err == nil {
		err = os.MkdirAll(all, 0o700)
	}
	if err != nil {
		return lease{}, phrases.WrapWithHint(fmt.Errorf("create golem's cache: %w", err), "set XDG_CACHE_HOME to a directory that you may write to")
	}
	// This lock keeps other tests from seeing the new directory before it is locked.
	parent, err := lockDir(all, flock.Lock)
	if err != nil {
		return lease{}, err
	}
	defer parent.Close()
	if err := p.removeAbandoned(ctx, parent); err != nil {
		return lease{}, err
	}
	own := filepath.Join(all, namePrefix+strings.ToLower(rand.Text()[:8]))
	if err := os.Mkdir(own, 0o700); err != nil {
		return lease{}, fmt.Errorf("write to golem's cache: %w", err)
	}
	dir, err := lockDir(own, flock.Lock)
	return lease{dir}, err
}

func (p *Podman) removeAbandoned(ctx context.Context, parent *os.File) error {
	names, err := parent.Readdirnames(-1)
	if err != nil {
		return fmt.Errorf("read golem's cache: %w", err)
	}
	for _, name := range names {
		if !strings.HasPrefix(name, namePrefix) {
			continue
		}
		dir, err := lockDir(filepath.Join(parent.Name(), name), flock.Try)
		if errors.Is(err, flock.ErrHeld) || errors.Is(err, fs.ErrNotExist) {
			continue // that test still runs, or has just ended
		}
		if err == nil {
			err = p.removeLeased(ctx, lease{dir})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// removeLeased removes a lease and its containers. After an error the directory stays, so the next test tries again.
func (p *Podman) removeLeased(ctx context.Context, l lease) error {
	if err := p.remove(ctx, l.containerName(), l.containerName()+helperSuffix); err != nil {
		return errors.Join(err, l.dir.Close())
	}
	return l.release()
}

func lockDir(path string, lock func(*os.File) error) (*os.File, error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read golem's cache: %w", err)
	}
	if err := lock(dir); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), dir.Close())
	}
	return dir, nil
}
