package servers

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// busyWriter rewrites its configuration and its state all the time.
const busyWriter = `[Service]
ExecStart=/bin/sh -c 'while sleep 0.02; do date +%%N >/etc/busy/conf.new; mv /etc/busy/conf.new /etc/busy/conf; date +%%N >/srv/busy/state; done'
`

func TestAServiceThatWritesItsOwnFilesRaisesNoAlarmInAnUndo(t *testing.T) {
	t.Parallel()
	m := machine.ServerHost(t)
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends redis-server 2>&1; systemctl start redis-server")
	m.Write("/etc/busy/conf", "original\n")
	m.Must("mkdir", "/srv/busy")
	m.Unit("busy.service", busyWriter)
	const scroll = machine.OneAttempt + `
file "/srv/busy/state" { content = "golem's\n" }
file "/etc/busy/conf" { content = "golem's\n" }
line "timeout" {
  path  = "` + redisConf + `"
  line  = "timeout 300"
  match = "^timeout"
}
service "redis-server" { restart_on = ["` + redisConf + `"] }
`
	const startsWriting = "systemctl start busy; redis-cli config rewrite; until ! grep -q golem /srv/busy/state; do sleep 0.1; done"
	wantNoAlarm := func(when, report string) {
		t.Helper()
		if strings.Contains(report, "read back") {
			t.Errorf("%s raises an alarm:\n%s", when, report)
		}
		m.Must("grep", "-x", "timeout 0", redisConf)
		m.Sh("systemctl is-active busy; systemctl stop busy; rm -f /srv/busy/state")
	}

	m.Declare(scroll + "check \"command\" {\n run = [\"sh\", \"-c\", \"" + startsWriting + "; exit 1\"]\n timeout = \"3s\"\n}\n")
	report := m.ApplyFails(3)
	harness.Says(t, report, "its changes were undone")
	wantNoAlarm("a failed leaf", report)

	m.Declare(scroll)
	m.Apply()
	m.Sh(startsWriting)
	wantNoAlarm("a destroy", m.Destroy().Stdout)
}
