package images

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheFirstStepsWorkInAPlainContainer(t *testing.T) {
	t.Parallel()
	tutorial := harness.ReadPage(t, "../../docs/tutorial.md")
	_, builder := machine.Dockerfile(t, "", func(m *machine.Machine) {
		m.Write("/root/web.hcl", harness.Snippet(t, tutorial, "first scroll"))
		m.Write("/root/secret.hcl", secretInAFile)
	})
	inContainer := func(script string) string {
		script = strings.ReplaceAll(script, "golem apply", "golem apply --auto-approve")
		return builder.Must("docker", "run", "--rm", "--network=none", "--volume=/usr/local/bin/golem:/usr/local/bin/golem:ro", "--workdir=/root",
			machine.BaseImage, "sh", "-ec", script)
	}
	harness.Says(t, inContainer("golem new demo; golem apply demo >/dev/null; cat /etc/motd"), "This host is configured by golem.")
	steps := harness.Snippet(t, tutorial, "first apply") + harness.Snippet(t, tutorial, "drift")
	harness.SaysAll(t, inContainer(steps), "No changes.", "changed by hand", "my note")
	harness.SaysAll(t, inContainer("golem apply secret.hcl; test -s "+secretFile), "all its copies share this secret", "--for-image")
}
