package servers

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// prefork replaces Apache's MPM. Apache exits on a reload that changes its MPM.
const prefork = `
link "/etc/apache2/mods-enabled/mpm_event.load" { ensure = "absent" }
link "/etc/apache2/mods-enabled/mpm_event.conf" { ensure = "absent" }
link "/etc/apache2/mods-enabled/mpm_prefork.load" { target = "../mods-available/mpm_prefork.load" }
link "/etc/apache2/mods-enabled/mpm_prefork.conf" { target = "../mods-available/mpm_prefork.conf" }
service "apache2" {
  restart_on = ["/etc/apache2/mods-enabled"]
  reload_on  = ["/etc/apache2"]
}
`

func TestApacheAnswersAfterEachWayBackFromAnotherMPM(t *testing.T) {
	t.Parallel()
	m := machine.InstalledServersHost(t)
	m.Must("systemctl", "start", "apache2")
	const other = "scroll \"other\" {\n file \"/srv/other\" { content = \"x\" }\n}\n"
	site := func(policy, more string) string {
		return policy + other + "scroll \"site\" {\n" + prefork + more + "}\n"
	}
	servesWith := func(when, mpm string) {
		t.Helper()
		if m.Active("apache2") != "active" {
			t.Fatalf("%s, Apache is down", when)
		}
		harness.SaysAll(t, m.Page(80), "200 OK")
		harness.Says(t, m.Sh("grep -o 'mod_mpm_[a-z]*' /proc/$(systemctl show -P MainPID apache2)/maps | sort -u"), "mod_mpm_"+mpm)
	}
	apply := func(policy string) {
		t.Helper()
		m.Declare(site(policy, ""))
		m.Apply()
		servesWith("after the apply", "prefork")
	}
	wantRevived := func(when, report string) {
		t.Helper()
		servesWith(when, "event")
		harness.SaysAll(t, report, "apache2.service ended when golem reloaded", "1 restart and 1 reload")
	}
	m.Declare(other)
	m.Apply()

	m.Declare(site(machine.OneAttempt, machine.FailingCheck))
	m.ApplyFails(3)
	servesWith("after a failed leaf", "event")

	apply("")
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	servesWith("after the rollback", "event")

	const hasty = "policy {\n stays_up = \"0s\"\n retry { max_attempts = 1 }\n}\n"
	apply(hasty)
	m.Declare(hasty + other)
	wantRevived("after the removal", m.Apply().Stdout)

	m.Declare(site("", "check \"command\" { run = [\"sh\", \"-c\", \"kill -9 $PPID\"] }\n"))
	if a := m.Run(append([]string{"golem"}, machine.ApplySite...)...); a.Code == 0 {
		t.Fatalf("the run was not killed:\n%s", a.Stdout)
	}
	servesWith("after the kill", "prefork")
	m.Golem(0, "recover")
	servesWith("after the recovery", "event")

	apply("")
	wantRevived("after the destroy", m.Destroy().Stdout)
}
