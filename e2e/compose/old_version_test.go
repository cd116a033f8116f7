package compose

import (
	"strings"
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

// newDocker leaves out the field ContainerConfig, as docker 26 does.
const newDocker = "#!/bin/bash\nset -o pipefail\n/usr/bin/docker \"$@\" | sed 's/\"ContainerConfig\":/\"Gone\":/'\n"

func TestCompose1IsRefusedBeforeItStopsAServiceOfANewDocker(t *testing.T) {
	h := boot(t)
	if !strings.HasPrefix(h.Must("docker-compose", "version", "--short"), "1.") {
		t.Skip("only Debian 12 has compose 1.29")
	}
	h.Write("/usr/local/bin/docker", newDocker)
	h.Must("chmod", "755", "/usr/local/bin/docker")
	h.writeProject("services:\n  web: { image: APP, network_mode: none, environment: [WORD] }\n")
	h.Declare(hurried + shop(`env = { WORD = "first" }`))
	h.Apply()
	h.Declare(hurried + shop(`env = { WORD = "second" }`))
	h.touches("", func() {
		harness.SaysAll(t, h.ApplyFails(1), "1.29 would stop the service web", "docker-compose-v2")
	})
	h.Destroy()
}
