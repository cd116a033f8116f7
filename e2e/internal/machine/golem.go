package machine

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"golem/e2e/internal/harness"
)

// Try runs a line of bash with golem try, under a name.
func (m *Machine) Try(name, line string, flags ...string) harness.Answer {
	m.T.Helper()
	return m.Golem(0, append(append([]string{"try", "--auto-approve", "--name", name}, flags...), "--", "bash", "-ec", line)...)
}

// Untry destroys what golem try did under a name, and returns the plan and the report.
func (m *Machine) Untry(name string) string {
	m.T.Helper()
	return m.Golem(0, "destroy", "--auto-approve", "--name", name).Stdout
}

// ApplyFails applies the scroll, wants an exit code, and returns all output.
func (m *Machine) ApplyFails(code int) string {
	m.T.Helper()
	a := m.Golem(code, "apply", "--auto-approve", Site)
	return a.Stdout + a.Stderr
}

var (
	ApplySite   = []string{"apply", "--auto-approve", Site}
	DestroySite = []string{"destroy", "--auto-approve", "--name", "web"}
)

// Site is where declare puts the scroll.
const Site = "/root/site"

// Declare writes the scroll.
func (m *Machine) Declare(text string) {
	m.T.Helper()
	m.Write(Site+"/main.hcl", "name = \"web\"\n"+text)
}

var effectWarning = regexp.MustCompile(`(?m)^Not in effect$|Not in effect (after|until) a reboot|first rule that fits|so programs use that one|` +
	`so it never equals|golem spells that|^Logged errors$|"(not_in_effect|logged_errors)": ?\[\s*\{`)

// Golem runs golem in the machine and wants an exit code. A run must report the keys and effects of its plan.
func (m *Machine) Golem(code int, args ...string) harness.Answer {
	m.T.Helper()
	argv := append([]string{"golem"}, args...)
	if code == 0 && slices.Contains(args, "--reboot") {
		// Run golem in a scope unit, as a login does. At a shutdown, systemd 257 sends SIGKILL at once to a process in no unit.
		argv = append([]string{"systemd-run", "--scope", "--quiet"}, argv...)
	}
	a := m.Run(argv...)
	if a.Code != code {
		m.T.Fatalf("golem %s: exit %d, want %d\n%s%s", strings.Join(args, " "), a.Code, code, a.Stdout, a.Stderr)
	}
	m.checkAgreement(a)
	if m.WantsEffect && code == 0 && slices.Contains(args, "apply") && effectWarning.MatchString(a.Stdout) {
		m.T.Errorf("golem %s warns:\n%s", strings.Join(args, " "), a.Stdout)
	}
	return a
}

func (m *Machine) Apply(args ...string) harness.Answer {
	m.T.Helper()
	return m.Golem(0, append([]string{"apply", "--auto-approve", Site}, args...)...)
}

func (m *Machine) Destroy(args ...string) harness.Answer {
	m.T.Helper()
	return m.Golem(0, append([]string{"destroy", "--auto-approve", "--name", "web"}, args...)...)
}

// Plan is the plan's text.
func (m *Machine) Plan(args ...string) string {
	m.T.Helper()
	return m.Golem(0, append([]string{"plan", Site}, args...)...).Stdout
}

// PlanJSON is the plan as JSON.
func (m *Machine) PlanJSON(args ...string) map[string]any {
	m.T.Helper()
	text := m.Plan(append([]string{"--json"}, args...)...)
	var plan map[string]any
	if err := json.Unmarshal([]byte(text), &plan); err != nil {
		m.T.Fatalf("plan --json: %v\n%s", err, text)
	}
	return plan
}
