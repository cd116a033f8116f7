package units

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// runnerProgram logs its argument and its configuration at each start, and then runs each script that appears as /run/jobs/job.
const runnerProgram = `#!/bin/sh
mkdir -p /run/jobs
echo "$1$(cat /etc/ci.conf 2>/dev/null)" >>/run/jobs/starts
while sleep 0.1; do
	mv /run/jobs/job /run/jobs/running 2>/dev/null || continue
	sh /run/jobs/running >/run/jobs/output 2>&1
	echo $? >/run/jobs/code.new; mv /run/jobs/code.new /run/jobs/code
done
`

const (
	runnerUnit = "[Service]\nExecStart=/usr/local/bin/runner\n"
	applyJob   = "golem apply --auto-approve " + machine.Site
	quickWatch = "policy {\n  stays_up = \"100ms\"\n  retry { max_attempts = 1 }\n}\n"
	laterLeaf  = "scroll \"later\" {\n  file \"/etc/later\" { content = %q }\n}\n"
)

// A runner is the service ci of a host, whose jobs run golem.
type runner struct{ *machine.Machine }

// startRunner starts ci.service with a unit file, and removes it at the end of the test.
func startRunner(t *testing.T, m *machine.Machine, unit string) runner {
	m.Unit("ci.service", unit)
	m.Sh("rm -rf /run/jobs; systemctl start ci")
	t.Cleanup(func() {
		m.Sh("systemctl stop ci; rm /usr/lib/systemd/system/ci.service; systemctl daemon-reload")
	})
	return runner{m}
}

// submit hands the runner a job.
func (r runner) submit(script string) {
	r.T.Helper()
	r.Until("the runner is up", func() bool { return r.Exists("/run/jobs/starts") })
	r.Write("/run/jobs/job.new", script+"\n")
	r.Sh("rm -f /run/jobs/code; mv /run/jobs/job.new /run/jobs/job")
}

// job runs a script in the runner, wants an exit code, and returns the output on one line.
func (r runner) job(code int, script string) string {
	r.T.Helper()
	pid := r.PID("ci")
	r.submit(script)
	r.Until("the job ends", func() bool { return r.Exists("/run/jobs/code") || r.PID("ci") != pid })
	output := r.Read("/run/jobs/output")
	if !r.Exists("/run/jobs/code") {
		r.T.Fatalf("the job died with its runner:\n%s", output)
	}
	if got := strings.TrimSpace(r.Read("/run/jobs/code")); got != strconv.Itoa(code) {
		r.T.Fatalf("%s: exit %s, want %d\n%s", script, got, code, output)
	}
	return oneLine(output)
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// awaitQueue waits until systemd has carried out all queued actions.
func (r runner) awaitQueue() {
	r.T.Helper()
	r.Until("the queued actions end", func() bool { return r.Must("systemctl", "list-units", "--all", "--no-legend", "golem-queued-*") == "" })
}

// wantStarts waits for the queued actions, and wants the configuration of each start of the runner since the last call.
func (r runner) wantStarts(want ...string) {
	r.T.Helper()
	r.awaitQueue()
	r.Until("the runner logs its start", func() bool { return len(strings.Fields(r.Read("/run/jobs/starts"))) >= len(want) })
	if got := strings.Fields(r.Read("/run/jobs/starts")); strings.Join(got, " ") != strings.Join(want, " ") {
		r.T.Errorf("the runner has started with %q, want %q", got, want)
	}
	r.Write("/run/jobs/starts", "")
}

// configured returns a scroll in which a file restarts a unit, before another leaf.
func configured(unit, version, more string) string {
	return quickWatch + fmt.Sprintf(`scroll "ci" {
  file "/etc/ci.conf" { content = %q }
  service %q { restart_on = ["/etc/ci.conf"] }
  %s
}
`+laterLeaf, version, unit, more, version)
}

func TestAJobChangesTheUnitOfItsOwnRunner(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/usr/local/bin/runner", runnerProgram)
	m.Must("chmod", "755", "/usr/local/bin/runner")
	m.Rules(
		machine.Rule{Name: "as a service", Test: ownServiceRestartsAfterTheReport},
		machine.Rule{Name: "as a process", Test: ownProcessChangesAfterTheReport},
		machine.Rule{Name: "through a dependency", Test: dependencyOfOwnServiceWaits},
		machine.Rule{Name: "after a kill", Test: killLosesNoQueuedRestart},
		machine.Rule{Name: "with KillMode=process", Test: survivableRestartIsNotQueued},
	)
}

func ownServiceRestartsAfterTheReport(t *testing.T, m *machine.Machine) {
	r := startRunner(t, m, runnerUnit)
	m.Declare(configured("ci", "one", ""))
	harness.SaysAll(t, r.job(0, applyJob),
		"golem runs in ci.service. So golem queues the restart of ci.service until after its report, and nobody watches it.",
		"ci.service restart queued until after this report", "Applied as revision")
	m.Holds("/etc/later", "one")
	r.wantStarts("one")

	m.Declare(configured("ci", "two", ""))
	r.job(0, applyJob)
	r.wantStarts("two")
	r.job(0, "golem rollback --auto-approve --name web")
	r.wantStarts("one")

	m.Declare(configured("ci", "bad", machine.FailingCheck))
	r.job(3, applyJob)
	r.wantStarts("one")
}

func ownProcessChangesAfterTheReport(t *testing.T, m *machine.Machine) {
	declare := func(version string) {
		m.Declare(quickWatch + fmt.Sprintf("scroll \"ci\" {\n  process \"ci\" { command = [\"/usr/local/bin/runner\", %q] }\n}\n"+laterLeaf, version, version))
	}
	m.Sh("rm -rf /run/jobs")
	declare("one")
	m.Apply()
	r := runner{m}
	declare("two")
	harness.SaysAll(t, r.job(0, applyJob), "golem queues the restart of ci.service", "Applied as revision")
	m.Holds("/etc/later", "two")
	r.wantStarts("one", "two")

	harness.Says(t, r.job(0, "golem destroy --auto-approve --name web"), "golem queues the stop of ci.service")
	r.awaitQueue()
	m.Is("ci.service inactive")
}

func dependencyOfOwnServiceWaits(t *testing.T, m *machine.Machine) {
	m.Unit("base.service", machine.Sleeper)
	r := startRunner(t, m, "[Unit]\nRequires=base.service\n"+runnerUnit)
	m.Declare(configured("base", "one", ""))
	harness.Says(t, r.job(0, applyJob), "golem runs in ci.service, which goes down with base.service")
	r.wantStarts("one")

	m.Declare(quickWatch + "service \"base\" { state = \"stopped\" }\n" + machine.FailingCheck)
	r.job(3, applyJob)
	r.awaitQueue()
	m.Is("base.service active", "ci.service active")

	m.Declare(quickWatch + "service \"base\" { state = \"stopped\" }\n")
	r.job(0, applyJob)
	r.awaitQueue()
	m.Is("base.service inactive", "ci.service inactive")
}

func killLosesNoQueuedRestart(t *testing.T, m *machine.Machine) {
	r := startRunner(t, m, runnerUnit)
	m.Declare(configured("ci", "one", `check "command" { run = ["sh", "-c", "kill -9 $PPID"] }`))
	r.job(137, applyJob)
	harness.Says(t, r.job(0, "golem recover"), "Recovered")
	r.awaitQueue()

	// This stand-in kills golem after its commit and its report.
	m.Write("/run/kills/systemd-run", "#!/bin/sh\nkill -9 $PPID\n")
	m.Must("chmod", "755", "/run/kills/systemd-run")
	m.Declare(configured("ci", "two", ""))
	harness.Says(t, r.job(137, "PATH=/run/kills:$PATH "+applyJob), "Applied as revision")
	r.wantStarts()
	harness.Says(t, oneLine(m.Plan()), "An earlier run has queued its restart")
	r.job(0, applyJob)
	r.wantStarts("two")
	wantSilence(t, r.job(0, applyJob), "queued")
}

func survivableRestartIsNotQueued(t *testing.T, m *machine.Machine) {
	r := startRunner(t, m, runnerUnit+"KillMode=process\n")
	m.Declare(configured("ci", "one", ""))
	r.submit(applyJob + "; touch /run/jobs/ended")
	m.Until("golem ends", func() bool { return m.Exists("/run/jobs/ended") })
	harness.Says(t, m.Read("/run/jobs/output"), "Applied as revision")
	wantSilence(t, m.Read("/run/jobs/output"), "queued")
	r.wantStarts("one")
}

// wantSilence wants an output without some words.
func wantSilence(t *testing.T, output, words string) {
	t.Helper()
	if strings.Contains(output, words) {
		t.Errorf("golem says %q:\n%s", words, output)
	}
}
