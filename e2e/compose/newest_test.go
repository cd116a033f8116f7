package compose

import (
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// newestCompose installs conda-forge's docker-compose for this run of the tests, and returns the program's path.
var newestCompose = sync.OnceValues(func() (string, error) {
	prefix := filepath.Join(harness.Tools, "newest-compose")
	install := exec.Command("micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--override-channels", "--channel", "conda-forge", "docker-compose")
	return filepath.Join(prefix, "bin/docker-compose"), harness.Quiet(install)
})

// installNewestCompose puts conda-forge's compose in the place of Debian's, as docker's plugin and as docker-compose.
func (h dockerHost) installNewestCompose() {
	h.T.Helper()
	program, err := newestCompose()
	if err != nil {
		h.T.Fatalf("get docker-compose from conda-forge with micromamba: %v", err)
	}
	const plugin = "/usr/libexec/docker/cli-plugins/docker-compose"
	h.CopyIn(program, plugin)
	h.T.Log(h.Sh("chmod 755 " + plugin + "; ln -sf " + plugin + " /usr/bin/docker-compose; docker compose version"))
}

func TestAnUpgradeOfComposeRestartsNothing(t *testing.T) {
	steady.Compose.Only(t, "it needs conda-forge's compose")
	t.Parallel()
	h := dockerHost{machine.BootRegistry(t)}
	h.writeProject(twoServices)
	h.Declare(hurried + shop(withPassword))
	h.Apply()
	const text = "services:\n  app: { image: \"" + machine.StandIn + "\", network_mode: none, volumes: [\"./data:/data\"] }\n"
	for _, name := range []string{"blog", "edited"} {
		h.Write("/opt/"+name+"/compose.yaml", text)
		h.Sh("cd /opt/" + name + "; docker-compose up -d 2>&1")
	}
	h.Sh("touch /opt/edited/compose.yaml")

	h.installNewestCompose()
	h.Settled()
	h.writeProject(twoServices + "# a comment\n")
	harness.Says(t, h.applies(""), "no service is touched")
	h.writeProject(strings.Replace(twoServices, "8080:80", "8081:80", 1))
	harness.Says(t, h.applies("recreate web"), "recreate web: changed ports\n")

	takeOver := func(name string) string {
		h.Declare(hurried + shop(withPassword) + "compose \"" + name + "\" {\ndir = \"/opt/" + name + "\"\ncontent = <<EOT\n" + text + "EOT\n}\n")
		return strings.Join(strings.Fields(h.Plan()), " ")
	}
	harness.Says(t, takeOver("blog"), "takes over the running project; no service is touched")
	harness.Says(t, takeOver("edited"), "created it, and the present version cannot compare")
}

func TestTheHooksOfAServiceRun(t *testing.T) {
	steady.Compose.Only(t, "it needs conda-forge's compose")
	h := boot(t)
	const hookImage = machine.Registry + "/hook:1"
	h.PushImage(hookImage, "hook")
	h.writeProject(`services:
  web:
    image: APP
    network_mode: none
    volumes: ["./conf:/conf:ro", "./log:/log"]
    pre_start: [{ image: "` + hookImage + `", command: ["true"] }]
    post_start: [{ command: [sh, -c, "echo started >>/log/hooks"] }]
    pre_stop: [{ command: [sh, -c, "echo stopping >>/log/hooks"] }]
`)
	h.Write(sourceDir+"/conf/a", "a\n")
	h.Write(sourceDir+"/.env", "COMPOSE_REMOVE_ORPHANS=true\n")
	h.Declare(hurried + shop())
	h.Apply()
	h.Write(sourceDir+"/conf/a", "b\n")
	harness.Says(t, h.Apply().Stdout, "restart web")
	h.Sh("docker stop shop-web-1")
	harness.Says(t, h.Apply().Stdout, "start web: it is stopped")
	h.Holds("/srv/shop/log/hooks", "started\nstopping\nstarted\nstarted\n")
	h.Settled()
}
