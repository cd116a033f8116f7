package manual

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const photosProject = `services:
  database: { image: "` + machine.StandIn + `", volumes: ["db:/db"], network_mode: none }
  server: { image: "` + machine.Registry + `/photos:TAG", volumes: ["./data:/data"], network_mode: none }
volumes: { db: {} }
`

func TestTheGuideToUpdatesWorksAsPasted(t *testing.T) {
	machine.NeedCompose(t)
	t.Parallel()
	m := machine.BootRegistry(t)
	page := openPage(t, "../../docs/update.md")
	m.CopyTree(machine.ModulesDir+"/app", machine.Site+"/modules/app")
	for _, name := range []string{"app", "command", "package"} {
		m.Declare(page.snippet(name))
		m.Golem(0, "validate", machine.Site)
	}

	m.Declare(page.snippet("project"))
	update := func(code int, tag, version string) string {
		m.PushImage(machine.Registry+"/photos:"+tag, version)
		m.Write(machine.Site+"/photos/compose.yaml", strings.Replace(photosProject, "TAG", tag, 1))
		return m.Golem(code, "apply", "--auto-approve", machine.Site).Stdout
	}
	update(0, "1.41", "schema-1")
	plan := strings.ReplaceAll(update(0, "1.42", "schema-2"), machine.Registry+"/", "")
	harness.SaysAll(t, plan, strings.Split(page.snippet("plan"), "…")...)
	replay(m, page.snippet("rollback"), 0)
	m.Holds("/srv/photos/data/schema", "1\n")
	paste(m, page.snippet("choose"))
	m.Holds("/srv/photos/data/schema", "2\n")

	t.Log("a version fails after its migration, and the old one refuses that data")
	harness.Says(t, update(3, "1.43", "schema-3-broken"), "golem rollback --data")
	m.Holds("/srv/photos/data/schema", "3\n")
	paste(m, "golem rollback --data")
	m.Holds("/srv/photos/data/schema", "2\n")
	harness.Says(t, m.Sh("docker exec $(docker ps --quiet --filter=label=com.docker.compose.service=server) wget -qO- 127.0.0.1"), "schema-2")
}
