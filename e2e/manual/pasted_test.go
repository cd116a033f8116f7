package manual

import (
	"os/exec"
	"regexp"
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
		{"docs/undo.md", followUndo},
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

// followREADME sets up the web server on a fresh host, and makes the typing mistake.
func followREADME(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	// The targets have tests of their own, and make test-hosts runs this one.
	for _, target := range regexp.MustCompile(`\bmake (\w+)`).FindAllStringSubmatch(p.snippet("make")+p.snippet("install"), -1) {
		if out, err := exec.Command("make", "--dry-run", "-C", "../..", target[1]).CombinedOutput(); err != nil {
			t.Errorf("make %s: %v\n%s", target[1], err, out)
		}
	}
	m.Write("/root/blocks/main.hcl", `name = "blocks"`+"\n"+p.snippet("blocks"))
	m.Write("/root/blocks/token.tftpl", "${token}")
	m.Write("/root/blocks/ada.pub", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJx0vXq0n5q8bQnX3eYt5g6rVh8b0Yd2n9u3kQw1cM7p ada@desk\n")
	harness.Says(t, m.Golem(0, "validate", "--var", "token=a secret", "/root/blocks").Stdout, "valid")
	m.Write("/root/web.hcl", p.snippet("scroll"))
	replay(m, p.snippet("plan"), 0)
	paste(m, "golem apply web.hcl")
	replay(m, p.snippet("mistake"), 3)
	harness.Says(t, m.Page(8080), "<h1>Hello from ")
	harness.Says(t, m.Read("/etc/nginx/conf.d/site.conf"), "listen")
	paste(m, "sed -i 's/lisen/listen/; s,root /srv/www,root /srv/ww,' web.hcl")
	harness.Says(t, m.Golem(3, "apply", "--auto-approve", "/root/web.hcl").Stdout, "rolled back")
	harness.Says(t, m.Page(8080), "<h1>Hello from ")
	m.Write("/root/web.hcl", p.snippet("scroll"))
	replay(m, p.snippet("mistake"), 3) // the later pages look at this failure
}

// followModules puts a server together from the modules of golem add.
func followModules(t *testing.T, m *machine.Machine, lines string) {
	t.Helper()
	harness.SaysAll(t, paste(m, lines), "A block that uses it goes to standard output.", "+ file:/etc/nginx/conf.d/example.org.conf create")
	const ask = `printf 'GET / HTTP/1.0\r\nHost: example.org\r\n\r\n' | openssl s_client -quiet -connect 127.0.0.1:443 -servername example.org ` +
		`-verify_return_error -verify_hostname example.org -CAfile /etc/certificates/example.org/current/fullchain.pem 2>&1 || true`
	harness.Says(t, m.Sh(ask), "Welcome to nginx")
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

// followTroubleshooting begins after the README's typing mistake, and breaks that server in each other way that the page has a cure for.
func followTroubleshooting(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	scroll := strings.Replace(m.Read("/root/web.hcl"), "lisen", "listen", 1)
	harness.SaysAll(t, paste(m, p.snippet("look")), "rolled back", `unknown directive "lisen"`, "0 on the host")

	m.Write("/root/web.hcl", strings.Replace(scroll, "Hello from", "Broken on", 1))
	m.Golem(0, "apply", "--auto-approve", "/root/web.hcl")
	paste(m, p.snippet("rollback"))
	harness.Says(t, m.Page(8080), "<h1>Hello from ")

	const killer = "  command \"kill\" {\n    run  = [\"sh\", \"-c\", \"kill -KILL $(cat /run/golem.pid)\"]\n    undo = [\"true\"]\n  }\n  service "
	m.Write("/root/web.hcl", strings.NewReplacer("Hello from", "Half of", "service ", killer).Replace(scroll))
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
	m.Must("apt-get", "install", "-y", "nginx-light", "sudo")
	var scroll strings.Builder
	recipes := harness.ReadPage(t, "../../docs/software.md") + harness.ReadPage(t, "../../docs/base-system.md")
	scroll.WriteString(harness.Snippet(t, recipes, "copy") + harness.Snippet(t, recipes, "timer"))
	for _, found := range fencedBlock.FindAllStringSubmatch(p.text, -1) {
		if found[1] == "hcl" && !p.taken[found[2]] {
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
	paste(m, p.snippet("encrypt"), "EDITOR=true")
	harness.Says(t, m.Sh("cd /etc/golem/host; age -d -i ../key.txt secrets.auto.vars.hcl; rm secrets.auto.vars.hcl"), "from a scan")
	m.Write("/usr/local/bin/types", `echo 'api_token = "change me"' >"$1"`)
	paste(m, p.snippet("encrypt"), "EDITOR=sh /usr/local/bin/types")
	m.Must("rm", "/usr/local/bin/types")
	m.Write("/etc/golem/host/main.hcl", p.snippet("scroll"))
	harness.Says(t, m.Golem(1, "apply", "--auto-approve", "/etc/golem/host").Stderr, "it is encrypted, and no key was given")
	shown := paste(m, p.snippet("apply"))
	harness.Says(t, m.Read("/etc/app/token"), "change me")
	paste(m, p.snippet("edit"), "EDITOR=sed -i s/change.me/hunter2000/")
	p.snippet("git") // the merges of e2e/cli run with these settings
	paste(m, p.snippet("timer"))
	harness.Says(t, m.Read("/etc/app/token"), "hunter2000")
	harness.Says(t, m.Run("runuser", "-u", "nobody", "cat", "/etc/app/token").Stderr, "Permission denied")
	harness.Hides(t, "hunter2000", m.Run("runuser", "-u", "nobody", "--", "grep", "-rs", "hunter2000", "/etc", "/var/lib", "/var/log", "/run", "/tmp").Stdout)
	harness.Says(t, m.Enabled("golem.timer"), "enabled")
	shown += m.Sh("journalctl -u golem.service; cat /etc/golem/host/* /dev/shm/golem-vars-*/* 2>&1 || true")
	if strings.Contains(shown, "change me") || strings.Contains(shown, "hunter2000") {
		t.Errorf("a secret is readable:\n%s", shown)
	}
	m.Golem(0, "fmt", "--check", "/etc/golem/host")

	m.Golem(0, "rollback", "--auto-approve", "--name", "host") // without a key, as the page says
	harness.Says(t, m.Read("/etc/app/token"), "change me")
	harness.Says(t, paste(m, p.snippet("purge")), "A rollback of host no longer reaches")
	m.Sh("! grep -rq hunter2000 /var/lib/golem")
	m.Golem(0, "destroy", "--auto-approve", "--name", "host")

	const env = `name = "env"
file "/etc/app.env" { content = "WORKERS=4\nDEBUG=0\nDB=app:${sensitive("hunter2000")}@db1\n" }`
	m.Write("/tmp/env.hcl", env)
	m.Golem(0, "apply", "--auto-approve", "/tmp/env.hcl")
	m.Write("/tmp/env.hcl", strings.NewReplacer("=4", "=40", "db1", "db2").Replace(env))
	harness.Says(t, m.Golem(0, "plan", "/tmp/env.hcl").Stdout, p.snippet("diff"))
	m.Golem(0, "destroy", "--auto-approve", "/tmp/env.hcl")
}
