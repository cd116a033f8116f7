package units

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// At a daemon-reload, systemd stops a unit whose new BindsTo= names a unit that is not running.
func TestAUnitThatGolemsDaemonReloadStopsRunsAgain(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	bind := func(unit, to string) string {
		return fmt.Sprintf("file \"/etc/systemd/system/%s.service.d/bind.conf\" { content = \"[Unit]\\nBindsTo=%s.service\\nAfter=%[2]s.service\\n\" }\n", unit, to)
	}
	for _, name := range []string{"tunnel", "vault", "pool@"} {
		m.Unit(name+".service", machine.Sleeper)
	}
	m.Unit("broken.service", "[Service]\nType=oneshot\nExecStart=/bin/false\n")
	m.Unit("client.service", "[Unit]\nRequires=pool@a.service\nAfter=pool@a.service\n"+machine.Sleeper)
	m.Must("systemctl", "start", "ssh", "pool@a", "client")
	sshdAnswers := func() {
		t.Helper()
		harness.Says(t, m.Must("ssh-keyscan", "127.0.0.1"), "ssh-ed25519")
	}

	const ssh = "service \"ssh\" {\n state = \"running\"\n restart_on = [\"/etc/systemd/system/ssh.service.d\"]\n}\n"
	m.Declare(ssh)
	m.Apply()
	m.Declare(bind("ssh", "tunnel") + ssh)
	if said := m.Apply().Stdout; strings.Contains(said, "stopped cleanly") {
		t.Errorf("the run has stopped a unit:\n%s", said)
	}
	m.Is("ssh.service active", "tunnel.service active")
	sshdAnswers()

	// The new unit does not start, so the old binding returns.
	m.Declare(machine.NoWatch + bind("ssh", "broken") + ssh)
	m.ApplyFails(3)
	harness.Says(t, m.Read("/etc/systemd/system/ssh.service.d/bind.conf"), "tunnel")
	sshdAnswers()

	// No trigger and no glyph names the instance or its dependent.
	m.Declare(machine.NoWatch + bind("ssh", "tunnel") + ssh + bind("pool@", "broken"))
	if machine.Suite == "bullseye" { // its daemon-reload stops no bound unit
		m.Apply()
		m.Is("pool@a.service active", "client.service active")
		return
	}
	m.ApplyFails(3)
	m.Is("pool@a.service active", "client.service active")
	m.Declare(machine.NoWatch + bind("ssh", "tunnel") + ssh + bind("pool@", "vault"))
	m.Apply()
	m.Is("pool@a.service active", "client.service active", "vault.service active")
}
