package health

import (
	"os"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/system/systemd"
)

func (h *testHost) countCalls(command string) int {
	return strings.Count(strings.Join(h.calls, "\n"), command)
}

func TestAConfigTestResultFromBeforeAReloadIsReusedUntilTheHostChanges(t *testing.T) {
	for name, c := range map[string]struct {
		verb  string
		then  func(*testHost)
		tests int
	}{
		"nothing":           {"reload", func(*testHost) {}, 0},
		"a restart":         {"restart", func(*testHost) {}, 1},
		"a write by golem":  {"reload", func(h *testHost) { h.must(h.w.Host.MayChange("write", "/srv/a")) }, 1},
		"another reload":    {"reload", func(h *testHost) { h.must(systemd.Act(h.Context(), h.w, "reload", "web.service")) }, 1},
		"an edit":           {"reload", func(h *testHost) { h.write("/etc/ssh/sshd_config", "HostKez /etc/key\n") }, 1},
		"a new file":        {"reload", func(h *testHost) { h.write("/etc/ssh/more", "") }, 1},
		"the mode of a key": {"reload", func(h *testHost) { h.must(os.Chmod(h.Root+"/etc/key", 0o666)) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.write("/usr/sbin/sshd", "")
			h.write("/etc/key", "")
			h.write("/etc/ssh/sshd_config", "HostKey /etc/key\n")
			h.serve("ssh", "/usr/sbin/sshd", "ExecReload=/bin/true")
			h.serve("web", "/fake/run", "ExecReload=/bin/true")
			before := h.look(anything)
			h.must(systemd.Act(t.Context(), h.w, c.verb, "ssh.service"))
			c.then(h)
			h.wants(before, Expected{})
			if got := h.countCalls("sshd -t"); got != 2+c.tests {
				t.Errorf("%d tests, want %d", got, 2+c.tests)
			}
		})
	}
}

func TestOnlyAServiceThatStartedSinceThePlanIsQueriedAgain(t *testing.T) {
	for started, want := range map[time.Duration]int{-time.Minute: 1, time.Hour: 2} {
		h := newHost(t)
		h.BootTime = time.Now().Add(started)
		h.serve("web", "/fake/run", "Restart=always")
		_, err := systemd.Find(t.Context(), h.w, "web.service")
		h.must(err)
		before := h.look(anything)
		if got := h.countCalls("systemctl show"); got != want || before.Services() != 1 {
			t.Errorf("started in %s: %d questions, want %d; running: %v", started, got, want, before.Running())
		}
	}
}
