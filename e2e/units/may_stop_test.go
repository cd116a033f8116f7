package units

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const forbidsStop = "/run/systemd/system/ci.service.d/no.conf"

// A stopper is a feature that stops or restarts ci.service.
type stopper struct {
	name string
	// prepare leaves ci.service running, and returns the command line that would stop or restart it.
	prepare func(m *machine.Machine) string
	// ofOwn is the result if golem runs in the service, and ofRefusing if the service says RefuseManualStop=yes.
	ofOwn, ofRefusing result
}

type result struct {
	code int
	says string
}

func runnerPackage(version string) machine.Package {
	return machine.Package{Name: "ci", Version: version, Files: map[string]string{
		"/usr/lib/ci/runner": runnerProgram + "# " + version + "\n", "/usr/lib/ci/data/file": "",
		"/lib/systemd/system/ci.service": "[Service]\nExecStart=/bin/sh /usr/lib/ci/runner\n",
	}}
}

func installRunner(m *machine.Machine) {
	m.Repo(runnerPackage("1"))
	m.Sh("apt-get install -y -qq ci; systemctl daemon-reload; systemctl start ci")
}

var stoppers = []stopper{
	{"a service's restart", func(m *machine.Machine) string {
		installRunner(m)
		m.Declare(configured("ci", "one", ""))
		return applyJob
	}, result{0, "queues the restart"}, result{3, "ci.service says RefuseManualStop"}},
	{"a service's stop", func(m *machine.Machine) string {
		installRunner(m)
		m.Declare("service \"ci\" { state = \"stopped\" }\n")
		return applyJob
	}, result{0, "queues the stop"}, result{1, "ci.service says RefuseManualStop"}},
	{"a process", func(m *machine.Machine) string {
		const scroll = quickWatch + "process \"ci\" { command = [\"/usr/local/bin/runner\", %q] }\n"
		m.Declare(fmt.Sprintf(scroll, "one"))
		m.Apply()
		m.Declare(fmt.Sprintf(scroll, "two"))
		return applyJob
	}, result{0, "queues the restart"}, result{1, "ci.service says RefuseManualStop"}},
	{"a captured command's undo", func(m *machine.Machine) string {
		m.Write("/root/ci.service", runnerUnit)
		m.Declare(quickWatch + `command "install" {
  run     = ["sh", "-c", "cp /root/ci.service /etc/systemd/system; systemctl start ci"]
  capture = true
  units   = true
}
`)
		m.Apply()
		return "golem destroy --auto-approve --name web"
	}, result{0, "queues the stop"}, result{0, "it says RefuseManualStop, so it keeps running"}},
	{"an upgrade's restarts", func(m *machine.Machine) string {
		installRunner(m)
		m.Repo(runnerPackage("2"))
		return "golem upgrade --auto-approve"
	}, result{0, "golem runs in it"}, result{0, "it refuses a restart"}},
	{"a package's removal", func(m *machine.Machine) string {
		installRunner(m)
		m.Declare("apt \"ci\" { ensure = \"absent\" }\n")
		return applyJob
	}, result{0, "golem runs in ci.service"}, result{0, "Applied as revision"}},
	{"a checkpoint", func(m *machine.Machine) string {
		const scroll = quickWatch + "apt \"ci\" {\n  version = %q\n  checkpoint = [\"/var/lib/ci\"]\n}\n"
		installRunner(m)
		m.Write("/var/lib/ci/data", "data")
		m.Declare(fmt.Sprintf(scroll, "1"))
		m.Apply()
		m.Repo(runnerPackage("2"))
		m.Declare(fmt.Sprintf(scroll, "2"))
		return applyJob
	}, result{0, "Applied as revision"}, result{1, "ci.service says RefuseManualStop"}},
}

func TestEachFeatureSparesGolemsUnitAndHeedsRefuseManualStop(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/usr/local/bin/runner", runnerProgram)
	m.Must("chmod", "755", "/usr/local/bin/runner")
	var rules []machine.Rule
	for _, s := range stoppers {
		rules = append(rules, machine.Rule{Name: s.name + " spares golem", Test: func(t *testing.T, m *machine.Machine) {
			t.Cleanup(func() { removeRunner(m) })
			r := runner{m}
			harness.Says(t, r.job(s.ofOwn.code, s.prepare(m)), s.ofOwn.says)
		}}, machine.Rule{Name: s.name + " heeds a refusal", Test: func(t *testing.T, m *machine.Machine) {
			t.Cleanup(func() { removeRunner(m) })
			line := s.prepare(m)
			m.Write(forbidsStop, "[Unit]\nRefuseManualStop=yes\n")
			m.Must("systemctl", "daemon-reload")
			a := m.Run("sh", "-c", line)
			output := oneLine(a.Stdout + a.Stderr)
			if a.Code != s.ofRefusing.code {
				t.Errorf("exit %d, want %d\n%s%s", a.Code, s.ofRefusing.code, a.Stdout, a.Stderr)
			}
			harness.Says(t, output, s.ofRefusing.says)
			wantSilence(t, output, "by dependency only") // systemd's own refusal
		}})
	}
	m.Rules(rules...)
}

// removeRunner removes ci.service, whatever has brought it, and the journal.
func removeRunner(m *machine.Machine) {
	m.Sh(`systemctl stop 'golem-queued-*'
rm -rf ` + forbidsStop + ` /etc/systemd/system/ci.service /etc/systemd/system/*.wants/ci.service /etc/ci.conf /etc/later /var/lib/golem /var/lib/ci
dpkg --purge ci; systemctl daemon-reload; systemctl stop 'ci.*'; systemctl reset-failed; rm -rf /run/jobs`)
}
