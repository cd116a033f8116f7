// Package proc reads single processes of this machine from /proc. A process that has ended has no parent and no arguments.
package proc

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The fields of /proc/PID/stat, counted from the one after the process's name.
const parentField, startField = 1, 19

func statOf(pid, field int) int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if field >= len(fields) {
		return 0
	}
	number, _ := strconv.ParseInt(fields[field], 10, 64) // the kernel writes numbers
	return number
}

// Ancestors returns a process's parent, the parent of that, and so on.
func Ancestors(pid int) (all []int) {
	for {
		pid = int(statOf(pid, parentField))
		if pid == 0 || slices.Contains(all, pid) {
			return all
		}
		all = append(all, pid)
	}
}

// Start returns a time just before a process began: at most 40 ms before.
func Start(pid int) time.Time {
	const tick = 10 * time.Millisecond
	now := time.Now()
	text, _ := os.ReadFile("/proc/uptime") // without /proc, no process is known
	seconds, _, _ := strings.Cut(string(text), " ")
	uptime, _ := time.ParseDuration(seconds + "s")
	// The uptime is rounded down to a tick, and the times of files lag by up to another.
	return now.Add(time.Duration(statOf(pid, startField)-2)*tick - uptime)
}

// Arguments returns a process's command line.
func Arguments(pid int) []string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == 0 })
}
