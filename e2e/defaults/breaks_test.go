package defaults

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const nginxSite = "/etc/nginx/conf.d/site.conf"

func TestTheLeafAtFaultIsUndoneAndABreakIsRemembered(t *testing.T) {
	t.Parallel()
	m := serversHost(t, "nginx")
	m.Write("/srv/www/index.html", "hello\n")
	m.Rules(
		machine.Rule{Name: "TheLeafWhoseFileATestNamesIsUndone", Test: testNamedFile},
		machine.Rule{Name: "TheOnlyLeafThatChangedIsUndoneForAnotherScrollsCheck", Test: testOnlyLeaf},
		machine.Rule{Name: "AnIdleApplyAndStatusFailWhileABreakLasts", Test: testRememberedBreak},
		machine.Rule{Name: "ABreakIsRememberedOverSSHUntilItsRollback", Test: testBreakOverSSH},
		machine.Rule{Name: "ABreakBlocksNoLaterScroll", Test: testBreakAndSeveralScrolls},
	)
}

func testNamedFile(t *testing.T, m *machine.Machine) {
	const typo = "/etc/ssh/sshd_config.d/typo.conf"
	m.Must("systemctl", "start", "ssh")
	m.Declare(leaf("ssh", file(typo, "PasswordAuthentification no\n")) + leaf("motd", file("/etc/motd", "hello\n")))
	harness.SaysAll(t, m.ApplyFails(3), "rolled back  ssh", "config:sshd", "done         motd")
	m.Holds("/etc/motd", "hello\n")
	m.Must("systemctl", "restart", "ssh")
}

func site(root string) string {
	return file(nginxSite, "server { listen 8080; root "+root+"; }\n") + service("nginx", "reload", nginxSite)
}

// applyWatcher applies a second scroll, which only checks the site.
func applyWatcher(m *machine.Machine) {
	m.Write("/root/watcher/main.hcl", "name = \"watcher\"\n"+file("/etc/watcher", "")+checkPort(8080))
	m.Golem(0, "apply", "--auto-approve", "/root/watcher")
	m.T.Cleanup(func() { m.Run("golem", "destroy", "--auto-approve", "--name", "watcher") })
}

func testOnlyLeaf(t *testing.T, m *machine.Machine) {
	m.Declare(site("/srv/www"))
	m.Apply()
	applyWatcher(m)
	m.Declare(site("/srv/ww"))
	harness.SaysAll(t, m.ApplyFails(3), "rolled back  web", "scroll watcher: check http", `"check:watcher"`)
	wantAnswer(m, 8080, "after the undo")
}

func testRememberedBreak(t *testing.T, m *machine.Machine) {
	declare := func(policy, root, motd string) {
		m.Declare(policy + leaf("site", site(root)) + leaf("motd", file("/etc/motd", motd)) + leaf("probe", file("/etc/probe", ""), checkPort(8080)))
	}
	declare("", "/srv/www", "1")
	m.Apply()
	declare("", "/srv/ww", "2")
	m.ApplyFails(3)
	m.ApplyFails(3)
	m.Golem(0, "rollback", "--auto-approve", machine.Site)
	wantAnswer(m, 8080, "after the rollback")
	harness.Says(t, m.ApplyFails(3), "The host is worse")
	ways := []string{"broke scroll web, leaf probe: check http", "correct the scroll", "golem rollback --name web --to", `"check:probe"`}
	for range 2 { // the second run would use a cached plan
		harness.SaysAll(t, m.Golem(3, "apply", "--auto-approve", "--quiet", machine.Site).Stdout, ways...)
	}
	harness.SaysAll(t, m.Golem(3, "status").Stdout, ways...)
	harness.Says(t, m.Plan(), "An earlier run broke a check")
	harness.SaysAll(t, m.Golem(3, "apply", "--auto-approve", "--json", machine.Site).Stdout, `"outcome":"partial"`, `"broken":[{`)

	declare("", "/srv/ww", "3")
	if said := m.Apply().Stdout; !strings.Contains(said, "Still broken") || strings.Contains(said, "worse") {
		t.Errorf("a run that breaks nothing says:\n%s", said)
	}
	m.Golem(3, "status")
	m.ApplyFails(3)
	harness.Says(t, m.Golem(0, "rollback", "--auto-approve", machine.Site).Stdout, "left nothing to roll back") // the newest release is good
	m.Holds("/etc/motd", "3")
	m.Must("ln", "-s", "www", "/srv/ww") // a correction by hand
	m.Golem(0, "status")
	m.Must("rm", "/srv/ww")

	declare(`policy { ignore_checks = ["check:probe"] }`+"\n", "/srv/ww", "3")
	m.Apply()
	m.Golem(0, "status")
}

func testBreakAndSeveralScrolls(t *testing.T, m *machine.Machine) {
	m.Write("/root/fleet/golem.hosts.hcl", "host \""+strings.TrimSpace(m.Must("hostname"))+"\" {\n  scrolls = [\"./base\", \"./app\"]\n}\n")
	m.Write("/root/fleet/base/main.hcl", "name = \"base\"\n"+file("/etc/base", ""))
	apply := func(code int, root, motd string) string {
		m.Write("/root/fleet/app/main.hcl", "name = \"app\"\n"+leaf("site", site(root))+leaf("motd", file("/etc/motd", motd))+leaf("probe", file("/etc/probe", ""), checkPort(8080)))
		return m.Golem(code, "apply", "--auto-approve", "/root/fleet").Stdout
	}
	apply(0, "/srv/www", "1")
	apply(3, "/srv/ww", "2")
	if said := apply(3, "/srv/ww", "2"); strings.Count(said, "Still broken") != 1 {
		t.Errorf("a run with nothing to do says:\n%s", said)
	}
	apply(0, "/srv/www", "2")
	wantAnswer(m, 8080, "after the correction")
	m.Golem(0, "status")
}

func testBreakOverSSH(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir -p /root/.ssh; cd /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys\n" +
		"echo 'StrictHostKeyChecking no' >config; systemctl start ssh")
	golem := func(code int, args ...string) string {
		return m.Golem(code, append([]string{"--on", "root@127.0.0.1"}, args...)...).Stdout
	}
	apply := func(code int, root, motd string) string {
		m.Declare(leaf("site", site(root)) + leaf("motd", file("/etc/motd", motd)) + leaf("probe", file("/etc/probe", ""), checkPort(8080)))
		return golem(code, "apply", "--auto-approve", machine.Site)
	}
	apply(0, "/srv/www", "1")
	apply(3, "/srv/ww", "2")
	harness.SaysAll(t, apply(3, "/srv/ww", "2"), "broke scroll web, leaf probe", "golem rollback")
	harness.Says(t, golem(3, "status"), "broke scroll web, leaf probe")
	golem(0, "rollback", "--auto-approve", "--name", "web")
	wantAnswer(m, 8080, "after the rollback")
	golem(0, "status")
}
