package compose

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// nginxService runs the host's nginx in a container, with the file nginx.conf of the project.
const nginxService = `    image: APP
    command: [/usr/sbin/nginx, -c, /nginx.conf]
    ports: ["8080:80"]
    volumes: ["./nginx.conf:/nginx.conf:ro", "/usr:/usr:ro", "/lib:/lib:ro", "%s", "/etc/passwd:/etc/passwd:ro", "/etc/group:/etc/group:ro"]
    tmpfs: [/var/lib/nginx, /var/log/nginx, /run]
`

const inForeground = "daemon off;"

func (h dockerHost) writeNginxConfig(settings, location string) {
	h.Write(sourceDir+"/nginx.conf", settings+" user root; error_log stderr; events {} http { server { location / { "+location+" } } }\n")
}

// No scroll here has a policy, and no run has a flag.
func TestAProjectKeepsServingAtTheDefaults(t *testing.T) {
	h := boot(t)
	h.Sh("apt-get install --yes --no-install-recommends nginx 2>&1; systemctl disable --now nginx 2>&1")
	loaders := strings.TrimSpace(h.Sh("if test -e /lib64; then echo /lib64:/lib64:ro; else echo /sbin:/sbin:ro; fi"))
	nginx := fmt.Sprintf(nginxService, loaders)
	h.Rules(
		machine.Rule{Name: "AServerThatExitsWithZeroIsUndone", Test: func(t *testing.T, m *machine.Machine) { quittingServerIsUndone(t, dockerHost{m}, nginx) }},
	)
}

func quittingServerIsUndone(t *testing.T, h dockerHost, nginx string) {
	const page = "return 200 served;"
	h.writeProject("services:\n  web:\n" + nginx)
	h.writeNginxConfig(inForeground, page)
	h.Declare(shop())
	h.Apply()
	h.answers(8080, "served")

	h.writeNginxConfig("", page)
	harness.SaysAll(t, oneLine(h.ApplyFails(3)), "the service web exited with code 0, and is no job", "its changes were undone")
	h.answers(8080, "served")

	h.writeNginxConfig(inForeground, page)
	h.Sh(fmt.Sprintf("docker exec %s /usr/sbin/nginx -c /nginx.conf -s quit || true; docker wait %[1]s", h.containers()["web"].ID)) // the exec ends with its container
	harness.Says(t, h.Golem(3, "check").Stdout, "web: stopped")
	h.applies("start web")
	h.answers(8080, "served")
}
