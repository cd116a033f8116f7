package watch

import (
	"errors"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// This file keeps a log correct across a power cut. A changed file must be synced before its result is logged.
// Otherwise a file that the power cut emptied would look like somebody's later edit, and the undo would keep it.

const (
	// syncEvery is the longest time that the log entry for a newly created path waits for an fsync.
	syncEvery = 100 * time.Millisecond
	// heartbeat is how often the log's mtime is updated while a command writes nothing. After a crash, that mtime shows
	// when the command last ran. slack is the margin after it in which file changes still count as the command's.
	heartbeat, slack = 2 * time.Second, 5 * time.Second
)

// tick syncs pending entries, and updates the log's mtime to show that the command is still running.
func (r *recorder) tick() error {
	if now := time.Now(); len(r.authors) > 0 && now.Sub(r.log.synced) > heartbeat {
		if err := os.Chtimes(r.Log, now, now); err != nil {
			return err
		}
		r.log.dirty = true
	}
	return r.log.sync()
}

// syncResult syncs a path and its parent directory to disk.
func (r *recorder) syncResult(p string) error {
	full := r.outside(p)
	return errors.Join(syncPath(full, unix.Fsync), syncPath(path.Dir(full), unix.Fsync))
}

// syncResults syncs the file systems of the changed paths whose final state is not yet logged.
func (r *recorder) syncResults() (err error) {
	synced := map[uint64]bool{}
	for _, p := range slices.Sorted(maps.Keys(r.authors)) {
		var st unix.Stat_t
		dir := path.Dir(p)
		if unix.Lstat(r.outside(dir), &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFDIR || synced[uint64(st.Dev)] {
			continue
		}
		synced[uint64(st.Dev)] = true
		err = errors.Join(err, host.Wrap(syncPath(r.outside(dir), linux.Syncfs), "sync the file system of", dir))
	}
	return err
}

// syncPath calls sync on a regular file or a directory. It ignores missing paths and other types, which have no content.
func syncPath(full string, sync func(fd int) error) error {
	st, err := os.Lstat(full)
	if err == nil && !st.IsDir() && !st.Mode().IsRegular() {
		return nil
	}
	fd, err := unix.Open(full, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if host.NoDir(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return sync(fd)
}
