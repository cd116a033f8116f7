package defaults

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

// slowServer listens after the seconds in its file, on the port in its file.
const slowServer = `[Service]
EnvironmentFile=/etc/slow.conf
ExecStart=/bin/sh -c 'sleep $DELAY; exec python3 -m http.server --bind 127.0.0.1 --directory /srv $PORT'
[Install]
WantedBy=multi-user.target
`

func TestASlowStartIsNoFailure(t *testing.T) {
	t.Parallel()
	m := serversHost(t, "python3")
	m.Unit("slow.service", slowServer)
	declare := func(settings, policy string) {
		m.Declare(policy + file("/etc/slow.conf", settings) + service("slow", "restart", "/etc/slow.conf") + checkPort(8080))
	}
	starts := func() int { return strings.Count(m.Must("journalctl", "-u", "slow"), "Started slow") }
	declare("DELAY=8\nPORT=8080\n", "")
	m.Apply()
	declare("DELAY=15\nPORT=8080\n", "")
	m.Apply()
	wantAnswer(m, 8080, "after a good change")
	if starts() != 2 {
		t.Errorf("two applies have started the service %d times", starts())
	}

	declare("DELAY=0\nPORT=8081\n", "") // the server is up, so golem does not wait for max_elapsed
	said := m.ApplyFails(3)
	wantAnswer(m, 8080, "after the undo of a wrong port")
	if strings.Contains(said, "max_elapsed") || strings.Contains(said, "worse") {
		t.Errorf("golem waits for a server that listens, or not for the old one:\n%s", said)
	}

	declare("DELAY=0\nPORT=8080\n", "")
	m.Apply()
	declare("DELAY=600\nPORT=8080\n", "policy {\n  retry {\n    max_elapsed = \"5s\"\n  }\n}\n")
	harness.SaysAll(t, m.ApplyFails(3), "slow.service runs, but did not listen within max_elapsed (5s)", "raise max_elapsed")
	wantAnswer(m, 8080, "after the undo of a server that never listens")
}
