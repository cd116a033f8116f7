// Package host gives all other packages access to the machine's files, commands and users.
//
// Open a Host with OpenHost. With a root other than "/" (--root), the host is a file tree, and Host.Booted is false.
// Paths are then confined to the tree, but programs are not: they always run on the machine itself.
//
// A Node (node.go) describes the object at a path, and Host.Observe reads one. All paths passed to this package must be
// "real": absolute, clean and free of symbolic links. Dirs (dirs.go) opens directories without following links.
//
// Paths are resolved one component at a time from the root's descriptor, so absolute links stay inside a tree.
// Below a directory that other users can write to, golem follows no link, and touches only files of root, of its own
// user and of the directory's owner. A world-writable directory without the sticky bit is refused.
//
// Commands run through Host.Query, Host.Change or Host.Do (command.go), so that tests can simulate them. Likewise, every
// change to a file calls Host.MayChange first, where tests inject crashes. Host.Sync (sync.go) flushes the writes of
// commands to disk.
//
// The package knows nothing of glyphs, turns and steps. path.go validates paths, and names.go looks up users and groups.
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

// A Host is a running machine or a file tree. Create it with OpenHost, and close it after use.
type Host struct {
	// Root is the directory that golem treats as "/".
	Root string
	// Booted is true if Root is the running system, so that programs act on it. It is false with --root.
	// Tests set it together with Exec.
	Booted bool
	// IsChroot is true if Root is "/", but the running system has another root. ForImage is set by --for-image.
	// With either, Booted is true, but the kernel and the running processes are another system's.
	IsChroot, ForImage bool
	// IsConfined makes Do refuse a program that makes changes and is not passed Root. --root sets it.
	IsConfined bool
	// UID and GID are golem's effective ids.
	UID, GID int
	// Scratch is golem's directory for temporary files, or "" for the system's. Each run clears a killed run's leftovers.
	Scratch string
	// Running is the path of a lock file that is held while a command changes the host; "" for none.
	Running string
	// Checkpoints is the directory that lists the checkpoints, as a path inside Root; "" for none.
	Checkpoints string
	// OwnFiles lists the paths that golem itself uses, like its journal. No glyph may manage them.
	OwnFiles []string
	// Watch, if set, is called when a command starts. The function that it returns is called when the command ends.
	// Read-only commands may call Watch concurrently.
	Watch func(Command) (ended func())
	// Log, if set, is called when a command with LogAs, or apt, starts. The writers get a copy of the output, and the function
	// gets the command's result.
	Log func(Command) (stdout, stderr io.Writer, ended func(error))
	// Waits, if set, is called when a long wait or task begins. The function that it returns is called at the end.
	Waits func(what string) (ended func())

	// Secrets collects the sensitive values of all plans and runs on this host, and redacts them from the output.
	Secrets scrolls.Secrets

	// Unanswered collects the programs that ran out of time or were killed, for the report.
	Unanswered UnansweredLog

	// Shows holds the user's display options for plans.
	Shows struct {
		// All lists a command's changes in full, instead of summarizing them, and shows its output as it comes.
		All bool
		// Protected makes diffs show the content of files that are not world-readable. Sensitive values stay hidden.
		Protected bool
	}
	// SkipsCommits keeps a plan from fetching the commits of a changed git checkout, if nobody will read them.
	SkipsCommits bool
	// PullsImages makes the plan download the newest images of declared tags, for `apply --pull`.
	PullsImages bool
	// SkipsCheckpoints makes a run ignore the argument `checkpoint`, for `apply --no-checkpoint`.
	SkipsCheckpoints bool

	// Terminal is the user's terminal, for running a command interactively in a copy of the host. It may be nil.
	Terminal *os.File
	// Trace, if set, records all reads.
	Trace *Trace
	// Known, if set, returns the metadata and hashes of files from an earlier run, so that unchanged files are not read again.
	Known Known

	// Fault lets tests inject errors. It is called before every change to the host, with the operation and the path.
	Fault func(op, path string) error
	// Exec lets tests simulate commands.
	Exec func(context.Context, Command) (Output, error)
	// Sleep lets tests skip waiting.
	Sleep func(context.Context, time.Duration) error
	// Clock lets tests set the time since boot.
	Clock func() time.Duration
	// Boot lets tests set the boot id.
	Boot func() string

	// Rootfd is an open descriptor of Root.
	Rootfd int
	// Cache holds the values that reconcilers keep until the host is closed.
	Cache Cache
	// AtClose is called by Close.
	AtClose []func() error
	// UnitFilesChanged is true if a unit file has changed since the last daemon-reload.
	UnitFilesChanged bool
	// UnitFiles lists the changed unit files that golem has not yet checked with systemd.
	UnitFiles []string
	// UserUnitFiles are the files of users' units that golem changed, and that their systemd has not read since.
	UserUnitFiles []string
	// Regenerated lists the files that golem has rebuilt with their own tools, like the CA bundle with update-ca-certificates.
	Regenerated []string

	changes atomic.Int64 // counts the calls of MayChange
	mu      sync.Mutex
	names   *Names
	planned plannedIDs

	unsynced syncState

	// Run has the values that the commands, the engine and the kinds hand to each other.
	Run RunState
}

// OpenHost opens the file tree at root; "" is "/".
func OpenHost(root string) (*Host, error) {
	root = cmp.Or(root, "/")
	fd, err := unix.Open(root, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open root %s: %w", root, err)
	}
	isOwn := root == "/"
	return &Host{Root: root, Booted: isOwn, IsChroot: isOwn && inChroot(fd), UID: os.Geteuid(), GID: os.Getegid(), Rootfd: fd}, nil
}

// Close calls the functions in AtClose, and closes the root.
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

// Wait sleeps for d, or until ctx is done.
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

// ClearScratch removes the temporary files of a killed run.
func (h *Host) ClearScratch() error {
	if h.Scratch == "" {
		return nil
	}
	if err := os.RemoveAll(h.Scratch); err != nil {
		return fmt.Errorf("clear what a killed run left: %w", err)
	}
	return nil
}

// Blobs reads stored file contents from the journal, by hash.
type Blobs interface {
	OpenBlob(hash string) (io.ReadCloser, int64, error)
}

// LockedBlobs serializes calls of OpenBlob, because parallel planners share a journal that is not safe for concurrent use.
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
