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

	m.Declare("policy { stays_up = \"1s\" }\n" + page.snippet("project"))
	update := func(tag, version string) string {
		m.PushImage(machine.Registry+"/photos:"+tag, version)
		m.Write(machine.Site+"/photos/compose.yaml", strings.Replace(photosProject, "TAG", tag, 1))
		return m.Apply().Stdout
	}
	update("1.41", "schema-1")
	plan := strings.ReplaceAll(update("1.42", "schema-2"), machine.Registry+"/", "")
	harness.SaysAll(t, plan, strings.Split(page.snippet("plan"), "…")...)
	replay(m, page.snippet("rollback"), 0)
	m.Holds("/srv/photos/data/schema", "1\n")
	paste(m, page.snippet("choose"))
	m.Holds("/srv/photos/data/schema", "2\n")
}
