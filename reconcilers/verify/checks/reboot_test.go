package checks_test

import (
	"context"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/verify/checks"
)

// systemd sends SIGTERM to every process of golem's service, also to one that starts in the middle of that.
func TestARebootHasBegunThoughItsShutdownEndsSystemctl(t *testing.T) {
	const terminated, stopping = "kill -TERM $$", "echo stopping; exit 1"
	for name, c := range map[string]struct {
		scripts  []string // one for each call of systemctl; the last repeats
		hasBegun bool
	}{
		"the request is ended":       {[]string{terminated, stopping}, true},
		"the question is ended, too": {[]string{terminated, terminated, terminated, stopping}, true},
		"the request is refused":     {[]string{"exit 1", "echo running"}, false},
		"no question is answered":    {[]string{terminated}, false},
	} {
		t.Run(name, func(t *testing.T) {
			h, shell, calls := openEmptyHost(t), openEmptyHost(t), 0
			h.Booted = true
			h.Exec = func(ctx context.Context, _ host.Command) (host.Output, error) {
				calls++
				return shell.Query(ctx, host.QueryTimeout, "sh", "-c", c.scripts[min(calls, len(c.scripts))-1])
			}
			if err := checks.Reboot(t.Context(), h); (err == nil) != c.hasBegun || calls < len(c.scripts) {
				t.Errorf("after %d calls, the error is %v", calls, err)
			}
		})
	}
}

func openEmptyHost(t *testing.T) *host.Host {
	t.Helper()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}
