package defaults

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
)

// timersAt declares a process, a system timer and a user's timer with one schedule. Each job leaves a file in /srv/ran.
func timersAt(schedule string) string {
	blocks := fmt.Sprintf("process \"job\" {\n  command  = [\"/bin/touch\", \"/srv/ran/process\"]\n  schedule = %q\n}\n", schedule)
	for _, stem := range []string{"/etc/systemd/system/plain", "/home/ann/.config/systemd/user/anns"} {
		blocks += file(stem+".service", "[Service]\nType=oneshot\nExecStart=/bin/touch /srv/ran/"+path.Base(stem)+"\n") +
			file(stem+".timer", "[Timer]\nOnCalendar="+schedule+"\nPersistent=true\n[Install]\nWantedBy=timers.target\n")
	}
	return blocks + `service "plain.timer" {
  state      = "running"
  enabled    = true
  restart_on = ["file:/etc/systemd/system/plain.timer"]
}
service "anns.timer" {
  user    = "ann"
  state   = "running"
  enabled = true
}
`
}

const (
	asAnn     = "runuser -u ann -- env XDG_RUNTIME_DIR=/run/user/$(id -u ann) "
	ageStamps = "touch -d '2 days ago' /var/lib/systemd/timers/stamp-job.timer /var/lib/systemd/timers/stamp-plain.timer " +
		"/home/ann/.local/share/systemd/timers/stamp-anns.timer"
	// ageTimers makes systemd believe that each job last ran two days ago.
	ageTimers = ageStamps + "; systemctl daemon-reload; systemctl restart job.timer plain.timer; " +
		asAnn + "systemctl --user daemon-reload; " + asAnn + "systemctl --user restart anns.timer"
)

func TestANewScheduleRunsNoJobAtOnceButABootMakesUpAMissedOne(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	m.Sh(samples.WithLogind + "install -d -m 777 /srv/ran; useradd -m ann; systemd-run --quiet --wait loginctl enable-linger ann; systemctl start user@$(id -u ann)")
	const never = "2099-01-01"
	daily := strings.TrimSpace(m.Must("date", "--date=3 hours ago", "+%T"))
	wantWaiting := func(when, calendar string) {
		t.Helper()
		const show = " show --property=TimersCalendar,SubState "
		shown := m.Sh("sleep 0.5; systemctl" + show + "job.timer plain.timer; " + asAnn + "systemctl --user" + show + "anns.timer")
		if strings.Count(shown, calendar+" ;") != 3 || strings.Count(shown, "SubState=waiting") != 3 {
			t.Fatalf("%s, the timers do not wait for %s:\n%s", when, calendar, shown)
		}
		if ran := m.Sh("ls /srv/ran; rm -f /srv/ran/*"); ran != "" {
			t.Errorf("%s, these jobs ran at once:\n%s", when, ran)
		}
	}
	apply := func(scroll string) { m.Declare(machine.NoWatch + scroll); m.Apply() }

	apply(timersAt(never))
	m.Sh(ageTimers)
	apply(timersAt(daily))
	wantWaiting("after an apply", daily)

	apply(timersAt(never))
	m.Sh(ageTimers)
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	wantWaiting("after a rollback", daily)

	endsWith := func(last string) {
		m.Declare("policy {\n  retry { max_attempts = 1 }\n  stays_up = \"0s\"\n}\n" + timersAt(never) +
			fmt.Sprintf("command \"ends\" {\n  run  = [\"sh\", \"-c\", %q]\n  undo = [\"true\"]\n}\n", ageTimers+"; "+last))
	}
	endsWith("exit 1")
	m.ApplyFails(3)
	wantWaiting("after the undo of a failed leaf", daily)

	endsWith("kill -9 $PPID")
	m.Run(append([]string{"golem"}, machine.ApplySite...)...)
	harness.Says(t, m.Must("systemctl", "show", "--property=TimersCalendar", "job.timer"), never)
	apply(timersAt(daily))
	wantWaiting("after a recovery", daily)

	apply(timersAt(never))
	m.Sh(ageStamps + "; systemctl stop job.timer")
	apply(timersAt(daily))
	wantWaiting("after the change of a stopped timer", daily)

	testATimerWithoutAStampWaitsToo(m)

	m.Sh(ageStamps)
	m.Reboot()
	m.Sh("systemctl start user@$(id -u ann)")
	m.Until("the missed jobs have run", func() bool { return m.Must("ls", "/srv/ran") == "anns\nplain\nprocess\n" })
}

// testATimerWithoutAStampWaitsToo has a timer like that of the module pull, whose last run is only in systemd's memory.
func testATimerWithoutAStampWaitsToo(m *machine.Machine) {
	apply := func(calendar string) {
		m.Write("/root/other/main.hcl", "name = \"other\"\n"+machine.NoWatch+
			file("/etc/systemd/system/brief.service", "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo ran >>/srv/brief'\n")+
			file("/etc/systemd/system/brief.timer", "[Timer]\nOnCalendar="+calendar+"\nAccuracySec=1ms\n")+
			service("brief.timer", "restart", "file:/etc/systemd/system/brief.timer"))
		m.Golem(0, "apply", "--auto-approve", "/root/other")
	}
	apply("*:*:*")
	m.Until("the job has run", func() bool { return m.Exists("/srv/brief") })
	passed := m.Sh("sed -i 's/OnCalendar=.*/OnCalendar=2099-01-01/' /etc/systemd/system/brief.timer; systemctl daemon-reload; sleep 1.5; rm /srv/brief; date +%T")
	apply(strings.TrimSpace(passed))
	if m.Sh("sleep 0.5"); m.Exists("/srv/brief") {
		m.T.Error("the job of a timer without a stamp ran at once")
	}
}
