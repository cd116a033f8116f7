package health

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/systemd"
)

// hostWithSlowTest returns a host whose sshd runs, and needs some time to find a typo. Its test is killed if that time is 0.
func hostWithSlowTest(t *testing.T, needs time.Duration) *testHost {
	h := newHost(t)
	h.write("/usr/sbin/sshd", "")
	h.serve("ssh", "/usr/sbin/sshd -D")
	h.write("/etc/ssh/fault", "bad option\n")
	others := h.w.Host.Exec
	h.w.Host.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
		switch {
		case c.Argv[0] != "/usr/sbin/sshd":
		case needs == 0:
			return host.Output{}, &host.CommandError{Argv: c.Argv, Code: -1, Err: &host.KilledError{}}
		case needs > c.Timeout:
			return host.Output{}, &host.CommandError{Argv: c.Argv, Code: -1, Err: &host.TimeoutError{Limit: c.Timeout}}
		}
		return others(ctx, c)
	}
	h.w.Timeout = time.Minute
	return h
}

func TestARestartWaitsForItsConfigurationTest(t *testing.T) {
	for needs, want := range map[time.Duration]string{
		12 * time.Second: "config:sshd fails, so the server keeps running as it is: bad option",
		time.Hour:        "config:sshd gave no answer, so the server keeps running as it is: /usr/sbin/sshd -t was still running after 1m0s",
		0:                "config:sshd gave no answer, so the server keeps running as it is: /usr/sbin/sshd -t ended early: signal: killed",
	} {
		h := hostWithSlowTest(t, needs)
		h.look(anything) // the test has no time to answer here
		err := systemd.Restart(t.Context(), h.w, "ssh.service")
		isRefused := errors.As(err, new(*systemd.RefusedError)) && !host.Retryable(err)
		if !isRefused || !strings.Contains(err.Error(), want) || h.Called("restart", "ssh.service") != 1 {
			t.Errorf("a test of %s: got %v, want %q", needs, err, want)
		}
	}
}

func TestAnUndoGoesAheadAfterTenSecondsAndSaysSo(t *testing.T) {
	h := hostWithSlowTest(t, 12*time.Second)
	h.must(systemd.Restart(host.InUndo(t.Context()), h.w, "ssh.service"))
	const want = "The undo restarted ssh.service without an answer from config:sshd: /usr/sbin/sshd -t was still running after 10s."
	if got := strings.Join(h.w.Host.Unanswered.Take(), " "); got != want || h.Called("restart", "ssh.service") != 2 {
		t.Errorf("it says %q", got)
	}
}
