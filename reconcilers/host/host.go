// Package host is golem's only door to the machine: its files, its commands, its users.
//
// Open a Host with OpenHost. Under another root than "/" it is a file tree, where no command runs.
// All that can be at a path is a Node (node.go); Host.Observe makes one. A path is "real" if it is
// absolute, clean and free of symbolic links; every path handed to this package is. Dirs (dirs.go)
// opens directories without following a link that somebody may have planted.
//
// Every path is walked name by name below the root's descriptor, so absolute links stay inside a tree.
// Below a directory that another user than root or golem's own may write to, no link is followed and no
// third user's file is touched. A world-writable directory without the sticky bit is refused.
//
// Commands run through Host.Do (command.go), so that a test can watch them, replace them, or fail
// one. In the same way every change to a file asks Host.MayChange first: the laws of apply crash golem
// at each of these places. Host.Sync (sync.go) writes to the disks what commands left in memory.
//
// The package knows nothing of glyphs, turns and steps. It has names for what it finds wrong (path.go)
// and for users and groups that a run will make (names.go).
package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"golem/scrolls"
)

// A Host is one machine, or one file tree. OpenHost makes one; close it.
type Host struct {
	// Root is the directory that stands for "/". On a live host it is "/".
	Root string
	// Booted says that Root is a running system's, where commands act on it. A test's fake sets it
	// with an Exec of its own.
	Booted bool
	// UID and GID are golem's own, in effect.
	UID, GID int
	// Scratch is a directory of golem's own for files that need not outlive a run; "" for the
	// system's. What a killed run left in it, the next one clears.
	Scratch string
	// Running is the file that marks a changing command while it runs; "" for none.
	Running string
	// OwnFiles are golem's own (the journal), which no glyph may name.
	OwnFiles []string
	// Own lists more such files. NewWorld adds them to OwnFiles.
	//
	// Deprecated: use OwnFiles.
	Own []string
	// Watch, where set, is called when a command starts, and what it returns when the command has
	// ended. Commands that only read may run beside each other.
	Watch func(Command) (ended func())
	// Waits, where set, is called when golem begins to wait for something outside, and what it returns when that
	// is over.
	Waits func(what string) (ended func())

	// Secrets has the sensitive values of the plans and runs on this host, and redacts all that is shown of them.
	Secrets scrolls.Secrets

	// Shows says what a person asked to see in plans.
	Shows struct {
		// All unfolds the listing of a command's changes.
		All bool
		// Protected shows the lines of files that not everybody may read. Sensitive values stay hidden.
		Protected bool
	}

	// Terminal is where a person sits who sees what a tried command shows, and may type; nil for nobody.
	Terminal *os.File
	// Trace, where set, notes all that is read.
	Trace *Trace
	// Known, where set, has what an earlier run saw of files.
	Known Known

	// Fault is a test's. It is called before every single change to the host, with the kind of
	// change and the path. An error is returned as if the system had given it.
	Fault func(op, path string) error
	// Exec is a test's. It runs commands in place of the system.
	Exec func(context.Context, Command) (Output, error)
	// Sleep is a test's. It lets time pass in place of the clock.
	Sleep func(context.Context, time.Duration) error
	// Clock is a test's. It returns the time since the machine started.
	Clock func() time.Duration
	// Boot is a test's. It returns the id of the current boot.
	Boot func() string

	// Rootfd is the open root.
	Rootfd int
	// Cache is what reconcilers remember for as long as the host is open.
	Cache Cache
	// AtClose is called by Close.
	AtClose []func() error
	// UnitFilesChanged says that a unit file was changed since systemd last read them.
	UnitFilesChanged bool
	// UnitFiles are the unit files that golem changed and nobody has asked systemd about since.
	UnitFiles []string
	// UserUnitFiles are the files of users' units that golem changed, and that their systemd has not read since.
	UserUnitFiles []string
	// Regenerated lists the generated files, like the CA bundle, whose tools golem has run.
	Regenerated []string

	changes atomic.Int64 // counts what golem changed
	mu      sync.Mutex
	names   *Names
	planned plannedIDs

	unsynced syncState
}

// OpenHost opens the file tree at root; "" is "/".
func OpenHost(root string) (*Host, error) {
	root = cmp.Or(root, "/")
	fd, err := unix.Open(root, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open root %s: %w", root, err)
	}
	return &Host{Root: root, Booted: root == "/", UID: os.Geteuid(), GID: os.Getegid(), Rootfd: fd}, nil
}

// Close does what is in AtClose, and closes the root.
func (h *Host) Close() error {
	var errs []error
	for _, end := range h.AtClose {
		errs = append(errs, end())
	}
	return errors.Join(append(errs, unix.Close(h.Rootfd))...)
}

// MayChange is called before every single change to the host. It lets a test refuse the change.
func (h *Host) MayChange(op, path string) error {
	h.changes.Add(1)
	if h.Fault == nil {
		return nil
	}
	if err := h.Fault(op, path); err != nil {
		return fmt.Errorf("%s %s: %w", op, path, err)
	}
	return nil
}

// ChangeCount returns a number that grows whenever golem changes the host.
func (h *Host) ChangeCount() int64 { return h.changes.Load() }

// Wait lets time pass.
func (h *Host) Wait(ctx context.Context, d time.Duration) error {
	if h.Sleep != nil {
		return h.Sleep(ctx, d)
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}

// ScratchDir makes a directory for files that other programs are to read or write. Only golem's user
// may enter it.
func (h *Host) ScratchDir(what string) (string, error) {
	if h.Scratch != "" {
		if err := os.Mkdir(h.Scratch, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
			return "", fmt.Errorf("make room for %s: %w", what, err)
		}
	}
	dir, err := os.MkdirTemp(h.Scratch, "golem-"+what+"-")
	if err != nil {
		return "", fmt.Errorf("make room for %s: %w", what, err)
	}
	return dir, nil
}

// ClearScratch removes what a killed run left.
func (h *Host) ClearScratch() error {
	if h.Scratch == "" {
		return nil
	}
	if err := os.RemoveAll(h.Scratch); err != nil {
		return fmt.Errorf("clear what a killed run left: %w", err)
	}
	return nil
}

// Blobs returns bytes that the journal has, by their hash.
type Blobs interface {
	OpenBlob(hash string) (io.ReadCloser, int64, error)
}

// LockedBlobs lets one caller at a time ask for a blob. Worlds that work beside each other share a
// journal, which allows one user.
type LockedBlobs struct {
	Blobs Blobs
	mu    sync.Mutex
}

// OpenBlob implements Blobs.
func (b *LockedBlobs) OpenBlob(hash string) (io.ReadCloser, int64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Blobs.OpenBlob(hash)
}

// NoBlobs is for a host without a journal.
type NoBlobs struct{}

// OpenBlob implements Blobs.
func (NoBlobs) OpenBlob(hash string) (io.ReadCloser, int64, error) {
	return nil, 0, fmt.Errorf("open blob %s: there is no journal", hash)
}
