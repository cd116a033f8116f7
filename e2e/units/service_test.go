package units

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestFoundRunningIsLeftRunning(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("runs.service", machine.Sleeper)
	m.Must("systemctl", "start", "runs")
	before, pid := m.Print(), m.PID("runs")
	m.Declare(`service "runs" {
  state     = "running"
  reload_on = ["/etc/runs.conf"]
}`)
	m.Apply()
	m.Declare("")
	harness.Says(t, m.Plan(), "forget runs.service it was running before golem; left as it is")
	harness.Says(t, m.Apply("--verbose").Stdout, "runs.service forgotten: it was running before golem; left as it is")
	if got := m.PID("runs"); got != pid {
		t.Errorf("it was started anew: %s, before %s", got, pid)
	}
	m.Same("undeclared", before)
}

func TestStartedByGolemIsStoppedAgain(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("rests.service", machine.Sleeper)
	m.Unit("broken.service", "[Service]\nExecStart=/bin/sh -c 'test -e /run/broken-runs && exec sleep infinity'\n")
	m.Run("systemctl", "start", "broken")
	m.Sh("while systemctl -q is-active broken; do sleep 0.1; done")
	before := m.Print()
	m.Must("touch", "/run/broken-runs")
	m.Declare("service \"rests\" { state = \"running\" }\nservice \"broken.service\" { state = \"running\" }\n")
	m.Apply()
	m.Is("rests.service active", "broken.service active")
	m.Declare("")
	text := m.Plan()
	harness.Says(t, text, "service:rests.service stop stopped again, as golem found it")
	harness.Says(t, text, "stop rests.service started by golem in revision 1")
	text = m.Apply("--verbose").Stdout
	harness.Says(t, text, "rests.service restored: stopped again, as golem found it")
	harness.Says(t, text, "broken.service restored: stopped again, as golem found it")
	m.Is("rests.service inactive", "broken.service inactive")
	m.Must("rm", "/run/broken-runs")
	m.Run("systemctl", "start", "broken") // a failure cannot be given back
	m.Sh("while systemctl -q is-active broken; do sleep 0.1; done")
	m.Same("undeclared", before)
}

func TestEnabledByGolemLosesExactlyItsLinks(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("own.service", machine.Sleeper+"Alias=named.service\nWantedBy=own.target\nAlso=own.timer\n")
	m.Unit("own.timer", "[Timer]\nOnCalendar=2099-01-01\n[Install]\nWantedBy=timers.target\n")
	m.Unit("other.service", machine.Sleeper)
	const foreign = "/etc/systemd/system/foreign.target.wants"
	m.Sh("mkdir " + foreign + "; ln -s /usr/lib/systemd/system/other.service " + foreign + "; systemctl start own")
	before := m.Print()
	m.Declare(`service "own" { enabled = true }`)
	m.Apply()
	for _, link := range []string{"named.service", "own.target.wants/own.service", "multi-user.target.wants/own.service", "timers.target.wants/own.timer"} {
		if !m.Exists("/etc/systemd/system/" + link) {
			t.Errorf("%s was not made", link)
		}
	}
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	// A link of somebody's, which came later, stays; and one is enough to be enabled.
	m.Sh("ln -s /usr/lib/systemd/system/own.service " + foreign)
	m.Declare("service \"own\" { enabled = true }\nservice \"other\" { enabled = true }\n")
	harness.Says(t, m.Plan(), "service:other.service record already correct")
	m.Apply()
	m.Declare("")
	harness.Says(t, m.Plan(), "restore own.service disabled again, as golem found it")
	m.Apply()
	m.Is("own.service active")
	m.Must("rm", foreign+"/own.service")
	m.Same("undeclared", before)

	// The other way round: what was enabled gets its very links back.
	m.Sh("systemctl enable own; chown -h 0:4 /etc/systemd/system/named.service; ln -sf ../own.service /etc/systemd/system/own.target.wants/own.service")
	before = m.Print()
	m.Declare(`service "own" { enabled = false }`)
	m.Apply()
	if got := m.Enabled("own"); got != "disabled" {
		t.Errorf("it is %s", got)
	}
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Declare("")
	m.Apply()
	m.Same("undeclared", before)
}

func TestMasksAreGivenBackInBothDirections(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("calm.service", machine.Sleeper)
	m.Unit("shut.service", machine.Sleeper)
	m.Unit("late.service", machine.Sleeper)
	m.Sh("systemctl start calm; systemctl enable shut; systemctl mask shut; systemctl mask --runtime late")
	m.Recorded("systemd", machine.Shows+"calm.service shut.service late.service none.service", "systemctl is-enabled -- calm.service shut.service late.service",
		"systemctl is-enabled -- none.service", "systemctl --no-ask-password start none.service", "systemctl --no-ask-password start shut.service",
		"systemctl --no-ask-password enable none.service", "systemctl --no-ask-password stop none.service")
	before := m.Print()
	m.Declare("service \"calm\" { masked = true }\nservice \"shut\" {\n masked = false\n state = \"running\"\n}\nservice \"late\" { masked = true }\n")
	m.Apply()
	m.Is("calm.service active", "shut.service active")
	for unit, want := range map[string]string{"calm": "masked", "shut": "enabled", "late": "masked"} {
		if got := m.Enabled(unit); got != want {
			t.Errorf("%s is %s, want %s", unit, got, want)
		}
	}
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Declare("")
	m.Apply()
	m.Is("calm.service active", "shut.service inactive")
	m.Same("undeclared", before)
}

func TestStoppedByGolemIsNotStartedOnTheWayOut(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("runs.service", machine.Sleeper)
	m.Must("systemctl", "start", "runs")
	before := m.Print()
	m.Declare(`service "runs" { state = "stopped" }`)
	m.Apply()
	m.Is("runs.service inactive")
	m.Declare("")
	harness.Says(t, m.Plan(), "forget runs.service stays stopped; start it yourself if you need it")
	m.Apply()
	m.Is("runs.service inactive")
	// What was found is known until it is declared again: it was running.
	m.Declare(`service "runs" { state = "running" }`)
	m.Apply()
	m.Declare("")
	harness.Says(t, m.Apply("--verbose").Stdout, "runs.service forgotten: it was running before golem; left as it is")
	m.Same("declared running and undeclared", before)
}

func TestUnknownRecordIsLeftAlone(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("rests.service", machine.Sleeper)
	m.Declare("service \"rests\" {\n state = \"running\"\n enabled = true\n}\n")
	m.Apply()
	m.Golem(0, "state", "forget", "--found", "service:rests.service")
	before := m.Print()
	m.Declare("")
	harness.Says(t, m.Plan(), "forget rests.service golem does not know its original state; left as it is")
	m.Apply()
	m.Is("rests.service active")
	m.Same("undeclared", before)
}

func TestNoStateOnlyReloadsARunningUnit(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("runs.service", machine.Sleeper)
	m.Unit("rests.service", machine.Sleeper)
	m.Must("systemctl", "start", "runs")
	before, pid := m.Print(), m.PID("runs")
	scroll := func(text string) string {
		return fmt.Sprintf("file \"/etc/both.conf\" { content = %q }\n", text) +
			"service \"runs\" { reload_on = [\"file:/etc/both.conf\"] }\nservice \"rests\" { restart_on = [\"file:/etc/*\"] }\n"
	}
	m.Declare(scroll("1"))
	harness.Says(t, m.Plan(), "reload runs.service file:/etc/both.conf changes")
	harness.Says(t, m.Apply("--verbose").Stdout, "runs.service reloaded: file:/etc/both.conf changes")
	m.Declare(scroll("2"))
	m.Apply()
	if got := m.Read("/run/runs.reloads"); got != "reloaded\nreloaded\n" {
		t.Errorf("it was reloaded: %q", got)
	}
	m.Is("rests.service inactive")
	m.Declare("")
	harness.Says(t, m.Plan(), "reload runs.service file:/etc/both.conf changes")
	m.Apply()
	if got := m.Read("/run/runs.reloads"); got != "reloaded\nreloaded\nreloaded\n" {
		t.Errorf("it was not reloaded once more: %q", got)
	}
	m.Must("rm", "/run/runs.reloads")
	if got := m.PID("runs"); got != pid {
		t.Errorf("it was started anew: %s, before %s", got, pid)
	}
	m.Same("undeclared", before)
}

func TestFoundStateIsRecordedOnce(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("rests.service", machine.Sleeper)
	m.Unit("runs.service", machine.Sleeper)
	m.Must("systemctl", "start", "runs")
	before := m.Print()
	for i := range 10 {
		more := []string{"", "enabled = true", "enabled = false", "masked = false"}[i%4]
		m.Declare(fmt.Sprintf("service \"rests\" {\n state = \"running\"\n %s\n}\nservice \"runs\" {\n state = \"running\"\n %s\n}\n", more, more))
		m.Apply()
		m.Is("rests.service active", "runs.service active")
	}
	m.Declare("")
	m.Apply()
	m.Is("rests.service inactive", "runs.service active")
	m.Same("undeclared", before)
}

func TestRenamedRegroupedMovedIsNotStopped(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("rests.service", machine.Sleeper+"Alias=also.service\n")
	m.Declare("service \"rests\" {\n state = \"running\"\n enabled = true\n}\n")
	m.Apply()
	pid := m.PID("rests")
	m.Declare("scroll \"a\" {\n scroll \"b\" {\n service \"the one\" {\n unit = \"rests.service\"\n state = \"running\"\n enabled = true\n}\n}\n}\n")
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Apply()
	// By its other name it is another key, and the same unit.
	m.Declare("scroll \"c\" {\n service \"also.service\" {\n state = \"running\"\n enabled = true\n}\n}\n")
	m.Apply()
	if got := m.PID("rests"); got != pid {
		t.Errorf("it was started anew: %s, before %s", got, pid)
	}
	m.Declare("")
	m.Apply()
	m.Is("rests.service inactive")
}

func TestRollbackStartsAgainWhatTheRunStopped(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("runs.service", machine.Sleeper)
	m.Unit("needs.service", "[Unit]\nRequires=runs.service\nAfter=runs.service\n"+machine.Sleeper)
	m.Unit("rests.service", machine.Sleeper)
	m.Unit("fails.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'echo no such port; exit 7'\n")
	m.Sh("systemctl start needs; systemctl enable runs")
	before := m.Print()
	m.Declare("service \"runs\" {\n state = \"stopped\"\n enabled = false\n}\nservice \"rests\" {\n state = \"running\"\n enabled = true\n}\nservice \"fails\" { state = \"running\" }\n")
	harness.Says(t, m.Plan(), "stop needs.service it needs runs.service, and stops with it")
	text := m.Golem(3, "apply", "--auto-approve", machine.Site).Stdout
	harness.Says(t, text, "start fails.service")
	harness.Says(t, text, "exit status 7")
	harness.Says(t, text, "no such port")
	m.Is("runs.service active", "needs.service active", "rests.service inactive", "fails.service inactive")
	m.Same("rolled back", before)
}
