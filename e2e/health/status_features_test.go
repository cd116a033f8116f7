package health

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestARunThatTheHostCannotDoIsNoFailedRun(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Declare(`file "/etc/motd" { content = "one" }`)
	m.Apply()
	m.Sh("rm -r /usr/bin/apt /usr/bin/apt-* /etc/apt /var/lib/apt")
	harness.Says(t, m.Golem(1, "upgrade", "--auto-approve").Stderr, "golem upgrade needs apt")
	if said := m.Golem(0, "status").Stdout; strings.Contains(said, "upgrade") {
		t.Errorf("status speaks of upgrades on a host without apt:\n%s", said)
	}
}
