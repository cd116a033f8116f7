package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// keepsGolem is the command of the module postgresql.
const keepsGolem = `command "golem" {
  run    = ["/proc/self/exe", "for-module", "install", "postgresql-shop"]
  unless = ["/proc/self/exe", "for-module", "is-installed", "postgresql-shop"]
  undo   = ["rm", "-r", "/usr/local/lib/golem-postgresql-shop"]
}
`

func TestANewGolemsCopyIsAnUpdateAndNoRelease(t *testing.T) {
	t.Parallel()
	const dir = "/usr/local/lib/golem-postgresql-shop"
	m := machine.Boot(t)
	for _, motd := range []string{"one", "two"} {
		m.Declare(keepsGolem + `file "/etc/motd" { content = "` + motd + `" }`)
		m.Apply()
	}
	m.Write(dir+"/version", "1.4.0+1\n")
	m.Golem(0, "status")
	said := m.Apply().Stdout
	t.Log(said)
	if harness.Says(t, said, "this golem is newer than its copy"); strings.Contains(said, "repair") {
		t.Errorf("the update is called a repair:\n%s", said)
	}
	m.Golem(0, "rollback", "--auto-approve")
	m.Holds("/etc/motd", "one")

	m.Must("rm", dir+"/golem")
	harness.Says(t, m.Golem(3, "status").Stdout, "command:golem changed on the host")
}
