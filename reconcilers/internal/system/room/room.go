// Package room keeps golem from filling a disk. A database server may share the file system, and stops if it is full.
package room

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/port"
)

// Reserve is the free space, in bytes, that golem leaves on a file system.
const Reserve = 100_000_000

const checkEvery = 50 * time.Millisecond

// An Error means that a file system lacks room.
type Error struct {
	Dir  string
	Size int64 // the bytes that the work needs beside the reserve; 0 if they are unknown
	Free int64
}

func (e *Error) Error() string {
	if e.Size == 0 {
		return fmt.Sprintf("there is no room in %s: golem leaves the last %s free", e.Dir, port.BytesText(Reserve))
	}
	return fmt.Sprintf("there is no room in %s: it has %s free, and needs %s", e.Dir, port.BytesText(e.Free), port.BytesText(e.Size+Reserve))
}

// IsLacking reports whether err has an *Error.
func IsLacking(err error) bool { return errors.As(err, new(*Error)) }

// Check returns an *Error unless the file system of dir has size bytes free, in addition to the reserve. dir need not exist yet.
func Check(dir string, size int64) error {
	var st unix.Statfs_t
	err := unix.Statfs(dir, &st)
	for above := dir; errors.Is(err, unix.ENOENT) && above != filepath.Dir(above); {
		above = filepath.Dir(above)
		err = unix.Statfs(above, &st)
	}
	if err != nil {
		return fmt.Errorf("look for room in %s: %w", dir, err)
	}
	free := int64(st.Bavail) * int64(st.Bsize)
	if st.Blocks == 0 || free >= size+Reserve { // some file systems report no size
		return nil
	}
	return &Error{Dir: dir, Size: size, Free: free}
}

// Watch runs work, and cancels its context if the file system of dir is down to the reserve. It then returns an *Error.
// The caller deletes the files that work has written. A command with host.Command.Changes is not cancelled.
func Watch(ctx context.Context, dir string, work func(context.Context) error) error {
	return watch(ctx, dir, func() error { return Check(dir, 0) }, work)
}

func watch(ctx context.Context, dir string, check func() error, work func(context.Context) error) error {
	if err := check(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var full error
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer cancel()
		for full == nil {
			select {
			case <-ctx.Done():
				return
			case <-time.After(checkEvery):
				full = check()
			}
		}
	})
	err := work(ctx)
	cancel()
	watcher.Wait()
	switch {
	case err == nil:
		return nil
	case full != nil:
		return full
	case errors.Is(err, unix.ENOSPC) || IsLacking(check()):
		return &Error{Dir: dir}
	}
	return err
}
