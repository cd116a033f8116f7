package host

import (
	"errors"
	"syscall"
	"testing"
)

func TestAKillIsToldFromAFailure(t *testing.T) {
	const forMemory, failure = "killed by the kernel: out of memory", "it failed"
	exit := func(code int) syscall.WaitStatus { return syscall.WaitStatus(code << 8) }
	for _, c := range []struct {
		status        syscall.WaitStatus
		stderr        string
		hasCountRisen bool
		want          string
	}{
		{syscall.WaitStatus(syscall.SIGKILL), "", false, "signal: killed"},
		{syscall.WaitStatus(syscall.SIGKILL), "", true, forMemory},
		{syscall.WaitStatus(syscall.SIGTERM), "", true, failure},
		{exit(137), "", false, "killed (SIGKILL)"},
		{exit(137), "", true, forMemory},
		{exit(2), "gcc: fatal error: Killed signal terminated program cc1", true, forMemory},
		{exit(2), "gcc: fatal error: Killed signal terminated program cc1", false, failure},
		{exit(2), "syntax error", true, failure}, // the victim was another process
	} {
		err := ExplainKill(errors.New(failure), c.status, c.stderr, c.hasCountRisen)
		if err.Error() != c.want || IsKilled(err) != (c.want != failure) || IsKilledForMemory(err) != (c.want == forMemory) {
			t.Errorf("%+v: got %q", c, err)
		}
	}
}

func TestTheCountIsReadFromVmstat(t *testing.T) {
	for text, want := range map[string]int{"pgfault 7\noom_kill 12\nswap_ra 3\n": 12, "pgfault 7\n": 0} {
		if got := OOMKillsIn([]byte(text)); got != want {
			t.Errorf("%q: got %d, want %d", text, got, want)
		}
	}
}
