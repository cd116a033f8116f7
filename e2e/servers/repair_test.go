package servers

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	redisConf   = "/etc/redis/redis.conf"
	redisScroll = `policy { stays_up = "0s" }
line "password" {
  path  = "/etc/redis/redis.conf"
  match = "^#? ?requirepass\\s"
  line  = "requirepass from-the-scroll"
}
line "memory" {
  path  = "/etc/redis/redis.conf"
  match = "^maxmemory\\s"
  line  = "maxmemory 128mb"
}
line "databases" {
  path  = "/etc/redis/redis.conf"
  match = "^databases\\s"
  line  = "databases 16"
}
service "redis-server" {
  state      = "running"
  enabled    = true
  restart_on = ["line:/etc/redis/**"]
}
`
)

// Redis quotes the password and writes its running values over golem's lines. Somebody also edits a line that was correct
// before golem, and disables the unit that its package had enabled.
func TestARepairAfterAServerRewroteItsFileKeepsTheOriginal(t *testing.T) {
	t.Parallel()
	m := machine.ServerHost(t)
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends redis-server 2>&1; systemctl start redis-server")
	m.Declare(redisScroll)
	m.Apply()
	m.Sh(`export REDISCLI_AUTH=from-the-scroll
redis-cli config set maxmemory 256mb; redis-cli config set timeout 77; redis-cli config rewrite
sed -i 's/^databases 16/databases 4/' ` + redisConf + `; systemctl disable redis-server 2>&1`)
	if machine.Suite == "bullseye" { // Redis 6.0 does not quote the password
		m.Must("sed", "-i", `s/^requirepass \(.*\)/requirepass "\1"/`, redisConf)
	}
	harness.SaysAll(t, m.Read(redisConf), `requirepass "from-the-scroll"`, "maxmemory 256mb")
	harness.Says(t, m.Apply().Stdout, "4 repaired")
	m.Settled()
	m.Destroy()
	text := m.Read(redisConf)
	harness.SaysAll(t, text, "# requirepass foobared", "databases 16", "timeout 77")
	for _, gone := range []string{"from-the-scroll", "\nmaxmemory ", "databases 4"} {
		if strings.Contains(text, gone) {
			t.Errorf("%s still has %q", redisConf, gone)
		}
	}
	for _, displaced := range []string{`requirepass "from-the-scroll"`, "maxmemory 256mb", "databases 4"} {
		m.BackedUp(redisConf, displaced)
	}
	m.Must("systemctl", "is-enabled", "redis-server")
	m.Is("redis-server active")
}
