package manual

import (
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestThePageOnPatchingWorksAsPasted(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	layOutPackage(m)
	p := openPage(t, "../../docs/patching.md")
	m.Repo(machine.Package{Name: "tool", Version: "1"})
	m.Must("apt-get", "install", "-qy", "tool")
	m.Repo(machine.Package{Name: "tool", Version: "2"})

	harness.SaysAll(t, paste(m, p.snippet("host")), "1 upgraded", "No applied scroll has a check", "1 downgraded")
	m.Has("tool=1")

	m.Repo(machine.Package{Name: "tool", Version: "3"})
	m.Write("/etc/golem/golem.hcl", p.snippet("golem.hcl"))
	paste(m, p.snippet("timer"))
	m.Is("patch.timer active")
	m.Must("systemctl", "start", "patch.service")
	m.Has("tool=3")

	for i, line := range helpExamples(t, "upgrade") {
		version := strconv.Itoa(4 + i)
		m.Repo(machine.Package{Name: "tool", Version: version})
		paste(m, line)
		m.Has("tool=" + version)
	}

	m.Repo(machine.Package{Name: "forgejo", Version: "1"})
	m.Declare(p.snippet("checkpoint"))
	m.Apply()
	m.Write("/var/lib/forgejo/schema", "1\n")
	m.Repo(machine.Package{Name: "forgejo", Version: "2", Postinst: "echo 2 >/var/lib/forgejo/schema\n"})
	m.Golem(0, "upgrade", "--auto-approve")
	harness.Says(t, paste(m, p.snippet("data")), "The data is restored")
	m.Has("forgejo=1")
	m.Holds("/var/lib/forgejo/schema", "1\n")

	undoBadUpgradeOfASite(t, m)
}

// sitePackage is a package that configures nginx, and reloads it.
func sitePackage(version, root string) machine.Package {
	return machine.Package{
		Name: "shop", Version: version, Depends: "nginx-light", Postinst: "systemctl reload nginx\n",
		Files: map[string]string{
			"/etc/nginx/conf.d/shop.conf": "server { listen 8080; root " + root + "; }\n",
			"/usr/share/shop/index.html":  "shop " + version + "\n",
		},
	}
}

// undoBadUpgradeOfASite has the page's timer install a valid but wrong configuration of nginx. No policy is set.
func undoBadUpgradeOfASite(t *testing.T, m *machine.Machine) {
	t.Helper()
	m.RepoDrop("forgejo", "2")
	m.Repo(sitePackage("1", "/usr/share/shop"))
	m.Must("apt-get", "install", "-qy", "shop")
	m.Declare(`service "nginx" { state = "running" }
check "http" { url = "http://127.0.0.1:8080/" }`)
	m.Apply()
	m.RepoDrop("shop", "1")
	m.Repo(sitePackage("2", "/usr/share/shpo"))
	if m.Run("systemctl", "start", "patch.service").Code == 0 {
		t.Fatalf("the upgrade to a wrong root succeeded, and nginx answers:\n%s", m.Page(8080))
	}
	m.AwaitLog("patch", "404 Not Found", 1)
	m.Has("shop=1")
	harness.SaysAll(t, m.Page(8080), "200 OK", "shop 1")
}

func TestThePagesOnRebootingAndOnANewGolemWorkAsPasted(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/etc/golem/host/main.hcl", "name = \"host\"\nfile \"/etc/motd\" { content = \"hello\" }\n")
	m.Write("/run/reboot-required", "")
	// The terminal dies with the host, so the reboot waits for the end of the paste.
	m.Unit("pasting.service", "[Service]\nRemainAfterExit=yes\nExecStop=sh -c 'until [ -e /run/pasted ]; do sleep 0.1; done'\n")
	m.Must("systemctl", "start", "pasting.service")
	apply, history, _ := strings.Cut(openPage(t, "../../docs/rebooting.md").snippet("reboot"), "\n")
	harness.Says(t, paste(m, "cd /etc/golem/host\n"+apply), "golem will reboot this host")
	m.Write("/run/pasted", "")
	m.ComeBack()
	m.Until("the history has the checks", func() bool { return strings.Contains(paste(m, history), "passed") })
	harness.Says(t, paste(m, openPage(t, "../../docs/upgrading.md").snippet("plan")), "No changes.")
}
