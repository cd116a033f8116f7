package steady

import (
	"os"
	"os/exec"
	"testing"
)

// Slow skips a test in make test, and leaves it to make test-hosts: the test boots a host, needs the net, or takes long.
// Benchmarks run only when they are asked for, so they never skip.
func Slow(t testing.TB, why string) {
	t.Helper()
	if _, isBenchmark := t.(*testing.B); !isBenchmark {
		hosts.Only(t, why)
	}
}

// Missing skips a test for which this machine lacks something. With CI=true the test fails instead, except in make test,
// which has to pass anywhere.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	if hosts.Runs() && os.Getenv("CI") == "true" {
		t.Fatalf(format, args...)
	} else {
		t.Skipf(format, args...)
	}
}

// NeedRoot skips a test for an ordinary user. The text completes "only root can".
func NeedRoot(t testing.TB, to string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can " + to)
	}
}

// NeedPrograms calls Missing unless all the programs are installed.
func NeedPrograms(t testing.TB, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			Missing(t, "%s is not installed", program)
		}
	}
}
