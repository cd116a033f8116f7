package compose

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestABrokenLatestIsRolledBackWhileTheRegistryIsDown(t *testing.T) {
	h := boot(t)
	const latest = machine.Registry + "/app:latest"
	tagged := func() string { return h.Must("docker", "images", "--quiet", latest) }
	h.PushImage(latest, "first")
	h.writeProject("services:\n  web: { image: \"" + latest + "\", ports: [\"8080:80\"], pull_policy: always, restart: always, volumes: [/data] }\n")
	h.Declare(hurried + shop())
	h.Apply()
	first := tagged()

	h.PushImage(latest, "broken")
	h.Settled()
	h.touches("", func() { h.Golem(1, "apply", "--pull", machine.Site) }) // nobody approves
	const stopsRegistry = "command \"outage\" {\nrun = [\"systemctl\", \"stop\", \"docker-registry\"]\n" +
		"undo = [\"true\"]\n}\n"
	h.Declare(patient + stopsRegistry + shop())
	said := h.Golem(3, "apply", "--auto-approve", "--pull", machine.Site).Stdout
	harness.SaysAll(t, said, "recreate web: a new image", "cannot start: bad input", "keeps restarting", "rolled back ")
	h.answers(8080, "first")
	if tagged() != first {
		t.Error("the tag has moved")
	}

	h.Sh("systemctl start docker-registry")
	h.Declare(hurried + shop())
	for _, version := range []string{"second", "third", "fourth"} {
		h.PushImage(latest, version)
		h.applies("recreate web", "--pull")
		h.answers(8080, version)
	}
	h.Sh("systemctl stop docker-registry; docker image prune --force")
	if held := strings.Fields(h.Must("docker", "images", "--quiet", "localhost/golem-held")); len(held) != 3 {
		t.Errorf("golem holds the images %v, want three", held)
	}
	for _, version := range []string{"third", "second"} {
		h.rollBack()
		h.answers(8080, version)
	}
	h.Settled()
	h.Sh("systemctl start docker-registry")
	harness.Says(t, h.rollBack(), "is gone from this host")
	h.answers(8080, "first")
}
