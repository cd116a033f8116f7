//go:build amd64 || arm64

package watch

import (
	"errors"
	"io"
	"math"
	"os"
	"os/signal"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The descriptors that a listener is started with.
const (
	notifyFd  = 3 + iota // the seccomp notification descriptor
	commandFd            // readable once the command has ended
	sharedFd             // an in-memory file with the pending call, followed by the listener's configuration
	reportFd             // receives a status byte when the log is complete, followed by any disk error
)

// sharedSize is the space that is reserved for the pending call at the start of the shared file.
const sharedSize = 4096

// The status bytes that a listener sends to golem.
const (
	reportLogged byte = iota
	reportUnlogged
)

// A listener handles the seccomp notifications of one command and its children.
type listener struct {
	// call is the system call being handled. It is in shared memory so that, if this process dies, its replacement can
	// answer the call. The kernel delivers each notification only once.
	call *notification
	// recorder is nil once the command has ended, and if the log cannot be opened.
	recorder *recorder
	writers  writers
	// refusal, if not 0, is the error with which every watched call fails while the command runs.
	refusal unix.Errno
}

func runListener() int {
	signal.Ignore(unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM, unix.SIGTSTP, unix.SIGPIPE)
	runtime.LockOSThread()
	shared := os.NewFile(sharedFd, "shared")
	defer shared.Close()
	o, err := readOrder(io.NewSectionReader(shared, sharedSize, math.MaxInt32))
	if err != nil {
		return 1
	}
	page, err := unix.Mmap(sharedFd, 0, sharedSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return 1
	}
	l := &listener{call: (*notification)(unsafe.Pointer(&page[0]))}
	if l.recorder, err = openRecorder(o); err != nil && o.Strict {
		l.refusal = errnoOf(err)
	}
	l.writers = writers{recorder: l.recorder, files: map[string][]process{}}
	// Ask the kernel to run the traced process and the listener on one CPU, which is several times faster. This fails,
	// harmlessly, before Linux 6.6.
	_ = unix.IoctlSetInt(notifyFd, unix.SECCOMP_IOCTL_NOTIF_SET_FLAGS, unix.SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP)
	if l.call.pid != 0 {
		l.answer()
	}
	if l.serve(commandFd) != nil {
		return 1
	}
	report := l.end()
	l.recorder, l.refusal = nil, 0
	_, _ = unix.Write(reportFd, report) // golem may be dead
	if l.serve(-1) != nil {
		return 1
	}
	return 0
}

// end completes the log, and returns the status for golem. That includes any sync error, because the kernel reports a
// disk failure only to the first sync.
func (l *listener) end() []byte {
	r, report := l.recorder, []byte{reportUnlogged}
	if r == nil {
		return report
	}
	if err := r.syncResults(); err != nil {
		report = append(report, err.Error()...)
	}
	if errors.Join(r.end(), r.log.Close()) == nil && !r.unlogged {
		report[0] = reportLogged
	}
	return report
}

// serve answers system calls until the given descriptor becomes readable, or no watched process is left.
func (l *listener) serve(until int32) error {
	for {
		fds := []unix.PollFd{{Fd: notifyFd, Events: unix.POLLIN}, {Fd: until, Events: unix.POLLIN}}
		timeout := -1
		if l.recorder != nil && len(l.writers.files) > 0 {
			timeout = int(checkEvery.Milliseconds())
		} else if l.recorder != nil {
			timeout = int(syncEvery.Milliseconds())
		}
		_, err := unix.Poll(fds, timeout)
		if l.recorder != nil {
			l.writers.check()
			if err := l.recorder.tick(); err != nil {
				l.recorder.gap(err.Error())
			}
		}
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return err
		case fds[1].Revents != 0, fds[0].Revents&(unix.POLLHUP|unix.POLLNVAL) != 0:
			return nil
		case fds[0].Revents&unix.POLLIN != 0:
			if control(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(l.call)) == nil { // else a signal interrupted the caller
				l.answer()
			}
		}
	}
}

// answer logs the current state of the paths that the blocked system call will change, and lets the call continue.
func (l *listener) answer() {
	response := struct { // struct seccomp_notif_resp
		id, value uint64
		errno     int32
		flags     uint32
	}{id: l.call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	refusal := l.refusal
	if r := l.recorder; r != nil && l.call.arch != nativeArch {
		r.gap("a 32-bit program ran, whose changes are not seen")
	} else if r != nil {
		if err := l.record(); err != nil {
			r.gap(err.Error())
			if r.Strict {
				refusal = errnoOf(err)
			}
		}
	}
	if refusal != 0 && l.call.arch == nativeArch {
		response.errno, response.flags = -int32(refusal), 0
	}
	for errors.Is(control(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response)), unix.EINTR) {
		continue // any other error means that the caller was killed
	}
	*l.call = notification{}
}

func (l *listener) record() error {
	if l.call.nr == unix.SYS_KILL {
		return l.recorder.signalled(int(int32(l.call.args[0])))
	}
	targets, err := l.recorder.targets(l.call)
	switch {
	case err == nil && len(targets) == 0:
		return nil
	case errors.Is(control(unix.SECCOMP_IOCTL_NOTIF_ID_VALID, unsafe.Pointer(&l.call.id)), unix.ENOENT):
		return nil // the caller was killed, and its PID may have been reused
	case errors.Is(err, unix.EFAULT), errors.Is(err, unix.ENAMETOOLONG), errors.Is(err, unix.ENOENT):
		return nil // a bad name or descriptor, which the kernel refuses, too
	case err != nil:
		return err
	}
	return l.recorder.originals(process(l.call.pid), targets, &l.writers)
}

func control(request uintptr, arg unsafe.Pointer) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, notifyFd, request, uintptr(arg)); errno != 0 {
		return errno
	}
	return nil
}

// errnoOf returns the error with which a call is refused.
func errnoOf(err error) unix.Errno {
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return unix.ENOSPC
	}
	return unix.EIO
}
