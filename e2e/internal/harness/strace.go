package harness

import (
	"os"
	"os/exec"
	"testing"
)

// NeedStrace skips where no system call can be seen, and fails where that counts.
func NeedStrace(t *testing.T) {
	t.Helper()
	out, err := exec.Command("strace", "-o", os.DevNull, "true").CombinedOutput()
	if err == nil {
		return
	}
	if os.Getenv("CI") == "true" {
		t.Fatalf("strace does not run here: %v\n%s", err, out)
	}
	t.Skipf("strace does not run here, so no system call can be seen: %v", err)
}
