package compose

import (
	"archive/zip"
	"io/fs"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const handMade = `services:
  web: { image: APP, env_file: .env, ports: ["8080:80"], volumes: ["./data:/conf", /scratch], restart: unless-stopped }
  db: { image: APP, network_mode: none }
`

func TestAProjectThatWasStartedByHandIsTakenOverAndKeepsServing(t *testing.T) {
	h := boot(t)
	h.writeProject(handMade)
	h.Sh("cp -r " + sourceDir + " /opt/shop; cd /opt/shop; mkdir data; echo rows >data/a; echo WORD=found >.env; docker-compose up -d 2>&1")
	found := essence(h.containers())
	wantAsFound := func() {
		t.Helper()
		h.answers(8080, "one rows found")
		if diff := harness.Difference(found["web"], essence(h.containers())["web"]); diff != "" {
			t.Errorf("web is not as it was found:\n%s", diff)
		}
	}
	const inOpt = `dir = "/opt/shop"`
	h.Declare(hurried + `file "/etc/first" { content = "" }` + "\n") // a revision to roll back to
	h.Apply()

	h.Declare(shop(`env = { WORD = "found" }`))
	harness.SaysAll(t, h.ApplyFails(1), "has data in /opt/shop/data", inOpt)

	h.Declare(patient + shop(inOpt, `env = { WORD = "crash" }`))
	h.touches("recreate web", func() { harness.Says(t, h.ApplyFails(3), "cannot start: bad input") })
	wantAsFound()

	h.Declare(hurried + shop(inOpt, `env = { WORD = "golem" }`))
	h.applies("recreate web")
	h.answers(8080, "one rows golem")
	h.touches("recreate web", func() { h.rollBack() })
	wantAsFound()
	h.Holds("/opt/shop/.env", "WORD=found\n")

	h.touches("", func() { h.Sh("cd /opt/shop; docker-compose up -d 2>&1") })

	h.PushImage(machine.StandIn, "two")
	h.Must("docker", "pull", machine.StandIn) // a moved tag alone changes nothing
	original := h.Read("/opt/shop/compose.yaml")
	h.writeProject(handMade + "# now in git\n")
	h.Declare(hurried + shop(inOpt))
	harness.Says(t, h.applies(""), "takes over the running project")
	h.Settled()
	h.touches("", func() { harness.Says(t, h.Destroy().Stdout, "keeps running") })
	h.BackedUp("/opt/shop/compose.yaml", original)
	wantAsFound()
}

func TestTheReleasedModuleIsUpdatedAndRolledBackWithoutARestart(t *testing.T) {
	h := boot(t)
	released, err := zip.OpenReader("../testdata/released/30cfcca3/modules.zip")
	h.Check(err)
	defer released.Close()
	module, err := fs.Sub(released, "compose")
	h.Check(err)
	h.Check(os.CopyFS(h.Inside(machine.Site+"/modules/compose"), module))
	h.writeProject(handMade)
	scroll := hurried + "scroll \"shop\" {\nsource = \"./modules/compose\"\nproject = \"shop\"\nlog_size = \"1m\"\n" +
		"env = { WORD = \"old\" }\ncompose = file(\"shop/compose.yaml\")\n}\n"
	h.Declare(scroll)
	h.Apply()

	h.Sh("cd " + machine.Site + "; golem add --update compose")
	harness.Says(t, h.applies(""), "compose:shop takes its place")
	h.Settled()
	h.touches("", func() { h.rollBack() })
	h.Is("compose-shop active")
	h.applies("")

	h.Declare(strings.Replace(scroll, "old", "new", 1))
	h.applies("recreate web")
	h.answers(8080, "one new")
	h.touches("remove db, remove web", func() { h.Destroy() }) // the project is golem's own
	if left := h.Sh("find /etc /srv/shop /usr/local -name '*compose*'; systemctl list-units --all --no-legend 'compose-*'"); left != "" {
		t.Errorf("the destroy leaves:\n%s", left)
	}
}
