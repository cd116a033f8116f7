package host

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestAFingerprintWaitsUntilSystemdKnowsTheMounts changes mounts so often that systemd pauses before it reads them again.
func TestAFingerprintWaitsUntilSystemdKnowsTheMounts(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	const burst = "mkdir -p /srv/burst '/srv/a b-c'; for i in $(seq 10); do mount -t tmpfs x /srv/burst; umount /srv/burst; done\n"
	before := m.Units()
	m.Sh(burst + "mount -t tmpfs x '/srv/a b-c'")
	harness.Says(t, strings.Join(m.Units(), "\n"), `unit srv-a\x20b\x2dc.mount loaded active mounted`)
	m.Sh(burst + "umount '/srv/a b-c'")
	if diff := harness.Difference(before, m.Units()); diff != "" {
		t.Errorf("after umount:\n%s", diff)
	}
	m.Sh(burst + "mkdir -p /run/user/1000; mount -t tmpfs x /run/user/1000")
	harness.Says(t, strings.Join(m.Units(), "\n"), "unit run-user-1000.mount loaded active mounted")
}
