package room

import (
	"context"
	"os"
	"strconv"
	"strings"
)

// WatchMemory runs work, unless the host has less than size bytes of memory available beside the reserve. It cancels work's
// context if only the reserve is left. In both cases, it returns an *Error without a directory.
func WatchMemory(ctx context.Context, size int64, work func(context.Context) error) error {
	if err := checkMemory(size); err != nil {
		return err
	}
	defer offerToOOMKiller()()
	return watch(ctx, "", func() error { return checkMemory(0) }, work)
}

// offerToOOMKiller lets the kernel end golem and its new children before any other process, if the memory runs out too fast
// for the watch. A container may forbid that, which leaves only the watch.
func offerToOOMKiller() (restore func()) {
	const file = "/proc/self/oom_score_adj"
	before, err := os.ReadFile(file)
	if err != nil || os.WriteFile(file, []byte("1000"), 0) != nil {
		return func() {}
	}
	return func() { _ = os.WriteFile(file, before, 0) } // the kernel always allows the earlier value
}

func checkMemory(size int64) error {
	kilobytes, isKnown := readCounter("/proc/meminfo", "MemAvailable:")
	if free := kilobytes << 10; isKnown && free < size+Reserve {
		return &Error{Size: size, Free: free}
	}
	return nil
}

// CountOOMKills returns how many processes the kernel has ended for lack of memory, also at the limit of a control group.
func CountOOMKills() int64 {
	count, _ := readCounter("/proc/vmstat", "oom_kill")
	return count
}

// readCounter returns the number after a name in one of the kernel's tables.
func readCounter(file, name string) (value int64, isKnown bool) {
	text, _ := os.ReadFile(file) // without the file, no value is known
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == name {
			value, err := strconv.ParseInt(fields[1], 10, 64)
			return value, err == nil
		}
	}
	return 0, false
}
