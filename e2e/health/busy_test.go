package health

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// busyScript logs in, runs jobs that fail, and wakes the services that exit when they are idle.
const busyScript = `while sleep 0.7; do
	ssh -i /root/probe/key -o BatchMode=yes -o StrictHostKeyChecking=no alice@127.0.0.1 sudo true && echo login >>/run/busy.log
	systemd-run --quiet --collect sh -c 'sleep 0.3; exit 1' && echo job >>/run/busy.log
	systemctl start idle.service on-demand.service && echo idle >>/run/busy.log
done`

func TestSmallAppliesOnABusyHostRaiseNoFalseAlarm(t *testing.T) {
	t.Parallel()
	m := machine.BootInUse(t)
	const unlimited = "[Unit]\nStartLimitIntervalSec=0"
	serve(m, "crashes.service", "ExecStart=/bin/sh -c 'sleep 0.3; exit 1'", "Restart=always", "RestartSec=0.2", unlimited)
	serve(m, "crashes-slowly.service", "ExecStart=/bin/sh -c 'sleep 4; exit 1'", "Restart=always", "RestartSec=1", unlimited)
	serve(m, "idle.service", "ExecStart=/bin/sleep 0.5", unlimited)
	m.Unit("on-demand.socket", "[Socket]\nListenStream=/run/on-demand"+install)
	serve(m, "on-demand.service", "ExecStart=/bin/sleep 0.4", unlimited, "Requires=on-demand.socket")
	m.Unit("job.service", service("ExecStart=/bin/sh -c 'sleep 0.4; exit 1'", unlimited))
	m.Unit("job.timer", "[Timer]\nOnCalendar=*:*:*\nAccuracySec=10ms"+install)
	m.Must("systemctl", "enable", "--now", "job.timer", "job.service")
	m.Start("sh", "-c", busyScript)
	m.AwaitLog("crashes-slowly.service", "Scheduled restart", 1)

	const conf = "/etc/nginx/conf.d/round.conf"
	for round := range 200 { // each round changes one of the glyphs
		declare(m, file("/etc/round", fmt.Sprint(round/4)),
			file(conf, fmt.Sprintln("#", (round+1)/4)), triggered("nginx", "reload", conf),
			file("/etc/ssh/sshd_config.d/round.conf", fmt.Sprintln("#", (round+2)/4)),
			fmt.Sprintf("group \"round%d\" {}\n", (round+3)/4))
		lacks(t, m.Apply().Stdout, "worse", "could not check", "No changes")
	}
	harness.SaysAll(t, m.Read("/run/busy.log"), "login", "job", "idle")
	m.Works("after the applies")

	declare(m, file("/etc/ssh/sshd_config.d/round.conf", "PermitRootLogn no\n")) // golem has been looking
	harness.Says(t, m.ApplyFails(3), "config:sshd")
}
