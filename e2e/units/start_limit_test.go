package units

import (
	"fmt"
	"testing"

	"golem/e2e/internal/machine"
)

// With this limit, any two starts of a story are too many, however slow the machine is.
const oneStartAnHour = "[Unit]\nStartLimitIntervalSec=1h 30min\nStartLimitBurst=1\n"

func TestQuickRunsStopNoServiceAtItsStartLimit(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "ByATrigger", Test: testTriggerAtStartLimit},
		machine.Rule{Name: "ByAPackagesScript", Test: testPackageAtStartLimit},
	)
}

func testTriggerAtStartLimit(t *testing.T, m *machine.Machine) {
	m.Unit("db.service", oneStartAnHour+machine.Sleeper)
	m.Unit("app.service", oneStartAnHour+"Requires=db.service\nAfter=db.service\n"+machine.Sleeper)
	m.Must("systemctl", "start", "app")
	for version := range 2 {
		before := m.PID("app")
		m.Declare(fmt.Sprintf("%sfile \"/etc/db.conf\" { content = \"%d\" }\nservice \"db\" { restart_on = [\"/etc/db.conf\"] }\n", machine.OneAttempt, version))
		m.Apply()
		m.Is("db.service active", "app.service active")
		if m.PID("app") == before {
			t.Errorf("version %d has not restarted the dependent", version)
		}
	}
}

func testPackageAtStartLimit(_ *testing.T, m *machine.Machine) {
	for _, version := range []string{"1", "2"} {
		m.Repo(machine.Package{
			Name: "shop", Version: version, Postinst: "systemctl restart shop || true", Prerm: `[ "$1" != remove ] || systemctl stop shop`,
			Files: map[string]string{"/lib/systemd/system/shop.service": oneStartAnHour + machine.Sleeper},
		})
	}
	m.Sh("apt-get install --yes shop=1")
	const upgrade = "apt \"shop\" { version = \"2\" }\n"
	m.Declare(upgrade + machine.FailsLast)
	m.ApplyFails(3)
	m.Is("shop.service active")
	m.Declare(machine.OneAttempt + upgrade)
	m.Apply()
	m.Is("shop.service active")
}
