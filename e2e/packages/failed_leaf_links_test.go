package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAFailedLeafLeavesTheLinksOfAPackagesUnitAsItFoundThem(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	links := func() string {
		return m.Sh(`find /etc/rc?.d /etc/systemd/system -type l -printf '%p %l\n' | sort`)
	}
	failWith := func(settings ...string) {
		found := links()
		for _, setting := range settings {
			m.Declare(`apt "cron" {}
service "cron" { ` + setting + ` }
command "fails" {
  run   = "false"
  undo  = "true"
  retry = false
}`)
			said := m.ApplyFails(3)
			harness.Says(t, said, "its changes were undone")
			if strings.Contains(setting, "stopped") {
				harness.Says(t, said, "cron.service  stopped, then removed: web was rolled back")
			}
			if now := links(); now != found {
				t.Fatalf("with %s, the links are:\n%s\nwant:\n%s", setting, now, found)
			}
		}
	}
	failWith("enabled = false", `state = "stopped"`, "masked = true")

	// A removed package leaves its links, and they dangle without its init script.
	m.Sh("apt-get install --yes cron; apt-get remove --yes cron; rm /etc/init.d/cron")
	if !strings.Contains(links(), "multi-user.target.wants/cron.service") {
		t.Fatal("the removal has left no link")
	}
	failWith("enabled = false")
}
