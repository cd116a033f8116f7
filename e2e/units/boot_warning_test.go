package units

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAUnitThatNoBootStartsGetsAWarningThatTheBootConfirms(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	const files = `file "/etc/systemd/system/job.service" { content = "[Service]\nExecStart=/bin/true\n" }
file "/etc/systemd/system/job.timer" { content = "[Timer]\nOnCalendar=2099-01-01\n[Install]\nWantedBy=timers.target\n" }
`
	m.Declare(files + `service "job.timer" { state = "running" }`)
	harness.Says(t, m.Apply().Stdout, "job.timer is not enabled, so no boot starts it. Write enabled = true")
	harness.Hides(t, "Warnings", m.Plan())
	m.Reboot()
	if got := m.Active("job.timer"); got != "inactive" {
		t.Fatalf("after a reboot, the timer is %s", got)
	}
	m.Declare(files + `service "job.timer" { enabled = true }`)
	harness.Says(t, m.Apply().Stdout, `enables job.timer, but does not start it. To start it now, write state = "running"`)
	m.Declare(files + "service \"job.timer\" {\n  state   = \"running\"\n  enabled = true\n}")
	harness.Hides(t, "Warnings", m.Apply().Stdout)
}
