package fleet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// application returns a scroll that serves its file "release". The release "bad" fails its check.
func application(name string) string {
	return `name = "` + name + `"

policy {
  retry { max_attempts = 1 }
}

file "/srv/apps/` + name + `" {
  content = file("release")
  owner   = "apps"
}

check "command" { run = ["grep", "-v", "bad", "/srv/apps/` + name + `"] }
`
}

var layeredRepository = map[string]string{
	"golem.hosts.hcl": `group "all" { scrolls = ["./common"] }

group "web" {
  scrolls = ["./web", "./shop", "./blog"]
  before  = ["./lb", "out"]
  after   = ["./lb", "in"]
}

host "web1" { groups = ["web"] }
host "web2" { groups = ["web"] }
host "web3" { groups = ["web"] }
`,
	"lb": "#!/bin/sh\necho \"$1:$GOLEM_HOST\" >>../events\n",
	"common/main.hcl": `name = "common"

user "apps" {}

apt "sudo" {}

file "/etc/common" { content = file("release") }
`,
	"web/main.hcl": `name = "web"

directory "/srv/apps" { owner = "apps" }

file "/etc/sudoers.d/apps" {
  content  = "apps ALL=(root) NOPASSWD: /bin/true\n"
  mode     = "0440"
  validate = ["visudo", "-cf", "%s"]
}
`,
	"shop/main.hcl": application("shop"), "blog/main.hcl": application("blog"),
	"common/release": "1\n", "shop/release": "1\n", "blog/release": "1\n",
}

func TestATeamsJobTakesEachHostThroughItsScrolls(t *testing.T) {
	t.Parallel()
	w := newTeam(t)
	for _, name := range []string{"web1", "web2", "web3"} {
		w.hosts[name] = machine.Boot(t)
	}
	w.path = reachable(t, w.hosts)
	w.sh(0, "ada", "rm -r main.hcl modules; mkdir common web shop blog")
	for name, text := range layeredRepository {
		harness.NoError(t, os.WriteFile(filepath.Join(w.dir, "ada", name), []byte(text), 0o755))
	}
	merge := func(edit string) { w.sh(0, "ada", edit+"; git add -A; git commit -qm change; git push -q origin main") }
	saw := func(want string) {
		t.Helper()
		// The hosts after the first one change together, so their events are sorted by host.
		if got := strings.Join(strings.Fields(w.sh(0, ".", "head -n 2 events; tail -n +3 events | sort -s -t: -k2; : >events")), " "); got != want {
			t.Errorf("the balancer saw %s, want %s", got, want)
		}
	}
	have := func(common, shop, blog string) {
		t.Helper()
		for _, m := range w.hosts {
			m.Holds("/etc/common", common+"\n")
			m.Holds("/srv/apps/shop", shop+"\n")
			m.Holds("/srv/apps/blog", blog+"\n")
		}
	}
	const eachOnce = "out:web1 in:web1 out:web2 in:web2 out:web3 in:web3"

	t.Log("the first run works, although the role needs the user and the package of common")
	w.hosts["web1"].Sh("! command -v visudo && ! id apps")
	merge("true")
	harness.Says(t, w.job(0, "plan"), "the scroll web is waiting for common")
	harness.Says(t, w.job(0, "apply"), "All done: 3 hosts.")
	saw(eachOnce)
	have("1", "1", "1")

	t.Log("a merge changes two scrolls")
	merge("echo 2 >common/release; echo 2 >shop/release")
	w.job(0, "apply")
	saw(eachOnce)
	have("2", "2", "1")
	w.job(0, "status")

	t.Log("a failure in the last scroll undoes the whole run")
	merge("echo 3 >common/release; echo 3 >shop/release; echo bad >blog/release")
	harness.SaysAll(t, w.job(3, "apply"), "web1 common@4 rolled back", "web1 shop@4 rolled back", "Skipped, because web1 failed: web2, web3.")
	saw("out:web1 in:web1")
	have("2", "2", "1")
	merge("echo 3 >blog/release")
	w.job(0, "apply")
	have("3", "3", "3")

	t.Log("one application is rolled back alone, and is stale then")
	w.sh(0, "ada", "golem --on @all rollback --auto-approve --name shop")
	have("3", "2", "3")
	status := w.job(3, "status")
	harness.Says(t, status, "web1, web2, web3 (shop)")
	saysNot(t, status, "(blog)")
}
