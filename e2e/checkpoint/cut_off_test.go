package checkpoint

import (
	"fmt"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// multiplier is a migration that multiplies a price, and then records its version. While /run/hold exists, it waits in between.
const multiplier = `#!/bin/sh -e
cd /srv/data; [ "$(cat version)" != "$(cat /etc/wanted)" ] || exit 0
echo $(($(cat price) * 100)) >price
[ ! -e /run/hold ] || { echo $$ >/run/migration.pid; exec sleep infinity; }
cp /etc/wanted version
`

// declareVersion declares the multiplier with a comment, beside a file that is no concern of the migration.
func declareVersion(m *machine.Machine, version, comment, motd string) {
	m.T.Helper()
	m.Declare(fmt.Sprintf(`file "/etc/wanted" { content = %q }
file "/etc/motd" { content = %q }
file "/srv/migrate" {
  content = %q
  mode    = "0755"
}
command "migrate" {
  run          = ["/srv/migrate"]
  triggered_by = ["/etc/wanted"]
  retry        = false
  checkpoint   = ["/srv/data"]
}
`, version, motd, multiplier+"# "+comment))
}

// cutOff applies the scroll, and kills the migration after its first half. With killsGolem, golem dies first.
func cutOff(m *machine.Machine, killsGolem bool) {
	m.T.Helper()
	m.Sh("rm -f /run/migration.pid; touch /run/hold")
	golem := m.Start(append([]string{"golem"}, machine.ApplySite...)...)
	m.Until("the migration waits", func() bool { return m.Run("test", "-s", "/run/migration.pid").Code == 0 })
	if killsGolem {
		m.Signal(golem, syscall.SIGKILL)
	}
	m.Sh("rm /run/hold; kill -9 $(cat /run/migration.pid)")
	m.Until("golem has ended", func() bool { return m.Run("pidof", "golem").Code != 0 })
}

func TestAMigrationThatWasCutOffIsNotRepeatedUnattended(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("mkdir /srv/data; echo 12 >/srv/data/price; printf 1 >/srv/data/version")
	declareVersion(m, "1", "", "")
	m.Apply()
	isLeftOut := func(price string, flags ...string) string {
		t.Helper()
		said := m.Golem(3, append([]string{"apply", "--auto-approve", machine.Site}, flags...)...)
		t.Log(said.Stdout)
		m.Holds("/srv/data/price", price)
		return said.Stdout + said.Stderr
	}

	declareVersion(m, "2", "", "")
	cutOff(m, true)
	harness.SaysAll(t, isLeftOut("1200\n", "--no-repeat"), "a migration was cut off", "--again", "golem rollback --data")
	m.Golem(3, "status")
	declareVersion(m, "2", "", "an unrelated change")
	isLeftOut("1200\n")
	rollBack(m, 0, "--data")
	m.Holds("/srv/data/price", "12\n")
	m.Apply()
	m.Holds("/srv/data/price", "1200\n")

	declareVersion(m, "3", "", "")
	cutOff(m, false)
	isLeftOut("120000\n")
	m.Write("/srv/data/price", "1200\n")
	m.Apply("--again")
	m.Holds("/srv/data/price", "120000\n")

	declareVersion(m, "4", "", "")
	cutOff(m, true)
	declareVersion(m, "4", "another script", "")
	m.Apply("--no-repeat")
	m.Holds("/srv/data/version", "4")
	m.Golem(0, "status")
}
