package servers

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

func TestAZoneThatBindHasNotLoadedIsNotInEffect(t *testing.T) {
	steady.Servers.Only(t, "it installs bind")
	t.Parallel()
	m := machine.HostWithArchive(t, []string{"bind9", "bind9-dnsutils"})
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install --yes bind9 bind9-dnsutils; systemctl start named")
	onWorse := ""
	declare := func(name, options string, serial int, address, more string) {
		file := "/var/lib/bind/db." + name
		m.Declare(fmt.Sprintf(`file %[1]q { content = %[2]q }
file "/etc/bind/named.conf.local" { content = %[3]q }
policy {
  stays_up = "1s"
  retry { max_attempts = 1 }
  %[5]s
}
%[4]s
`, file, fmt.Sprintf("$TTL 60\n@ SOA ns root %d 60 60 60 60\n@ NS ns\nns A 192.0.2.1\nwww A %s\n", serial, address),
			fmt.Sprintf("zone %q { type master; file %q; %s };\n", name, file, options), more, onWorse))
	}
	// want compares the report and the status with the server's answer. An empty warning stands for none.
	want := func(when, report, name, address, warning string) {
		t.Helper()
		if got := strings.TrimSpace(m.Must("dig", "+short", "@127.0.0.1", "www."+name)); got != address {
			t.Errorf("after %s, dig gets %s, want %s", when, got, address)
		}
		status := m.Run("golem", "status")
		if warning != "" && status.Code != 3 {
			t.Errorf("after %s, golem status exits %d", when, status.Code)
		}
		for _, text := range []string{report, status.Stdout} {
			text = strings.Join(strings.Fields(text), " ")
			if warns := strings.Contains(text, "has not loaded the zone "+name); warns != (warning != "") || !strings.Contains(text, warning) {
				t.Errorf("after %s, want the warning %q in:\n%s", when, warning, text)
			}
		}
	}
	const signed, raise = "dnssec-policy default; inline-signing yes;", "with a serial that is higher"

	declare("signed.lan", signed, 1, "192.0.2.10", "")
	want("the first apply", m.Apply().Stdout, "signed.lan", "192.0.2.10", "")
	declare("signed.lan", signed, 1, "192.0.2.11", "")
	want("a change that BIND refuses", m.ApplyFails(3), "signed.lan", "192.0.2.10", "")
	declare("signed.lan", signed, 2, "192.0.2.66", `check "command" { run = ["grep", "-q", "2.10", "/var/lib/bind/db.signed.lan"] }`)
	want("a failed check", m.ApplyFails(3), "signed.lan", "192.0.2.66", raise)
	declare("signed.lan", signed, 3, "192.0.2.12", "")
	want("a higher serial", m.Apply().Stdout, "signed.lan", "192.0.2.12", "")
	rollback := m.Golem(3, "rollback", "--auto-approve", machine.Site).Stdout
	m.Must("systemctl", "reload", "named")
	want("a rollback", rollback, "signed.lan", "192.0.2.12", raise)

	declare("signed.lan", signed, 4, "192.0.2.13", "")
	want("a serial above the undone one", m.Apply().Stdout, "signed.lan", "192.0.2.13", "")
	declare("signed.lan", signed, 5, "192.0.2.14", "")
	m.Apply("--confirm-within", "1h")
	want("a run that nobody confirms", m.Run("golem", "recover", "--unconfirmed").Stdout, "signed.lan", "192.0.2.14", raise)

	declare("signed.lan", signed, 6, "192.0.2.15", "")
	m.Apply()
	declare("signed.lan", signed, 7, "192.0.2.16", `check "command" { run = ["sh", "-c", "test -e /run/killed || { touch /run/killed; sleep 1; kill -9 $PPID; }"] }`)
	m.Run(append([]string{"golem"}, machine.ApplySite...)...)
	want("a crash", m.Golem(3, "recover").Stdout, "signed.lan", "192.0.2.16", raise)

	onWorse = `on_worse = "rollback"`
	const monitor = "check \"command\" {\n run = [\"sh\", \"-c\", \"! grep 2.66 /var/lib/bind/db.signed.lan\"]\n monitor = true\n}"
	declare("signed.lan", signed, 8, "192.0.2.17", "")
	m.Apply()
	m.Write("/root/other/main.hcl", `file "/srv/other" { content = "" }`+"\n"+monitor)
	m.Golem(0, "apply", "--auto-approve", "/root/other")
	declare("signed.lan", signed, 9, "192.0.2.66", "")
	want("a run that left the host worse", m.ApplyFails(3), "signed.lan", "192.0.2.66", raise)
	onWorse = ""
	declare("signed.lan", signed, 10, "192.0.2.18", "")
	want("the correction", m.Apply().Stdout, "signed.lan", "192.0.2.18", "")

	const dynamic = "allow-update { 127.0.0.1; };"
	declare("dynamic.lan", dynamic, 1, "192.0.2.20", "")
	want("a new dynamic zone", m.Apply().Stdout, "dynamic.lan", "192.0.2.20", "")
	declare("dynamic.lan", dynamic, 2, "192.0.2.21", "")
	want("its change", m.ApplyFails(3), "dynamic.lan", "192.0.2.20", "takes dynamic updates")
}
