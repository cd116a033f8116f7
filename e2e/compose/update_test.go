package compose

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// migratingProgram migrates the data to its image's version, and refuses newer data. While /data/slow exists, the migration
// goes on. For each file /data/not-ready-N, the program exits once, as if its database were still starting.
const migratingProgram = `trap 'exit 0' TERM
busybox rm -f /ready
for file in /data/not-ready-*; do busybox rm $file 2>/dev/null && exit 1; done
[ "$(cat /data/schema 2>/dev/null || echo 0)" -le "$(cat /version)" ] || { echo "error: the data is of a newer version"; exit 1; }
cat /version >/data/schema
while [ -e /data/slow ]; do sleep 0.2; done
echo >/ready
exec /start
`

const migratingProject = `services:
  web:
    image: "%s/app:v%d"
    command: [sh, /program]
    ports: ["8080:80"]
    volumes: ["./program:/program:ro", "./data:/data", "/etc/shop.conf:/conf/a:ro"]
    healthcheck: { test: [CMD, test, -e, /ready], interval: 1s, retries: %d }
    %s
`

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func TestAnUpdateIsNeverWorseThanByHand(t *testing.T) {
	h := boot(t)
	h.Write(sourceDir+"/program", migratingProgram)
	declare := func(version, retries int, settings, glyphs string) {
		h.PushImage(fmt.Sprint(machine.Registry, "/app:v", version), fmt.Sprint(version))
		h.writeProject(fmt.Sprintf(migratingProject, machine.Registry, version, retries, settings))
		h.Declare(hurried + fmt.Sprintf("file \"/etc/shop.conf\" { content = \"conf%d\\n\" }\n", version) + glyphs + shop())
	}
	const many = 100

	h.Write("/srv/shop/data/not-ready-1", "")
	h.Write("/srv/shop/data/not-ready-2", "")
	declare(1, many, "restart: always", "")
	h.Apply()
	harness.Says(t, h.Must("docker", "inspect", "--format=<{{.RestartCount}}>", h.containers()["web"].ID), "<2>")
	h.Golem(0, "status")

	// The migration ends only after docker has called the container unhealthy, and golem has said that it waits.
	h.Write("/srv/shop/data/slow", "")
	declare(2, 1, "", "")
	said := h.Sh(`golem apply --auto-approve --json ` + machine.Site + ` >/dev/shm/events 2>&1 & golem=$!
until grep -q 'may be migrating' /dev/shm/events || ! kill -0 $golem; do sleep 0.2; done
rm /srv/shop/data/slow; wait $golem; cat /dev/shm/events`)
	harness.Says(t, said, "waiting for web to become healthy (it may be migrating), until ")
	h.answers(8080, "2 conf2")

	const joinsNetwork, network = "networks: [back]\nnetworks: { back: { external: true } }", "network \"back\" { engine = \"docker\" }\n"
	declare(3, many, joinsNetwork, "")
	harness.Says(t, oneLine(h.ApplyFails(1)), "needs the external network back, which docker does not have")
	declare(3, many, joinsNetwork, network+"file \"/etc/unrelated\" { content = \"\" }\n"+failingCheck)
	said = h.ApplyFails(3)
	t.Log(said)
	harness.SaysAll(t, oneLine(said), "golem started the new version again", "the data is of a newer version", "golem rollback")
	h.answers(8080, "3 conf3")
	if h.Exists("/etc/unrelated") {
		t.Error("a file that the project does not need stays")
	}
	h.touches("", func() {
		harness.Says(t, h.Golem(3, "apply", "--auto-approve", "--no-repeat", machine.Site).Stdout, "left out by --no-repeat")
	})

	declare(4, many, joinsNetwork, network)
	h.Apply("--confirm-within", "10s")
	h.Until("the unconfirmed run has been rolled back", func() bool {
		return strings.Contains(oneLine(h.Run("golem", "history", "--json").Stdout), "golem started the new version again")
	})
	h.answers(8080, "4 conf4")
	h.Settled()
}

func TestAProjectOfAReleasedGolemPlansNoChange(t *testing.T) {
	machine.NeedReleased(t)
	h := boot(t)
	h.writeProject(twoServices)
	h.Write("/srv/shop/.env", "WORD=first\n")
	h.Declare(hurried + shop())
	h.ApplyAsRelease("59baf30f")
	h.Settled()
	h.Write("/srv/shop/.env", "WORD=second\n") // that golem ignored such an edit, so it may be an old one
	h.Settled()
	h.writeProject(twoServices + "# a comment\n")
	h.applies("recreate web")
	h.Write("/srv/shop/.env", "WORD=third\n")
	h.applies("recreate web")
	h.rollBack()
	h.answers(8080, "one second")
	h.Settled()
}
