package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestSudoStaysWhileRootHasNoPasswordAndItsRulesGo(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	const refusal, rule = "sudo refuses its removal", "/etc/sudoers.d/deploy"
	const scroll = `apt "sudo" {}
user "deploy" {}
file "` + rule + `" {
  content = "deploy ALL=(root) NOPASSWD: ALL\n"
  mode    = "0440"
}`
	m.Declare(scroll)
	saysNot(t, m.Apply().Stdout, refusal)
	m.Sh("cp -r /var/lib/golem /tmp/journal; chown -R nobody /tmp/journal")
	guess := m.Run("runuser", "--user", "nobody", "--", "golem", "--state", "/tmp/journal/planroom.db", "plan", "--destroy", "--name", "web")
	harness.Says(t, guess.Stderr, "sudo may be removed")
	harness.Says(t, m.Destroy().Stdout, "it stays: "+refusal)
	harness.Says(t, m.Installed("sudo"), "install ok installed")
	if m.Exists(rule) || m.Run("id", "deploy").Code == 0 {
		t.Error("the user or its rule stays")
	}

	m.Declare(`apt "sudo" { ensure = "absent" }`)
	if plan := m.Plan(); strings.Count(plan, refusal) != 1 {
		t.Errorf("the plan does not warn once:\n%s", plan)
	}

	m.Must("usermod", "--password", "$y$known-to-nobody", "root")
	m.Must("apt-get", "purge", "--yes", "sudo")
	m.Declare(scroll)
	m.Apply()
	saysNot(t, m.Destroy().Stdout, refusal)
	m.Has("sudo-")
}
