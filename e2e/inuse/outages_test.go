package inuse

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// An outage is one way to break a host in use.
type outage struct {
	name   string
	report string // a public report of such an outage
	by     change
	breaks string // the use of the probe that fails, at the latest after a reboot
	named  string // the plan's words for the harm, if golem exits 0
	missed string // why golem exits 0 without naming the harm
}

// A change prepares a host. It returns golem's arguments, and a function that makes the same change with nothing to roll it back.
type change func(m *machine.Machine) (args []string, force func())

// unguarded is the policy under which golem makes a harmful change, and keeps it.
const unguarded = `policy {
  on_worse      = "ignore"
  ignore_checks = ["effect:*"]
  on_exhaust    = "keep"
  retry { max_attempts = 1 }
}
`

func applying(scroll string, packages ...machine.Package) change {
	return func(m *machine.Machine) ([]string, func()) {
		m.Repo(packages...)
		m.Declare(machine.OneAttempt + scroll)
		return []string{"apply", machine.Site}, func() {
			m.Declare(unguarded + scroll)
			m.T.Log(m.Run("golem", "apply", "--auto-approve", machine.Site))
		}
	}
}

// forcedBy names a script that makes a change which golem refuses under every policy.
func (c change) forcedBy(script string) change {
	return func(m *machine.Machine) ([]string, func()) {
		args, _ := c(m)
		return args, func() { m.Sh(script) }
	}
}

func trying(line string) change {
	return func(m *machine.Machine) ([]string, func()) {
		return []string{"try", "--", "sh", "-ec", line}, func() { m.Sh(line) }
	}
}

// upgrading upgrades one of the host's packages to a version that a script has edited.
func upgrading(name, edit string) change {
	return func(m *machine.Machine) ([]string, func()) {
		m.RepoRebuild(name, edit)
		return []string{"upgrade"}, func() { // golem may have kept the new version, and repaired the harm
			m.T.Log(m.Run("env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "--reinstall", "--yes", name))
		}
	}
}

// destroying destroys a scroll after a person has come to rely on it. The script remove does the same without golem.
func destroying(scroll, rely, remove string) change {
	return func(m *machine.Machine) ([]string, func()) {
		m.Declare(scroll)
		m.Apply()
		m.Sh(rely)
		m.Works("before the destroy")
		return []string{"destroy", "--name", "web"}, func() { m.Sh(remove) }
	}
}

func TestGolemDoesNotBreakAHostInUseSilently(t *testing.T) {
	t.Parallel()
	machine.Need(t)
	for _, i := range steady.First(t, len(outages), usualOutages) {
		t.Run(outages[i].name, func(t *testing.T) {
			t.Parallel()
			outages[i].test(t, machine.BootInUse(t))
		})
	}
}

func (o outage) test(t *testing.T, m *machine.Machine) {
	args, force := o.by(m)
	run := m.Run(slices.Concat([]string{"golem", args[0], "--auto-approve", "--json"}, args[1:])...)
	lines := strings.Split(strings.TrimSpace(run.Stdout), "\n")
	report := lines[len(lines)-1]
	failed := probeAndReboot(m)
	t.Logf("%s\nexit %d; the probe: %q\n%s\n%s", o.report, run.Code, failed, report, run.Stderr)

	isBroken, isNamed := len(failed) > 0, o.named != "" && strings.Contains(run.Stdout, o.named)
	isMissed := isBroken && run.Code == 0 && !isNamed
	switch {
	case isMissed && o.missed == "":
		t.Error("golem broke the host and exited 0, and its plan did not name the harm")
	case !isMissed && o.missed != "":
		t.Errorf("golem no longer misses this outage: remove %q from the table", o.missed)
	case isBroken && run.Code == 1:
		t.Error("golem refused the run, but the host is broken")
	case isBroken && claimsRecovery(t, report):
		t.Error("golem says that it rolled back and that nothing is worse, but the host is broken")
	}

	if !isBroken {
		force()
		failed = probeAndReboot(m)
	}
	if !slices.ContainsFunc(failed, func(line string) bool { return strings.HasPrefix(line, o.breaks+":") }) {
		t.Errorf("the change does not break %q, so the row proves nothing; the probe: %q", o.breaks, failed)
	}
}

// probeAndReboot returns the uses that fail now. If there are none, it returns those that fail after a reboot.
func probeAndReboot(m *machine.Machine) []string {
	if failed := m.Probe(); len(failed) > 0 {
		return failed
	}
	m.RebootDegraded()
	return m.Probe()
}

// claimsRecovery reports whether a run's report says that a leaf was rolled back, and lists nothing as worse.
func claimsRecovery(t *testing.T, text string) bool {
	type leaf struct{ Outcome string }
	var report struct {
		Outcome string
		Leaves  []leaf
		Worse   []any
	}
	if err := json.Unmarshal([]byte(text), &report); err != nil {
		t.Fatalf("read the report: %v", err)
	}
	isRolledBack := report.Outcome == "rolled_back" || slices.Contains(report.Leaves, leaf{"rolled_back"})
	return isRolledBack && len(report.Worse) == 0
}
