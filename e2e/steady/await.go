package steady

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// UntilExists returns a context that is canceled once a file exists, to interrupt the program that makes the file.
func UntilExists(t testing.TB, file string) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
			if _, err := os.Stat(file); err == nil {
				return
			}
		}
	}()
	return ctx
}

// AwaitCalls waits until a child process and its descendants have made n read and write calls, or until the child has
// ended. It returns how many calls it saw. Tests aim signals by it: unlike a time, the count does not depend on the load.
func AwaitCalls(t testing.TB, child *os.Process, n int) (seen int) {
	t.Helper()
	if _, err := os.Stat("/proc/self/io"); err != nil {
		_ = child.Kill()
		Missing(t, "this kernel does not count a process's calls: %v", err)
	}
	for pid := strconv.Itoa(child.Pid); ; time.Sleep(time.Millisecond) {
		seen = max(seen, callsOf(pid))
		status, err := os.ReadFile("/proc/" + pid + "/status")
		if err != nil {
			t.Fatal(err)
		}
		if seen >= n || strings.Contains(string(status), "State:\tZ") {
			return seen
		}
	}
}

var callCount = regexp.MustCompile(`sysc[rw]: (\d+)`)

// callsOf counts the calls of a process and its descendants. A process that ends meanwhile cannot be read, and counts for
// its parent from then on.
func callsOf(pid string) (calls int) {
	counts, _ := os.ReadFile("/proc/" + pid + "/io")
	for _, count := range callCount.FindAllSubmatch(counts, -1) {
		n, _ := strconv.Atoi(string(count[1]))
		calls += n
	}
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%s/task/*/children", pid))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			calls += callsOf(child)
		}
	}
	return calls
}
