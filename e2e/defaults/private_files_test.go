package defaults

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestASecretStaysPrivateOnARealHost(t *testing.T) {
	t.Parallel()
	m := serversHost(t, "redis-server")
	m.Rules(
		machine.Rule{Name: "AServiceThatCannotReadItFailsWithAHintThatNamesOwner", Test: testUnreadableSecret},
		machine.Rule{Name: "AnOpenFileThatAPackageBringsInTheSameRunIsRefused", Test: testFileOfPackage},
	)
}

func testUnreadableSecret(t *testing.T, m *machine.Machine) {
	const conf = "/etc/redis-password.conf"
	declare := func(owner string) {
		m.Declare(`file "` + conf + `" {
  content = "requirepass ${sensitive("zq81hunter2")}\n"
  ` + owner + `
}
line "/etc/redis/redis.conf" { line = "include ` + conf + `" }
` + service("redis-server", "restart", "/etc/redis*"))
	}
	declare("")
	harness.Says(t, m.Plan(), "mode 0600, for its secret")
	harness.SaysAll(t, m.ApplyFails(3), "rolled back", `write owner = "USER" in file "`+conf+`"`)
	declare(`owner = "redis"`)
	m.Apply()
	if answer := m.Must("redis-cli", "ping"); !strings.Contains(answer, "NOAUTH") {
		t.Errorf("Redis answers %q", answer)
	}
	if read := m.Run("runuser", "-u", "nobody", "--", "cat", conf); read.Code == 0 {
		t.Errorf("nobody reads %q", read.Stdout)
	}
}

func testFileOfPackage(t *testing.T, m *machine.Machine) {
	const blocks = `apt "haproxy" {}
region "login" {
  path    = "/etc/haproxy/haproxy.cfg"
  content = "userlist admins\n  user ann insecure-password ${sensitive("zq81hunter2")}\n"
}
`
	const cure = `file "/etc/haproxy/haproxy.cfg" { mode = "0600" }`
	m.Declare(blocks)
	harness.SaysAll(t, m.ApplyFails(3), "every user could read the secret", cure)
	m.Declare(blocks + cure)
	m.Apply()
	if read := m.Run("runuser", "-u", "nobody", "--", "cat", "/etc/haproxy/haproxy.cfg"); read.Code == 0 {
		t.Errorf("nobody reads %q", read.Stdout)
	}
}
