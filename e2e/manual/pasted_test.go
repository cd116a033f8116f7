package manual

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestTheManualWorksAsPasted is a new user with the package and the manual: a web server, a bad release and its rollback, the
// recipes for users of Ansible, and a secret that the timer applies. Each page continues on the host that the last one left.
func TestTheManualWorksAsPasted(t *testing.T) {
	t.Parallel()
	m := machine.ServerHost(t)
	installPackage(m, t)
	for _, page := range []struct {
		name   string
		follow func(*testing.T, *machine.Machine, *manualPage)
	}{
		{"README.md", followREADME},
		{"docs/troubleshooting.md", followTroubleshooting},
		{"docs/ansible.md", followAnsible},
		{"docs/secrets.md", followSecrets},
		{"docs/plan-files.md", followPlanFiles},
		{"docs/commands.md", followCommands},
		{"docs/adopt.md", followAdopt},
		{"docs/journal.md", followJournal},
		{"docs/try.md", followTry},
	} {
		t.Run(page.name, func(t *testing.T) {
			own := *m
			own.T = t
			page.follow(t, &own, openPage(t, "../../"+page.name))
		})
	}
}

// followREADME sets up, changes, rolls back and destroys the web server on a fresh host. Then it applies the scroll again over a
// running nginx, for the plan on the first screen.
func followREADME(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	// The targets have tests of their own, and make test-hosts runs this one.
	for _, target := range regexp.MustCompile(`\bmake (\w+)`).FindAllStringSubmatch(p.snippet("make"), -1) {
		if out, err := exec.Command("make", "--dry-run", "-C", "../..", target[1]).CombinedOutput(); err != nil {
			t.Errorf("make %s: %v\n%s", target[1], err, out)
		}
	}
	scroll, lines := p.snippet("scroll"), strings.Split(strings.TrimSpace(p.snippet("commands")), "\n")
	if len(lines) != 6 {
		t.Fatalf("README.md has other commands than this test knows: %q", lines)
	}
	m.Write("/root/web.hcl", scroll)
	found := m.Print()
	harness.SaysAll(t, paste(m, lines[0]), "+ apt:nginx-light", "+ process:backup", "Checks")
	paste(m, lines[1])
	harness.Says(t, m.Page(8080), "<h1>Hello from ")
	harness.Says(t, m.Sh("systemctl start backup.service; tar -tzf /var/backups/www.tgz; rm /var/backups/www.tgz"), "srv/www/index.html")
	paste(m, lines[2]+"\n"+lines[3])
	harness.Says(t, m.Page(8080), "<h1>Welcome to ")
	paste(m, lines[4])
	harness.Says(t, m.Page(8080), "<h1>Hello from ")
	paste(m, lines[5])
	harness.SaysAll(t, paste(m, p.snippet("try")), "cron.service", "Applied as revision 1")
	m.Sh("rm -f /run/crond.pid /run/crond.reboot") // the daemon wrote them, not the command
	isScroll := func(line string) bool { return strings.HasPrefix(line, `"/root/web.hcl"`) }
	if diff := harness.Difference(slices.DeleteFunc(found, isScroll), slices.DeleteFunc(m.Print(), isScroll)); diff != "" {
		t.Errorf("after the README's commands, the host is not as it was:\n%s", diff)
	}

	followModules(t, p.snippet("modules"))
	followPatchDayAndScan(t, p)

	m.Sh("rm -r /var/lib/golem; apt-get install -y nginx-light sudo 2>&1")
	m.Must("mkdir", "-p", "/var/lib/systemd/timers", "/etc/systemd/system/timers.target.wants") // as on a host with Debian's own timers
	m.Write("/root/web.hcl", scroll)
	paste(m, lines[1])
	const command = "golem plan --destroy --brief web.hcl"
	plan := "# " + command + "\n" + paste(m, command)
	harness.SaysAll(t, plan, "stop backup.timer", "service:nginx.service forget")
	from, to, err := harness.MarkedBlock(p.text, "<!-- plan")
	m.Check(err)
	p.taken[p.text[from:to]] = true
	if *updateDocs {
		m.Check(os.WriteFile("../../README.md", []byte(p.text[:from]+plan+p.text[to:]), 0o644))
	} else if p.text[from:to] != plan {
		t.Errorf("README.md shows another plan than golem prints; -update-docs writes it anew. golem prints:\n%s", plan)
	}
}

// followModules puts a server together on a host of its own, since the certificate's key outlives a destroy.
func followModules(t *testing.T, lines string) {
	t.Helper()
	m := machine.ServerHost(t)
	paste(m, lines)
	const ask = `printf 'GET / HTTP/1.0\r\nHost: example.org\r\n\r\n' | openssl s_client -quiet -connect 127.0.0.1:443 -servername example.org ` +
		`-verify_return_error -verify_hostname example.org -CAfile /etc/certificates/example.org/current/fullchain.pem 2>&1 || true`
	harness.Says(t, m.Sh(ask), "Server: nginx")
	harness.Says(t, m.Must("nft", "list", "table", "inet", "golem"), "proto-dst 443 accept")
}

// followPatchDayAndScan has a host that was set up by hand. It upgrades a package, and then changes a setting through the scan's scroll.
func followPatchDayAndScan(t *testing.T, p *manualPage) {
	t.Helper()
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "tool", Version: "1"})
	m.Must("apt-get", "install", "-qy", "tool")
	m.RepoDrop("tool", "1")
	m.Repo(machine.Package{Name: "tool", Version: "2"})
	harness.SaysAll(t, paste(m, p.snippet("upgrade")), "1 upgraded", "1 downgraded")
	m.Has("tool=1")

	m.Write("/etc/app.conf", "colour = red\n")
	harness.SaysAll(t, paste(m, p.snippet("scan")), "nothing changes on the host", "Applied as revision 1")
	paste(m, "sed -i 's/colour = red/colour = blue/' host/main.hcl; golem apply host")
	m.Holds("/etc/app.conf", "colour = blue\n")
}

// followTroubleshooting breaks the README's web server in each way that the page has a cure for.
func followTroubleshooting(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	scroll := m.Read("/root/web.hcl")
	m.Write("/root/web.hcl", strings.Replace(scroll, "listen", "lisen", 1))
	m.Golem(3, "apply", "--auto-approve", "/root/web.hcl")
	harness.SaysAll(t, paste(m, p.snippet("look")), "rolled back", `unknown directive "lisen"`, "0 on the host")

	m.Write("/root/web.hcl", strings.Replace(scroll, "Hello from", "Broken on", 1))
	m.Golem(0, "apply", "--auto-approve", "/root/web.hcl")
	paste(m, p.snippet("rollback"))
	harness.Says(t, m.Page(8080), "<h1>Hello from ")

	const killer = "  command \"kill\" {\n    run  = [\"sh\", \"-c\", \"kill -KILL $(cat /run/golem.pid)\"]\n    undo = [\"true\"]\n  }\n  service "
	m.Write("/root/web.hcl", strings.NewReplacer("Hello from", "Half of", "  service ", killer).Replace(scroll))
	m.Run("sh", "-c", "echo $$ >/run/golem.pid; exec golem apply --auto-approve /root/web.hcl")
	harness.Says(t, m.Page(8080), "<h1>Half of ")
	paste(m, p.snippet("recover"))
	harness.Says(t, m.Page(8080), "<h1>Hello from ")

	m.Write("/root/web.hcl", scroll)
	m.Write("/srv/www/index.html", "by hand\n")
	m.Golem(0, "apply", "--auto-approve", "/root/web.hcl")
	paste(m, p.snippet("backups"))
	harness.Says(t, m.Read("/root/edited"), "by hand")

	paste(m, p.snippet("backup"))
	m.Must("rm", "-r", "/var/lib/golem")
	harness.Says(t, paste(m, p.snippet("restore")), "No drift.")
	m.Golem(0, "destroy", "--auto-approve", "--name", "web")
	if m.Exists("/srv/www") {
		t.Error("the restored journal did not undo the scroll")
	}
}

// followAnsible applies the page's recipes as one scroll, and tries a playbook.
func followAnsible(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	var scroll strings.Builder
	for _, found := range fencedBlock.FindAllStringSubmatch(p.text, -1) {
		if found[1] == "hcl" {
			scroll.WriteString(found[2])
			p.taken[found[2]] = true
		}
	}
	m.Write("/root/recipes/main.hcl", scroll.String())
	m.Write("/root/recipes/site.conf.tftpl", p.snippet("template"))
	m.Write("/root/recipes/public/index.html", "<h1>Copied</h1>\n")
	m.Write("/root/recipes/public/css/site.css", "h1 {}\n")
	m.Golem(0, "apply", "--auto-approve", "/root/recipes")
	harness.Says(t, m.Page(8081), "<h1>Copied</h1>")
	harness.Says(t, m.Read("/srv/www/css/site.css"), "h1 {}")
	harness.Says(t, m.Sh("systemctl start clean.service; systemctl list-timers"), "clean.timer")
	harness.Says(t, m.Read("/etc/sudoers.d/deploy"), "NOPASSWD")
	m.Golem(0, "destroy", "--auto-approve", "/root/recipes")

	try, untry := p.snippet("try"), p.snippet("untry")
	t.Run("playbook", func(t *testing.T) {
		if !machine.WithAnsible() {
			t.Skip("make release-test PARTS=programs and GOLEM_ANSIBLE=1 install Ansible")
		}
		own := *m
		own.T = t
		own.Must("apt-get", "install", "-y", "--no-install-recommends", machine.AnsiblePackage())
		own.Write("/root/site.yml", "- hosts: all\n  tasks:\n    - copy: {dest: /etc/motd, content: by ansible}\n    - user: {name: deploy}\n")
		found := own.Print()
		harness.SaysAll(t, paste(&own, try), "/etc/motd", "deploy")
		harness.Says(t, own.Read("/etc/motd"), "by ansible")
		paste(&own, untry)
		own.Same("after the playbook's undo", found)
	})
}

// followSecrets goes from a new key to a timer that applies an edited secret.
func followSecrets(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	paste(m, p.snippet("key"))
	m.Write("/etc/golem/host/secrets.auto.vars.hcl", "api_token = \"from a scan\"\n")
	paste(m, "cd /etc/golem/host\n"+p.snippet("encrypt a file"))
	harness.Says(t, m.Sh("cd /etc/golem/host; age -d -i ../key.txt secrets.auto.vars.hcl; rm secrets.auto.vars.hcl"), "from a scan")
	paste(m, p.snippet("encrypt"))
	m.Write("/etc/golem/host/main.hcl", p.snippet("scroll"))
	shown := paste(m, p.snippet("apply"))
	harness.Says(t, m.Read("/etc/app/token"), "change me")
	paste(m, p.snippet("edit"), "EDITOR=sed -i s/change.me/hunter2000/")
	paste(m, p.snippet("timer"))
	harness.Says(t, m.Read("/etc/app/token"), "hunter2000")
	harness.Says(t, m.Enabled("golem.timer"), "enabled")
	shown += m.Sh("journalctl -u golem.service; cat /etc/golem/host/* /dev/shm/tmp.* 2>&1 || true")
	if strings.Contains(shown, "change me") || strings.Contains(shown, "hunter2000") {
		t.Errorf("a secret is readable:\n%s", shown)
	}
	m.Golem(0, "fmt", "--check", "/etc/golem/host")

	m.Golem(0, "rollback", "--auto-approve", "--name", "host") // without a key, as the page says
	harness.Says(t, m.Read("/etc/app/token"), "change me")
	m.Golem(0, "destroy", "--auto-approve", "--name", "host")
}
