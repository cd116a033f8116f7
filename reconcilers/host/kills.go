package host

import (
	"bytes"
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// This file recognises a program that was killed, and tells whether the kernel killed it for memory (docs/design/kernel.md).

// OOMKills returns the number of processes that this machine's kernel has killed for memory since its boot.
// It returns 0 if the kernel does not tell.
func OOMKills() int {
	text, _ := os.ReadFile("/proc/vmstat") // a chroot may have no /proc
	return OOMKillsIn(text)
}

// OOMKillsIn returns the number of kills in the content of /proc/vmstat.
func OOMKillsIn(vmstat []byte) int {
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

// An KilledError reports that SIGKILL ended a program, or a program that it had started.
type KilledError struct {
	// IsIndirect is set if the program itself exited, and only reported the kill, as a shell does.
	IsIndirect bool
	// IsForMemory is set if the kernel killed a process for memory while the program ran.
	IsForMemory bool
	// Err is the error of the wait for the program. It may be nil.
	Err error
}

func (e *KilledError) Error() string {
	switch {
	case e.IsForMemory:
		return "killed by the kernel: out of memory"
	case e.IsIndirect:
		return "killed (SIGKILL)"
	}
	return "signal: killed"
}

func (e *KilledError) Unwrap() error { return e.Err }

// Hint returns the next step after a kill for memory, and otherwise "".
func (e *KilledError) Hint() string {
	if e.IsForMemory {
		return MemoryHint
	}
	return ""
}

// KilledCode is the exit code with which a shell reports that SIGKILL ended its command.
const KilledCode = 128 + int(syscall.SIGKILL)

// ExplainKill returns an *Error if a program failed because of SIGKILL, and otherwise err. hasCountRisen tells whether Count
// rose while the program ran. Only then does Explain believe a program like make or apt that reports a kill in words.
func ExplainKill(err error, status syscall.WaitStatus, stderr string, hasCountRisen bool) error {
	isDirect := status.Signaled() && status.Signal() == syscall.SIGKILL
	isReported := status.ExitStatus() == KilledCode || (hasCountRisen && mentionsKill(stderr))
	if !isDirect && !isReported {
		return err
	}
	return &KilledError{IsIndirect: !isDirect, IsForMemory: hasCountRisen, Err: err}
}

func mentionsKill(text string) bool {
	text = strings.ToLower(text)
	return strings.Contains(text, "killed") || strings.Contains(text, "sigkill") || strings.Contains(text, "signal 9")
}

// IsKilled reports whether err comes from a killed program.
func IsKilled(err error) bool { return errors.As(err, new(*KilledError)) }

// IsKilledForMemory reports whether err comes from a program that the kernel killed for memory.
func IsKilledForMemory(err error) bool {
	killed, ok := errors.AsType[*KilledError](err)
	return ok && killed.IsForMemory
}
