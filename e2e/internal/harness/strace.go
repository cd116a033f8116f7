package harness

import (
	"os"
	"os/exec"
	"testing"

	"golem/e2e/steady"
)

// NeedStrace skips where no system call can be seen, and fails where that counts.
func NeedStrace(t *testing.T) {
	t.Helper()
	if out, err := exec.Command("strace", "-o", os.DevNull, "true").CombinedOutput(); err != nil {
		steady.Missing(t, "strace does not run here: %v %s", err, out)
	}
}
