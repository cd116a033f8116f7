package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// What systemd itself says of files that it cannot load, of starts that it still has to do, and while it
// starts itself anew.
func TestUnitsThatSystemdCannotStartNowAreTakenBack(t *testing.T) {
	t.Parallel()
	m := boot(t)
	timed := func(calendar string) {
		m.declare(fmt.Sprintf("file \"/etc/systemd/system/rep.timer\" {\n  content = \"[Timer]\\nOnCalendar=%s\\nUnit=runs.service\\n\"\n}\n", calendar) +
			"service \"rep.timer\" { state = \"running\" }\n")
	}
	next := func() string { return m.must("systemctl", "show", "-P", "NextElapseUSecRealtime", "rep.timer") }
	m.unit("runs.service", sleeper)
	m.unit("slow.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'until [ -e /dev/shm/go ]; do sleep 0.1; done'\n")
	m.unit("late.service", "[Unit]\nAfter=slow.service\n"+sleeper)
	timed("daily")
	m.apply()
	was := next()
	timed("dayly")
	saysAll(t, m.golem(1, "apply", "--auto-approve", site).stderr, "Not a schedule", "OnCalendar=dayly, which systemd cannot read")
	// What the plan cannot judge, since systemd puts something in for a %, fails at its leaf in systemd's own words.
	timed("dayly%%")
	says(t, m.golem(3, "apply", "--auto-approve", site).stdout, "Failed to parse calendar specification, ignoring: dayly")
	if got := next(); got != was || strings.TrimSpace(got) == "" {
		t.Errorf("the timer's next run is %q, was %q", got, was)
	}

	m.must("systemctl", "--no-block", "start", "slow")
	m.declare("policy {\n  timeout = \"1s\"\n  retry {\n    max_attempts = 1\n  }\n}\nservice \"late\" { state = \"running\" }\n")
	m.golem(3, "apply", "--auto-approve", site)
	m.must("touch", "/dev/shm/go")
	m.units() // a job that golem left behind would have run by now
	m.is("late.service inactive")

	anew := m.start("sh", "-c", "while :; do systemctl daemon-reexec; sleep 0.3; done")
	timed("weekly")
	m.apply()
	m.destroy()
	m.signal(anew, 9)
}
