package dpkg

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
)

// bytesRead returns how many bytes this process has read so far.
func bytesRead(t *testing.T) int {
	counters, err := os.ReadFile("/proc/self/io")
	if err != nil {
		t.Skip("needs the kernel's counters of I/O: ", err)
	}
	return must(strconv.Atoi(strings.Fields(string(counters))[1]))
}

func TestARunHashesAFileAgainOnlyAfterItHasChanged(t *testing.T) {
	const size = 4 << 20
	h := hostWith(t, map[string]string{"/tool": strings.Repeat("a", size)})
	time.Sleep(2 * host.Tick) // the sum of a file that changed just now is not remembered
	first, before := must(MD5(h, "/tool")), bytesRead(t)
	if again := must(MD5(h, "/tool")); again != first || bytesRead(t)-before >= size {
		t.Errorf("the second sum is %s after %s, and took %d bytes", again, first, bytesRead(t)-before)
	}

	file := h.Root + "/tool"
	modified := must(os.Stat(file)).ModTime()
	if err := errors.Join(os.WriteFile(file, []byte(strings.Repeat("b", size)), 0o644), os.Chtimes(file, modified, modified)); err != nil {
		t.Fatal(err)
	}
	if must(MD5(h, "/tool")) == first {
		t.Error("an edit that keeps the size and the modification time is not found")
	}
}
