package manual

import (
	"os/exec"
	"testing"

	"golem/e2e/internal/harness"
)

// TestMakeTryShowsThatTheTreeComesBack runs what the README has people begin with.
func TestMakeTryShowsThatTheTreeComesBack(t *testing.T) {
	t.Parallel()
	bin, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("../../examples/try.sh", bin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	harness.Says(t, string(out), "Applied as revision 1")
}
