package sandbox

import (
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// production has every way in which golem or its modules talk to another server. MOCK stands for all those servers.
const production = hurried + `variable "db_password" { sensitive = true }
variable "last" { default = "true" }
scroll "base" {
  apt "curl" {}
  file "/etc/golem/golem.hcl" { content = "on_failure = [\"curl\", \"http://MOCK/pager\"]\n" }
  file "/etc/password" {
    content = var.db_password
    mode    = "0600"
  }
}
scroll "certificate" {
  source    = "./modules/certificate"
  domains   = ["shop.example.org"]
  acme      = "https://MOCK/directory"
  challenge = "standalone"
}
scroll "backup" {
  source     = "./modules/restic"
  repository = "rest:http://MOCK/backup"
  password   = var.db_password
  restore    = "latest"
  take_over  = true
}
scroll "pull" {
  source     = "./modules/pull"
  repository = "http://MOCK/scrolls.git"
}
scroll "timers" {
  command "fire" { run = ["systemctl", "start", "certbot", "golem-restic", "golem-pull"] }
}
scroll "last" {
  command "last" { run = ["sh", "-c", var.last] }
}
`

const productionInventory = `host "web1" {
  address   = "ssh://web1.example:PORT"
  var_files = ["shop.age"]
  before    = ["git", "ls-remote", "http://MOCK/drain"]
  after     = ["git", "ls-remote", "http://MOCK/ready"]
}`

func TestATestReachesNothingOutside(t *testing.T) {
	steady.Sandbox.Only(t, "it installs certbot and restic several times")
	w := bootWithDebian(t)
	var connections atomic.Int64
	mock := w.ServerAt(machine.WorkstationAddress+":0", func(http.ResponseWriter, *http.Request) {})
	mock.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	mock.Start()
	_, port, err := net.SplitHostPort(mock.Listener.Addr().String())
	w.Check(err)
	w.Sh("echo " + machine.WorkstationAddress + " web1.example >>/etc/hosts") // the container would own an IP address of its host
	withMock := strings.NewReplacer("MOCK", mock.Listener.Addr().String(), "PORT", port).Replace
	w.MustAsDev("for name in certificate restic pull; do golem add $name; done")
	w.declare(withMock(production))
	w.write("golem.hosts.hcl", withMock(productionInventory))
	w.CopyIn("../../examples/fleet/secrets/shop.age", machine.WorkDir+"/shop.age")
	w.CopyIn("../../examples/fleet/example-key.txt", machine.WorkDir+"/key.txt")
	w.Must("chown", "-R", "dev", machine.WorkDir)

	out := w.test(0, withMock("--identity key.txt --var 'last=! curl http://MOCK/own && ! grep -q placeholder /etc/password'"))
	harness.SaysAll(t, out, "module restic", "module certificate", "module pull")
	if connections.Load() != 0 {
		t.Errorf("without a network, the mock got %d connections", connections.Load())
	}

	// The scroll's own request shows that the mock is within reach. Its failure would call on_failure.
	out = w.test(3, withMock("--network --identity key.txt --var 'last=grep -q placeholder /etc/password && curl http://MOCK/own; exit 47'"))
	harness.SaysAll(t, out, "the scroll's own commands", "var.db_password", "47")
	if t.Log(out); connections.Load() != 1 {
		t.Errorf("with a network, the mock got %d connections, want only that of the scroll's command", connections.Load())
	}

	w.CopyIn(machine.ReleasedGolem(t, "30cfcca3"), "/srv/old-golem")
	w.Must("chmod", "755", "/srv/old-golem")
	for _, name := range []string{"certificate", "restic", "pull"} {
		w.MustAsDev("mv modules/" + name + " new; /srv/old-golem add " + name)
		harness.SaysAll(t, w.test(1, "--network"), "an older copy of the module "+name, "golem add --update")
		w.MustAsDev("rm -r modules/" + name + "; mv new modules/" + name)
	}
	w.hasContainers(0)
}
