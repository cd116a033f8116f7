package sandbox

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// exampleArguments has the arguments of the examples that need any. APP stands for the URL of an application.
var exampleArguments = map[string]string{
	"ansible":  "scroll",
	"dotfiles": "--var home=/root",
	"server":   `--network --var repository=APP --var backup_repository=sftp:backup.example.invalid:/ --var backup_password=a-long-password --var "admins={ada=[\"$(cat ~/key.pub)\"]}"`,
	"web-app":  "--network --var repository=APP",
}

// otherModules has the modules that no example uses.
const otherModules = `name = "others"
scroll "mariadb" {
  source = "./modules/mariadb"
  name   = "blog"
}
scroll "app" {
  source   = "./modules/app"
  name     = "blog"
  archive  = { source = "code" }
  packages = ["python3"]
  command  = ["python3", "app.py"]
  env      = { DATABASE_URL = scroll.mariadb.url }
  port     = 8000
  health   = "/"
}
scroll "pull" {
  source     = "./modules/pull"
  repository = "https://git.example.invalid/servers.git"
}
`

const toyApplication = `import http.server as h
class Handler(h.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
h.HTTPServer(("127.0.0.1", 8000), Handler).serve_forever()
`

func TestEveryExampleAndModulePassesOrNamesWhatItSkips(t *testing.T) {
	steady.Sandbox.Only(t, "it tests every example")
	w := bootWithDebian(t)
	w.Write("/srv/git/app/app.py", toyApplication)
	w.Sh(`cd /srv/git/app; touch requirements.txt; git init -q -b main; git add -A; git -c user.name=t -c user.email=t@example.invalid commit -qm one
systemd-run --quiet git daemon --export-all --base-path=/srv/git`)
	w.MustAsDev("ssh-keygen -q -t ed25519 -N '' -f ~/key; podman tag " + machine.DebianImage + " docker.io/library/debian:12")
	readmes, err := filepath.Glob("../../examples/*/README.md")
	harness.NoError(t, err)
	for _, readme := range readmes {
		name := filepath.Base(filepath.Dir(readme))
		w.rule(t, name, func(t *testing.T) {
			w.CopyTree(filepath.Dir(readme), machine.WorkDir)
			if name == "enterprise-linux" { // the only image here is Debian's; e2e/rpm applies this example
				harness.Says(t, w.exits(3, "golem test"), "Needs a host with dnf")
				return
			}
			t.Log(w.exits(0, "golem test "+strings.ReplaceAll(exampleArguments[name], "APP", "git://"+machine.WorkstationAddress+"/app")))
		})
	}
	w.rule(t, "others", func(t *testing.T) {
		w.MustAsDev("for name in mariadb app pull; do golem add $name; done")
		w.declare(otherModules)
		w.write("code/app.py", toyApplication)
		t.Log(w.test(0))
	})
}

func TestEveryModuleIsInAnExampleOrInOtherModules(t *testing.T) {
	modules, err := os.ReadDir(machine.ModulesDir)
	harness.NoError(t, err)
	used := otherModules + harness.ReadPage(t, "../../examples/server/scroll.hcl") + harness.ReadPage(t, "../../examples/fleet/lb/main.hcl")
	for _, module := range modules {
		if module.IsDir() && !strings.Contains(used, `./modules/`+module.Name()+`"`) {
			t.Errorf("golem test never tries the module %s", module.Name())
		}
	}
}
