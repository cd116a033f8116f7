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

// testATimerWithoutAStampWaitsToo has timers like that of the module pull, whose last run is only in systemd's memory.
func testATimerWithoutAStampWaitsToo(m *machine.Machine) {
	const systems, anns = "/etc/systemd/system/brief", "/home/ann/.config/systemd/user/brief"
	m.Sh("install -d -m 777 /srv/brief")
	declare := func(calendar string) {
		text := "name = \"other\"\n" + machine.NoWatch
		for _, stem := range []string{systems, anns} {
			text += file(stem+".service", "[Service]\nType=oneshot\nExecStart=/bin/touch /srv/brief/%u\n") +
				file(stem+".timer", "[Timer]\nOnCalendar="+calendar+"\nAccuracySec=1ms\n")
		}
		m.Write("/root/other/main.hcl", text+service("brief.timer", "restart", "file:"+systems+".timer")+
			"service \"anns\" {\n  unit  = \"brief.timer\"\n  user  = \"ann\"\n  state = \"running\"\n}\n")
	}
	apply := []string{"golem", "apply", "--auto-approve", "/root/other"}
	// declarePassedTime declares a time between the jobs' last run and now.
	declarePassedTime := func() string {
		declare("*:*:*")
		m.Must(apply...)
		m.Until("the jobs have run", func() bool { return m.Must("ls", "/srv/brief") == "ann\nroot\n" })
		m.Sh("sed -i 's/OnCalendar=.*/OnCalendar=2099-01-01/' " + systems + ".timer " + anns + ".timer; systemctl daemon-reload; " + asAnn + "systemctl --user daemon-reload")
		passed := strings.TrimSpace(m.Sh("sleep 1.5; rm /srv/brief/*; date +%T"))
		declare(passed)
		return passed
	}
	wantWaiting := func(when, calendar string) {
		const show = " show --property=TimersCalendar,SubState,Persistent brief.timer"
		shown := m.Sh("sleep 0.5; systemctl" + show + "; " + asAnn + "systemctl --user" + show)
		for _, want := range []string{calendar + " ;", "SubState=waiting", "Persistent=no"} {
			if strings.Count(shown, want) != 2 {
				m.T.Errorf("%s, the timers without a stamp lack %q:\n%s", when, want, shown)
			}
		}
		if left := m.Sh("ls /srv/brief; find /run/systemd /run/user/*/systemd /var/lib/systemd /home/ann -name brief.timer.d -o -name stamp-brief.timer"); left != "" {
			m.T.Errorf("%s, the jobs without a stamp ran at once, or golem has left files:\n%s", when, left)
		}
	}
	passed := declarePassedTime()
	m.Must(apply...)
	wantWaiting("after an apply", passed)

	m.Write("/usr/local/bin/systemctl", "#!/bin/sh\n/usr/bin/systemctl \"$@\" || exit\ntest ! -e /run/systemd/system/brief.timer.d || { rm $0; kill -9 $PPID; }\n")
	passed = declarePassedTime()
	m.Must("chmod", "+x", "/usr/local/bin/systemctl")
	m.Run(apply...)
	if !m.Exists("/run/systemd/system/brief.timer.d") {
		m.T.Fatal("golem was not killed while its drop-in existed")
	}
	m.Must(apply...)
	wantWaiting("after a recovery", passed)
}
