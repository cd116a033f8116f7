// Package kills recognises a program that was killed, and tells whether the kernel killed it for memory (ADR 0198).
package kills

import (
	"bytes"
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// Count returns the number of processes that this machine's kernel has killed for memory since its boot.
// It returns 0 if the kernel does not tell.
func Count() int {
	text, _ := os.ReadFile("/proc/vmstat") // a chroot may have no /proc
	return CountIn(text)
}

// CountIn returns the number of kills in the content of /proc/vmstat.
func CountIn(vmstat []byte) int {
	for line := range bytes.Lines(vmstat) {
		if number, found := bytes.CutPrefix(line, []byte("oom_kill ")); found {
			n, _ := strconv.Atoi(string(bytes.TrimSpace(number))) // the kernel writes a number
			return n
		}
	}
	return 0
}

// MemoryHint is the next step for a host that ran out of memory.
const MemoryHint = `give the host more memory, or declare swap space, like swap "/swapfile" { size = "2G" }`

// An Error reports that SIGKILL ended a program, or a program that it had started.
type Error struct {
	// IsIndirect is set if the program itself exited, and only reported the kill, as a shell does.
	IsIndirect bool
	// IsForMemory is set if the kernel killed a process for memory while the program ran.
	IsForMemory bool
	// Err is the error of the wait for the program. It may be nil.
	Err error
}

func (e *Error) Error() string {
	switch {
	case e.IsForMemory:
		return "killed by the kernel: out of memory"
	case e.IsIndirect:
		return "killed (SIGKILL)"
	}
	return "signal: killed"
}

func (e *Error) Unwrap() error { return e.Err }

// Hint returns the next step after a kill for memory, and otherwise "".
func (e *Error) Hint() string {
	if e.IsForMemory {
		return MemoryHint
	}
	return ""
}

// ShellCode is the exit code with which a shell reports that SIGKILL ended its command.
const ShellCode = 128 + int(syscall.SIGKILL)

// Explain returns an *Error if a program failed because of SIGKILL, and otherwise err. hasCountRisen tells whether Count
// rose while the program ran. Only then does Explain believe a program like make or apt that reports a kill in words.
func Explain(err error, status syscall.WaitStatus, stderr string, hasCountRisen bool) error {
	isDirect := status.Signaled() && status.Signal() == syscall.SIGKILL
	isReported := status.ExitStatus() == ShellCode || (hasCountRisen && mentionsKill(stderr))
	if !isDirect && !isReported {
		return err
	}
	return &Error{IsIndirect: !isDirect, IsForMemory: hasCountRisen, Err: err}
}

func mentionsKill(text string) bool {
	text = strings.ToLower(text)
	return strings.Contains(text, "killed") || strings.Contains(text, "sigkill") || strings.Contains(text, "signal 9")
}

// Is reports whether err comes from a killed program.
func Is(err error) bool { return errors.As(err, new(*Error)) }

// IsForMemory reports whether err comes from a program that the kernel killed for memory.
func IsForMemory(err error) bool {
	killed, ok := errors.AsType[*Error](err)
	return ok && killed.IsForMemory
}
