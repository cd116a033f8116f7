package settle

import (
	"encoding/binary"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host/proc"
)

// A Call is a family of system calls in which a thread may sleep.
type Call int

// The families. Unknown also stands for a thread that does not sleep.
const (
	Unknown Call = iota
	Epoll
	Poll
	Select
	Futex
	Sleep
	Signal
	Accept
	Read
)

// showsTimeout reports whether /proc shows when the call ends. Accept and Read may have a timeout on their socket.
func (c Call) showsTimeout() bool { return c != Unknown && c != Accept && c != Read }

// The forms of a timeout among a call's arguments.
const (
	noTimeout    = iota
	milliseconds // a negative number means none
	timespec     // an address, or 0 for none
	timeval      // likewise
)

const futexCall, clockSleepCall = 202, 230

// amd64Calls has the sleeping system calls by their numbers, each with the form and the index of its timeout.
var amd64Calls = map[int]struct {
	call     Call
	form, at int
}{
	232: {Epoll, milliseconds, 3}, 281: {Epoll, milliseconds, 3}, 441: {Epoll, timespec, 3},
	7: {Poll, milliseconds, 2}, 271: {Poll, timespec, 2},
	23: {Select, timeval, 4}, 270: {Select, timespec, 4},
	futexCall: {Futex, timespec, 3},
	35:        {Sleep, timespec, 0}, clockSleepCall: {Sleep, timespec, 2},
	128: {Signal, timespec, 2}, 130: {call: Signal}, 34: {call: Signal},
	43: {call: Accept}, 288: {call: Accept},
	0: {call: Read}, 45: {call: Read}, 47: {call: Read},
}

// isKnownSystem reports whether the rule holds for a kernel, given the text of /proc/sys/kernel/osrelease. Programs
// that imitate Linux, like gVisor, report an older release.
func isKnownSystem(processor, release string) bool {
	var major, minor int
	_, err := fmt.Sscanf(release, "%d.%d", &major, &minor)
	isRecent := major > 5 || (major == 5 && minor >= 10)
	return processor == "amd64" && err == nil && isRecent
}

// waitOf returns the call in which a thread sleeps, or the zero Wait. task is like "task/17/".
func waitOf(p proc.Process, task string) Wait {
	var args [6]uint64
	words := strings.Fields(p.Read(task + "syscall"))
	if len(words) <= len(args) {
		return Wait{}
	}
	number, err := strconv.Atoi(words[0])
	for i := 0; i < len(args) && err == nil; i++ {
		args[i], err = strconv.ParseUint(words[i+1], 0, 64)
	}
	c, isKnown := amd64Calls[number]
	switch arg := args[c.at]; {
	case err != nil || !isKnown:
		return Wait{}
	case c.form == milliseconds && int32(arg) >= 0:
		return Wait{c.call, time.Duration(int32(arg)) * time.Millisecond}
	case c.form == noTimeout, c.form == milliseconds, arg == 0:
		return Wait{c.call, Forever}
	}
	timeout, err := readTime(p.Path(task+"mem"), args[c.at], c.form)
	if clock, isDeadline := clockOf(number, args); isDeadline && err == nil {
		var now unix.Timespec
		err = unix.ClockGettime(clock, &now)
		timeout -= time.Duration(now.Nano())
	}
	if err != nil {
		return Wait{}
	}
	return Wait{c.call, timeout}
}

// clockOf returns the clock of a call whose timeout is a deadline.
func clockOf(number int, args [6]uint64) (clock int32, isDeadline bool) {
	const futexOperation, futexWait, futexLock, futexRealTime, absoluteTime = 0x7f, 0, 6, 256, 1
	switch {
	case number == clockSleepCall:
		return int32(args[0]), args[1]&absoluteTime != 0
	case number != futexCall || args[1]&futexOperation == futexWait:
		return 0, false
	case args[1]&futexRealTime != 0 || args[1]&futexOperation == futexLock:
		return unix.CLOCK_REALTIME, true
	}
	return unix.CLOCK_MONOTONIC, true
}

// readTime reads a struct timespec or timeval from a process's memory.
func readTime(memory string, address uint64, form int) (time.Duration, error) {
	f, err := os.Open(memory)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var raw [16]byte
	if _, err := f.ReadAt(raw[:], int64(address)); err != nil {
		return 0, err
	}
	seconds, part := binary.NativeEndian.Uint64(raw[:]), time.Duration(binary.NativeEndian.Uint64(raw[8:]))
	if form == timeval {
		part *= time.Microsecond
	}
	if seconds >= uint64(Forever/time.Second) {
		return Forever, nil
	}
	return time.Duration(seconds)*time.Second + part, nil
}
