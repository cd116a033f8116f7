package units

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTroubleWithOneUnitIsNamedAndKeptSmall(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "a refusal stops only the leaves that need the unit", Test: refusalStopsOnlyItsLeaves},
		machine.Rule{Name: "a queued start is no drift", Test: queuedStartIsNoDrift},
		machine.Rule{Name: "a unit that comes up by itself fails nothing", Test: unitComesUpByItself},
		machine.Rule{Name: "a server that lost its port is not retried", Test: lostPortIsNotRetried},
		machine.Rule{Name: "a crashed run's user is not from the network", Test: crashedRunsUserIsPlannedAgain},
	)
}

func refusalStopsOnlyItsLeaves(t *testing.T, m *machine.Machine) {
	m.Unit("shut.service", machine.Sleeper)
	m.Unit("firm.service", "[Unit]\nRefuseManualStop=yes\n"+machine.Sleeper)
	m.Sh("systemctl mask shut; systemctl start firm")
	for unit, c := range map[string]struct{ state, says string }{
		"shut": {"running", "Unit is masked"}, "none": {"running", "Unknown unit"}, "firm": {"stopped", "Unit cannot be stopped by hand"},
	} {
		m.Declare(fmt.Sprintf(`scroll "first" {
  service %q { state = %q }
}
scroll "second" {
  needs = ["first"]
  file "/etc/second" { content = "" }
}
`+laterLeaf, unit, c.state, unit))
		planned := m.Golem(1, "plan", machine.Site)
		harness.Says(t, oneLine(planned.Stdout), "is not available now: first, second.")
		if n := strings.Count(planned.Stdout+planned.Stderr, c.says); n != 1 {
			t.Errorf("the plan says %q %d times:\n%s%s", c.says, n, planned.Stdout, planned.Stderr)
		}
		output := m.ApplyFails(3)
		harness.Says(t, output, unit+".service")
		m.Holds("/etc/later", unit)
		if m.Exists("/etc/second") {
			t.Errorf("with %s, a leaf ran without the leaf that it needs", unit)
		}
	}
}

// behindSlow declares a service and a process that start after slow.service, whose start lasts until /run/go exists.
const behindSlow = quickWatch + `service "late" { state = "running" }
process "own" {
  command = ["/bin/sleep", "infinity"]
  after   = ["slow.service"]
}
`

func applyBehindSlow(m *machine.Machine) {
	m.Unit("slow.service", "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'until [ -e /run/go ]; do sleep 0.1; done'\n")
	m.Unit("late.service", "[Unit]\nAfter=slow.service\n"+machine.Sleeper)
	m.Declare(behindSlow)
	m.Apply()
	m.Sh("systemctl stop late own; rm -f /run/go")
}

func queuedStartIsNoDrift(t *testing.T, m *machine.Machine) {
	applyBehindSlow(m)
	m.Must("systemctl", "--no-block", "start", "slow", "late", "own")
	m.Declare(behindSlow + "command \"go\" {\n  run  = [\"touch\", \"/run/go\"]\n  undo = [\"true\"]\n}\n")
	wantSilence(t, m.Apply().Stdout, "repair")
	m.Until("the units run", func() bool { return m.Active("late") == "active" && m.Active("own") == "active" })
}

func unitComesUpByItself(t *testing.T, m *machine.Machine) {
	for _, unit := range []string{"late", "own"} {
		applyBehindSlow(m)
		// A check of the last revision runs between the plan and the first change.
		scroll := behindSlow + `check "command" { run = ["systemctl", "start", "late", "own"] }` + "\n"
		m.Declare(scroll)
		m.Apply()
		m.Must("systemctl", "stop", unit)
		m.Declare(scroll + fmt.Sprintf("file \"/etc/after\" { content = %q }\n", unit))
		a := m.Run(append([]string{"golem", "--verbose"}, machine.ApplySite...)...)
		if a.Code != 0 {
			t.Errorf("exit %d\n%s%s", a.Code, a.Stdout, a.Stderr)
		}
		harness.Says(t, a.Stdout, "repair")
		wantSilence(t, a.Stdout, "not reached")
		wantSilence(t, a.Stdout, "started: declared")
		m.Holds("/etc/after", unit)
	}
}

// Like Apache, this sshd dies of a reload if its port is taken, and names the port only in its own log file.
func lostPortIsNotRetried(t *testing.T, m *machine.Machine) {
	const server = "[Service]\nExecStart=/usr/sbin/sshd -D -f /etc/%s.conf -E /var/log/%[1]s-error.log\nExecReload=/bin/kill -HUP $MAINPID\n"
	const config = "ListenAddress 127.0.0.1:%d\nPidFile none\n"
	for name, port := range map[string]int{"front": 8080, "other": 8081} {
		m.Write("/etc/"+name+".conf", fmt.Sprintf(config, port))
		m.Unit(name+".service", fmt.Sprintf(server, name))
	}
	m.Sh("mkdir -p /run/sshd; systemctl start front other")
	m.Until("both listen", func() bool { return strings.Count(m.Must("ss", "-Hltn"), "127.0.0.1:808") == 2 })
	scroll := fmt.Sprintf("file \"/etc/front.conf\" { content = %q }\nservice \"front\" { reload_on = [\"/etc/front.conf\"] }\n", fmt.Sprintf(config, 8081))
	for policy, retries := range map[string]int{"": 0, "policy {\n  retry { max_attempts = 2 }\n}\n": 1} {
		m.Declare(policy + scroll)
		output := m.Golem(3, "apply", "--auto-approve", "--again", "--json", machine.Site).Stdout
		harness.Says(t, output, "port 8081/tcp is in use by sshd")
		if n := strings.Count(output, `"type":"retrying"`); n != retries {
			t.Errorf("with the policy %q, golem retries %d times:\n%s", policy, n, output)
		}
		m.Is("front.service active")
	}
}

func crashedRunsUserIsPlannedAgain(t *testing.T, m *machine.Machine) {
	const scroll = quickWatch + "user \"worker\" {}\nprocess \"work\" {\n  command = [\"/bin/sleep\", \"infinity\"]\n  user    = \"worker\"\n}\n"
	m.Declare(scroll + `command "kill" { run = ["sh", "-c", "kill -9 $PPID"] }`)
	m.Run(append([]string{"golem"}, machine.ApplySite...)...)
	m.Must("id", "worker")
	m.Declare(scroll)
	harness.Says(t, m.Plan(), "+ user:worker")
	m.Apply()
}
