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
		machine.Rule{Name: "AProxyFollowsANewAddress", Test: func(t *testing.T, m *machine.Machine) { proxyFollows(t, dockerHost{m}, nginx) }},
		machine.Rule{Name: "ChecksAskTheNewContainer", Test: func(t *testing.T, m *machine.Machine) { checksAskTheNewContainer(t, dockerHost{m}) }},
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

// The job init holds the lowest address while app starts, and leaves it free for app's next container.
const proxiedProject = `services:
  init: { image: APP, command: [sh, -c, "until test -e /gate/open; do sleep 0.2; done"], volumes: ["/srv/gate:/gate:ro"] }
  app: { image: "%s/app:%s", depends_on: [init] }
  proxy:
    depends_on: [app]
%s`

func proxyFollows(t *testing.T, h dockerHost, nginx string) {
	declare := func(version string) {
		h.PushImage(machine.Registry+"/app:"+version, version)
		h.writeProject(fmt.Sprintf(proxiedProject, machine.Registry, version, nginx))
		h.Declare(shop())
	}
	address := func() string {
		return h.Must("docker", "inspect", "--format={{.NetworkSettings.Networks.shop_default.IPAddress}}", h.containers()["app"].ID)
	}
	h.writeNginxConfig(inForeground, "proxy_pass http://app; proxy_connect_timeout 1s;")
	declare("first")
	h.Apply()
	h.answers(8080, "first")
	h.Sh("touch /srv/gate/open; docker wait " + h.containers()["init"].ID)

	old := address()
	declare("second")
	said := h.Apply().Stdout
	if address() == old {
		t.Fatalf("app has kept the address %s, so the story shows nothing", old)
	}
	harness.Says(t, h.Must("busybox", "wget", "-qO-", "http://127.0.0.1:8080"), "second")
	harness.Says(t, said, "restart proxy: only if app gets another address")
	h.Settled()

	declare("third")
	h.applies("recreate app") // the address stays
	h.answers(8080, "third")

	// app restarts while another container holds its address. That address is free again when the undo starts app.
	declare("broken")
	h.Sh("docker stop " + h.containers()["app"].ID + "; docker run --detach --name squatter --network shop_default " + machine.StandIn)
	h.Sh("docker start " + h.containers()["app"].ID + "; docker restart " + h.containers()["proxy"].ID + "; docker rm --force squatter")
	h.answers(8080, "third")
	old = address()
	harness.Says(t, oneLine(h.ApplyFails(3)), "its changes were undone")
	if address() == old {
		t.Fatalf("the undo has given app the address %s again, so the story shows nothing", old)
	}
	h.answers(8080, "third")
}

func checksAskTheNewContainer(t *testing.T, h dockerHost) {
	const (
		check     = "check \"http\" {\nurl = \"http://127.0.0.1:8080/\"\ncontains = \"good\"\n}\n"
		container = "container \"web\" {\nengine = \"docker\"\nimage = %q\nports = [\"8080:80\"]\nenv = { WORD = %q }\ncommand = [\"sh\", \"-c\", %q]\n}\n"
	)
	for _, declare := range []func(word string){
		func(word string) {
			h.writeProject("services:\n  web: { image: APP, environment: [WORD=" + word + "], ports: [\"8080:80\"] }\n")
			h.Declare(shop() + check)
		},
		func(word string) { h.Declare(fmt.Sprintf(container, machine.StandIn, word, "exec /start") + check) },
	} {
		declare("good")
		h.Apply()
		declare("wrong")
		harness.SaysAll(t, oneLine(h.ApplyFails(3)), "check http", "its changes were undone")
		h.answers(8080, "one good")
	}

	h.Declare(fmt.Sprintf(container, machine.StandIn, "doomed", "/start & sleep 2; exit 7"))
	harness.SaysAll(t, oneLine(h.ApplyFails(3)), "with exit code 7", "its changes were undone")
	h.answers(8080, "one good")
}
