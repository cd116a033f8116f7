package servers

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const signedZone = `apt "bind9" {}
file "/var/cache/bind/db.office" { content = "$TTL 60\n@ SOA ns root 1 60 60 60 60\n@ NS ns\nns A 192.0.2.1\n" }
file "/etc/bind/named.conf.local" {
  content = "zone \"office.lan\" { type primary; file \"db.office\"; dnssec-policy default; inline-signing yes; };\n"
}
service "named" {
  state      = "running"
  restart_on = ["/etc/bind"]
}
`

func TestASignedZoneHasTheSameKeyAfterADestroyAndItsRollback(t *testing.T) {
	steady.Servers.Only(t, "it installs bind")
	t.Parallel()
	m := machine.HostWithArchive(t, []string{"bind9", "bind9-dnsutils"})
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install --yes bind9-dnsutils")
	servedKey := func() (key string) {
		m.Until("the zone is signed", func() bool {
			key = m.Run("dig", "+short", "@127.0.0.1", "office.lan", "DNSKEY").Stdout
			return strings.HasPrefix(key, "257 ")
		})
		return key
	}
	m.Declare(signedZone)
	m.Apply()
	before := servedKey()
	plan := m.Plan("--destroy")
	m.Destroy()
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	if after := servedKey(); after != before {
		t.Errorf("the zone's key was\n%sand is\n%s", before, after)
	}
	harness.Says(t, machine.KeptData(plan), "/var/cache/bind")
}
