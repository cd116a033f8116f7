package effect

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

// An openDetector uses inotify to detect that any process opens a watched file. Its methods accept a nil receiver.
type openDetector struct {
	fd     int
	sawOne bool // the kernel reports an event only once
}

// detectOpens returns nil if inotify cannot watch all files, as when one of them was removed.
func detectOpens(files []string) *openDetector {
	if len(files) == 0 {
		return nil
	}
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return nil
	}
	d := &openDetector{fd: fd}
	for _, file := range files {
		if _, err := unix.InotifyAddWatch(fd, file, unix.IN_OPEN|unix.IN_ONESHOT); err != nil {
			d.close()
			return nil
		}
	}
	return d
}

// sawNone reports whether it is certain that no file was opened.
func (d *openDetector) sawNone() bool {
	if d == nil || d.sawOne {
		return false
	}
	_, err := unix.Read(d.fd, make([]byte, 4096))
	d.sawOne = err == nil
	return errors.Is(err, unix.EAGAIN)
}

// close does not wait for the kernel, which takes several milliseconds to release inotify's watches.
func (d *openDetector) close() {
	if d != nil {
		go func() { _ = unix.Close(d.fd) }()
	}
}

// isCreatedAfter is false if the file system does not record when a file was created.
func isCreatedAfter(file string, t time.Time) bool {
	var st unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, file, 0, unix.STATX_BTIME, &st) == nil && time.Unix(st.Btime.Sec, int64(st.Btime.Nsec)).After(t)
}
