// Package room keeps golem from filling a disk or the memory. A database server may share them, and stops if they are full.
package room

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/phrases"
)

// Reserve is the free space, in bytes, that golem leaves on a file system.
const Reserve = 100_000_000

const checkEvery = 50 * time.Millisecond

// An Error means that a file system lacks room, or that the host lacks memory.
type Error struct {
	Dir  string // "" for the memory
	Size int64  // the bytes that the work needs beside the reserve; 0 if they are unknown
	Free int64
	// Margin is the room that golem leaves free there; 0 means Reserve.
	Margin Margin
	// Text, if set, is the message of a caller that has measured the room itself.
	Text string
}

// A Margin is the free space, in bytes, that some work leaves.
type Margin int64

// MarginFor returns Reserve, or a fifth of a smaller file system. Data that lives on a small one must still fit there.
func MarginFor(dir string) Margin {
	st, err := statfs(dir)
	if err != nil {
		return Reserve // Check reports the error
	}
	return Margin(min(Reserve, int64(st.Blocks)*int64(st.Bsize)/5))
}

// Reserved returns the bytes that golem leaves free.
func (e *Error) Reserved() int64 { return int64(cmp.Or(e.Margin, Reserve)) }

func (e *Error) Error() string {
	margin := e.Reserved()
	free, needed := phrases.BytesText(e.Free), phrases.BytesText(e.Size+margin)
	switch {
	case e.Text != "":
		return e.Text
	case e.Dir == "" && e.Size == 0:
		return "the host ran out of memory"
	case e.Dir == "":
		return fmt.Sprintf("the host has %s of memory available, and needs %s", free, needed)
	case e.Size == 0:
		return fmt.Sprintf("there is no room in %s: golem leaves the last %s free", e.Dir, phrases.BytesText(margin))
	}
	return fmt.Sprintf("there is no room in %s: it has %s free, and needs %s", e.Dir, free, needed)
}

// IsLacking reports whether err has an *Error.
func IsLacking(err error) bool { return errors.As(err, new(*Error)) }

// Check returns an *Error unless the file system of dir has size bytes free, in addition to the reserve. dir need not exist yet.
func Check(dir string, size int64) error { return Margin(Reserve).Check(dir, size) }

func statfs(dir string) (st unix.Statfs_t, err error) {
	err = unix.Statfs(dir, &st)
	for above := dir; errors.Is(err, unix.ENOENT) && above != filepath.Dir(above); {
		above = filepath.Dir(above)
		err = unix.Statfs(above, &st)
	}
	return st, err
}

// Check is the function Check with another reserve.
func (m Margin) Check(dir string, size int64) error {
	st, err := statfs(dir)
	if err != nil {
		return fmt.Errorf("look for room in %s: %w", dir, err)
	}
	free := int64(st.Bavail) * int64(st.Bsize)
	if st.Blocks == 0 || free >= size+int64(m) { // some file systems report no size
		return nil
	}
	return &Error{Dir: dir, Size: size, Free: free, Margin: m}
}

// Watch runs work, and cancels its context if the file system of dir is down to the reserve. It then returns an *Error.
// The caller deletes the files that work has written. A command with host.Command.Changes is not cancelled.
func Watch(ctx context.Context, dir string, work func(context.Context) error) error {
	return Margin(Reserve).Watch(ctx, dir, work)
}

// Watch is the function Watch with another reserve.
func (m Margin) Watch(ctx context.Context, dir string, work func(context.Context) error) error {
	return watch(ctx, dir, func() error { return m.Check(dir, 0) }, work)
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
	case IsLacking(err): // of another directory, or with a size
		return err
	}
	if lacking := check(); IsLacking(lacking) {
		return lacking
	}
	if errors.Is(err, unix.ENOSPC) && dir != "" {
		return &Error{Dir: dir}
	}
	return err
}
