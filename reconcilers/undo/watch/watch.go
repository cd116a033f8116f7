package watch

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// Options selects the changes to record. All paths are relative to the host's root, and have no symbolic links.
type Options struct {
	// Skip lists paths that are not recorded, with their contents. The kernel's virtual files and golem's own are
	// always skipped.
	Skip []string `json:"Skip"`
	// Except lists files that are recorded although they are below a path in Skip.
	Except []string `json:"Except"`
	// SkipFiles lists paths whose changes are recorded only if the writer, or an ancestor, has the environment variable
	// that Author names. For example, a package script's edit is recorded, but dpkg's own write is not.
	SkipFiles []string `json:"SkipFiles"`
	// SkipSuffixes lists the suffixes of temporary files, which are not recorded.
	SkipSuffixes []string `json:"SkipSuffixes"`
	// Author names an environment variable that identifies who makes a change, like DPKG_MAINTSCRIPT_PACKAGE. It is read
	// from the writing process or its ancestors. If Author is set, new files from processes without the variable are not
	// recorded.
	Author string `json:"Author"`
	// MaxSize is the size limit for saving a file's old content, or 0 for no limit. A larger file is reported in Log.Gaps.
	MaxSize int64 `json:"MaxSize"`
	// Strict fails a system call if the path's old state cannot be saved, as on a full disk. Otherwise the call
	// continues, and Log.Gaps reports it.
	Strict bool `json:"Strict"`
	// Reserve is the number of bytes that must stay free on the disk after saving a file's old content. The space for the
	// log's closing entries is added to it. 0 disables the check.
	Reserve int64 `json:"Reserve"`
	// Ahead lists paths that the command is known to change. They are logged before it starts, in order, with one sync
	// and regardless of MaxSize. If that fails, the command does not start.
	Ahead []string `json:"-"`
	// Staged lists the extensions of files that the command writes and then renames, like ".dpkg-new". If it is set,
	// recovery finds every new path after a power cut. That costs an fsync for each new path without such an extension.
	Staged []string `json:"Staged"`
	// Unmerged lists directories whose files an undo never merges, so that the log omits their new content.
	Unmerged []string `json:"Unmerged"`
}

// EntrySize is the approximate size of a path's log entry, without file content.
const EntrySize = 1 << 10

// Room returns the free bytes on the disk that holds the journal and the logs.
func Room(h *host.Host) int64 { return roomAt(cmp.Or(h.Running, "/")) }

func roomAt(file string) int64 {
	var st unix.Statfs_t
	for dir := filepath.Dir(file); unix.Statfs(dir, &st) != nil && dir != filepath.Dir(dir); {
		dir = filepath.Dir(dir)
	}
	return int64(st.Bavail) * int64(st.Bsize)
}

// A Result is the outcome of a watched command.
type Result struct {
	host.Output
	// Left names the processes that the command left running, like "sleep (process 412)". golem's listener process keeps
	// running to answer their system calls.
	Left []string
	// Unlogged is true if the log is incomplete, as on a full disk.
	Unlogged bool
}

// RestartAdvice is the report's advice for a process in Result.Left. Only a restart removes its seccomp filter.
const RestartAdvice = "Restart it: until then it cannot use io_uring, and can change files only while the process " +
	listenerName + " runs. Its changes are not recorded"

// ErrUnsupported reports that watching is unavailable because a test fakes the host's commands, or because the program
// that embeds golem does not call Inside.
var ErrUnsupported = errors.New("this program cannot watch commands")

// The values of argv[0] that make golem's binary act as the listener, or as the process that executes the command.
const (
	listenerName = "golem-listener"
	starterName  = "golem-watched"
)

// dispatches is true once this program has called Inside. Only then can its binary be re-executed as a helper process.
var dispatches atomic.Bool

// Inside runs one of Run's helper processes, if the binary was started as one. It then returns the exit code and true.
func Inside(args []string) (code int, did bool) {
	dispatches.Store(true)
	switch {
	case len(args) == 0:
	case args[0] == listenerName:
		return runListener(), true
	case args[0] == starterName:
		return runStarter(args[1:]), true
	}
	return 0, false
}

// Probe returns an error if commands cannot be watched on this host.
func Probe(h *host.Host) error {
	if h.Running != "" && h.Cache.Recall(fakesKey) != nil {
		return nil
	}
	if h.Exec != nil || h.Running == "" || !dispatches.Load() {
		return ErrUnsupported
	}
	return host.Remember(&h.Cache, "watch probe", func() struct{ err error } { return struct{ err error }{probe()} }).err
}

// Now returns a lower bound, in nanoseconds, for the timestamp of any file that is written after this call. File
// timestamps lag behind the system clock.
func Now() int64 { return time.Now().Add(-10 * time.Millisecond).UnixNano() }

// Born returns the earliest time at which a path is known to have existed, in nanoseconds; 0 if it does not exist.
func Born(h *host.Host, at string) int64 {
	full := filepath.Join(h.Root, at)
	st, err := os.Lstat(full)
	if err != nil {
		return 0
	}
	return born(full, st)
}

// Run runs a command like Host.Do, and appends its changes to a log. state.Logs.Begin makes the log.
func Run(ctx context.Context, h *host.Host, c host.Command, log string, o Options) (Result, error) {
	s := &session{order: newOrder(h, log, o), inner: c.Cage}
	c.Cage = s
	out, err := h.Do(ctx, c)
	return Result{Output: out, Left: s.left, Unlogged: s.unlogged}, errors.Join(s.err, err)
}

// A session watches one command. It implements host.Cage.
type session struct {
	order    order
	inner    host.Cage // prepares the command first; nil for none
	left     []string
	unlogged bool
	err      error
}

// endEarlier completes any interrupted command in the log, so that the new listener does not continue it. It then logs
// this command's start time.
func (s *session) endEarlier() error {
	r, err := openRecorder(s.order)
	if err != nil {
		return err
	}
	r.log.dirty = true
	return errors.Join(r.endAbandoned(), r.log.add(entry{Time: Now(), Staged: s.order.Staged}, nil), r.log.sync(), r.log.Close())
}

// recordAhead logs the current state of the paths in Options.Ahead, before the command starts.
func (s *session) recordAhead() (err error) {
	if len(s.order.Ahead) == 0 {
		return nil
	}
	r, err := openRecorder(s.order)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.log.Close()) }()
	r.MaxSize = 0
	for _, p := range s.order.Ahead {
		if err := r.write(entry{Path: host.Bytes(p), Ahead: true}); err != nil {
			return host.Wrap(err, "record", p)
		}
	}
	return host.Wrap(r.log.seal(entry{Sealed: true}), "write", r.Log)
}

// An order is the configuration that golem passes to a listener.
type order struct {
	Options
	Root string `json:"Root"` // the host's root directory
	Log  string `json:"Log"`
	// PID is the command's process.
	PID int `json:"PID"`
}

func newOrder(h *host.Host, log string, o Options) order {
	o.Skip = slices.Concat(o.Skip, h.OwnFiles)
	root, err := filepath.EvalSymlinks(h.Root)
	if err != nil {
		root = h.Root // unlikely, because the root is open
	}
	if abs, err := filepath.Abs(log); err == nil { // the listener has another working directory
		log = abs
	}
	return order{Options: o, Root: root, Log: log}
}
