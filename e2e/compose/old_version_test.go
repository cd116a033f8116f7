package compose

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestAnOldComposeIsRefusedBeforeAnyChange(t *testing.T) {
	if !machine.HasOldCompose() {
		t.Skip("only Debian 11 has compose 1.25; GOLEM_SUITE=bullseye runs this")
	}
	h := dockerHost{machine.BootRegistry(t)}
	h.Declare(shop(`env = { WORD = "plain" }`))
	for _, versionLine := range []string{"", "version: '2.4'\n"} { // compose 1.25 accepts only the second file
		h.writeProject(versionLine + handMade)
		harness.SaysAll(t, h.ApplyFails(1), "docker-compose is older than 1.29", "docker-compose-plugin")
		if h.Exists("/srv/shop") {
			t.Error("golem has created the project's directory")
		}
	}
}
