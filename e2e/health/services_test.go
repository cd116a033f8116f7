package health

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// serveWorker starts a service that exits cleanly some times and then stays, and crashes at once while /etc/broken exists.
// The returned glyphs create that file and end the service's process.
func serveWorker(m *machine.Machine, cleanExits string) (breakIt string) {
	m.Write("/opt/worker", "test -e /etc/broken && exit 1\necho >>/run/rounds\n"+
		"test $(wc -l </run/rounds) -le "+cleanExits+" && exit 0\ntouch /run/stays\nexec sleep infinity\n")
	serve(m, "worker.service", "ExecStart=/bin/sh /opt/worker", "Restart=always", "[Unit]", "StartLimitIntervalSec=0")
	m.Until("the worker stays", func() bool { return m.Exists("/run/stays") })
	return file("/etc/broken", "") + "command \"end\" {\n  run = [\"systemctl\", \"kill\", \"worker\"]\n  undo = [\"true\"]\n}\n"
}

// listsBeforeTheCrash is a systemctl whose list of units is a moment old, as on a busy host: the worker was running, and has
// crashed since.
const listsBeforeTheCrash = `#!/bin/sh
case "$*" in *list-units*) test -e /etc/broken ;; *) false ;; esac || exec /usr/bin/systemctl.real "$@"
/usr/bin/systemctl.real "$@" | sed 's/^worker.service .*/worker.service loaded active running/'
while test -L /run/systemd/units/invocation:worker.service; do :; done
`

func TestACrashLoopCountsAlsoIfSystemdListedTheServiceAsRunning(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	declare(m, serveWorker(m, "0"))
	m.Must("cp", "/usr/bin/systemctl", "/usr/bin/systemctl.real")
	m.Write("/usr/bin/systemctl", listsBeforeTheCrash)
	harness.SaysAll(t, m.ApplyFails(3), "unit:worker.service", "again and again")
}

func TestAWorkerThatRecyclesItselfPassesAndIsGuarded(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	declare(m, serveWorker(m, "5"))
	if got := checkHost(m, 0)["unit:worker.service"]; got != "passed " {
		t.Errorf("check --host says %q", got)
	}
	harness.SaysAll(t, m.ApplyFails(3), "unit:worker.service", "again and again")
}

func TestAServiceNeedsEveryPathThatSystemdDoesNotCreate(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	const dropIn = "/etc/systemd/system/app.service.d/more.conf"
	const mayWait = `policy { ignore_checks = ["effect:app"] }` + "\n"
	serve(m, "app.service", sleeps, "RuntimeDirectory=app")
	for _, settings := range []string{"EnvironmentFile=/etc/ap.env\nEnvironmentFile=-/etc/other.env", "StateDirectory=app\nWorkingDirectory=/var/lib/ap"} {
		m.Declare(mayWait + file(dropIn, "[Service]\n"+settings+"\n"))
		harness.SaysAll(t, m.ApplyFails(3), "start:app.service", "does not exist")
	}
	for _, settings := range []string{"StateDirectory=app/data\nWorkingDirectory=/var/lib/app/", "LogsDirectory=app\nWorkingDirectory=/var/log/app"} {
		m.Declare(mayWait + file(dropIn, "[Service]\nType=exec\n"+settings+"\n"))
		m.Apply()
		m.Must("systemctl", "restart", "app")
	}
}
