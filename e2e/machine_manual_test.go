package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/steady"
)

// withAnsible reports whether this run installs Ansible, which takes longer than the rest of the manual.
func withAnsible() bool { return steady.Soaking || os.Getenv("GOLEM_ANSIBLE") != "" }

// ansiblePackage returns the smallest package of this release that has ansible-playbook.
func ansiblePackage() string {
	if treeRecipe.suite == "bullseye" {
		return "ansible"
	}
	return "ansible-core"
}

// TestTheManualWorksAsPasted is a new user with the package and the manual: a web server, a bad release and its rollback, the
// recipes for users of Ansible, and a secret that the timer applies. Each page continues on the host that the last one left.
func TestTheManualWorksAsPasted(t *testing.T) {
	t.Parallel()
	m := serverHost(t)
	m.installPackage(t)
	for _, page := range []struct {
		name   string
		follow func(*testing.T, *machine, *manualPage)
	}{
		{"README.md", followREADME},
		{"docs/troubleshooting.md", followTroubleshooting},
		{"docs/ansible.md", followAnsible},
		{"docs/secrets.md", followSecrets},
		{"docs/commands.md", followCommands},
	} {
		t.Run(page.name, func(t *testing.T) {
			own := *m
			own.t = t
			page.follow(t, &own, openPage(t, "../"+page.name))
		})
	}
}

// followREADME sets up, changes, rolls back and destroys the web server on a fresh host. Then it applies the scroll again over a
// running nginx, for the plan on the first screen.
func followREADME(t *testing.T, m *machine, p *manualPage) {
	t.Helper()
	// The targets have tests of their own, and make test runs this one.
	for _, target := range regexp.MustCompile(`\bmake (\w+)`).FindAllStringSubmatch(p.snippet("make"), -1) {
		if out, err := exec.Command("make", "--dry-run", "-C", "..", target[1]).CombinedOutput(); err != nil {
			t.Errorf("make %s: %v\n%s", target[1], err, out)
		}
	}
	scroll, lines := p.snippet("scroll"), strings.Split(strings.TrimSpace(p.snippet("commands")), "\n")
	if len(lines) != 6 {
		t.Fatalf("README.md has other commands than this test knows: %q", lines)
	}
	m.write("/root/web.hcl", scroll)
	found := m.print()
	saysAll(t, m.paste(lines[0]), "+ apt:nginx-light", "+ process:backup", "Checks")
	m.paste(lines[1])
	says(t, m.page(8080), "<h1>Hello from ")
	says(t, m.sh("systemctl start backup.service; tar -tzf /var/backups/www.tgz; rm /var/backups/www.tgz"), "srv/www/index.html")
	m.paste(lines[2] + "\n" + lines[3])
	says(t, m.page(8080), "<h1>Welcome to ")
	m.paste(lines[4])
	says(t, m.page(8080), "<h1>Hello from ")
	m.paste(lines[5])
	saysAll(t, m.paste(p.snippet("try")), "cron.service", "Applied as revision 1")
	m.sh("rm -f /run/crond.pid /run/crond.reboot") // the daemon wrote them, not the command
	isScroll := func(line string) bool { return strings.HasPrefix(line, `"/root/web.hcl"`) }
	if diff := difference(slices.DeleteFunc(found, isScroll), slices.DeleteFunc(m.print(), isScroll)); diff != "" {
		t.Errorf("after the README's commands, the host is not as it was:\n%s", diff)
	}

	m.sh("rm -r /var/lib/golem; apt-get install -y nginx-light sudo 2>&1")
	m.must("mkdir", "-p", "/var/lib/systemd/timers", "/etc/systemd/system/timers.target.wants") // as on a host with Debian's own timers
	m.write("/root/web.hcl", scroll)
	m.paste(lines[1])
	const command = "golem plan --destroy --brief web.hcl"
	plan := "# " + command + "\n" + m.paste(command)
	saysAll(t, plan, "stop backup.timer", "service:nginx.service forget")
	from, to, err := block(p.text, "<!-- plan")
	m.check(err)
	p.taken[p.text[from:to]] = true
	if *updateDocs {
		m.check(os.WriteFile("../README.md", []byte(p.text[:from]+plan+p.text[to:]), 0o644))
	} else if p.text[from:to] != plan {
		t.Errorf("README.md shows another plan than golem prints; -update-docs writes it anew. golem prints:\n%s", plan)
	}
}

// followTroubleshooting breaks the README's web server in each way that the page has a cure for.
func followTroubleshooting(t *testing.T, m *machine, p *manualPage) {
	t.Helper()
	scroll := m.read("/root/web.hcl")
	m.write("/root/web.hcl", strings.Replace(scroll, "listen", "lisen", 1)+"policy {\n  retry {\n    max_attempts = 1\n  }\n}\n")
	m.golem(3, "apply", "--auto-approve", "/root/web.hcl")
	saysAll(t, m.paste(p.snippet("look")), "rolled back", `unknown directive "lisen"`, "0 on the host")

	m.write("/root/web.hcl", strings.Replace(scroll, "Hello from", "Broken on", 1))
	m.golem(0, "apply", "--auto-approve", "/root/web.hcl")
	m.paste(p.snippet("rollback"))
	says(t, m.page(8080), "<h1>Hello from ")

	const killer = "  command \"kill\" {\n    run  = [\"sh\", \"-c\", \"kill -KILL $(cat /run/golem.pid)\"]\n    undo = [\"true\"]\n  }\n  service "
	m.write("/root/web.hcl", strings.NewReplacer("Hello from", "Half of", "  service ", killer).Replace(scroll))
	m.run("sh", "-c", "echo $$ >/run/golem.pid; exec golem apply --auto-approve /root/web.hcl")
	says(t, m.page(8080), "<h1>Half of ")
	m.paste(p.snippet("recover"))
	says(t, m.page(8080), "<h1>Hello from ")

	m.write("/root/web.hcl", scroll)
	m.write("/srv/www/index.html", "by hand\n")
	m.golem(0, "apply", "--auto-approve", "/root/web.hcl")
	m.paste(p.snippet("backups"))
	says(t, m.read("/root/edited"), "by hand")

	m.paste(p.snippet("backup"))
	m.must("rm", "-r", "/var/lib/golem")
	says(t, m.paste(p.snippet("restore")), "No drift.")
	m.golem(0, "destroy", "--auto-approve", "--name", "web")
	if m.exists("/srv/www") {
		t.Error("the restored journal did not undo the scroll")
	}
}

// followAnsible applies the page's recipes as one scroll, and tries a playbook.
func followAnsible(t *testing.T, m *machine, p *manualPage) {
	t.Helper()
	var scroll strings.Builder
	for _, found := range fencedBlock.FindAllStringSubmatch(p.text, -1) {
		if found[1] == "hcl" {
			scroll.WriteString(found[2])
			p.taken[found[2]] = true
		}
	}
	m.write("/root/recipes/main.hcl", scroll.String())
	m.write("/root/recipes/site.conf.tftpl", p.snippet("template"))
	m.write("/root/recipes/public/index.html", "<h1>Copied</h1>\n")
	m.write("/root/recipes/public/css/site.css", "h1 {}\n")
	m.golem(0, "apply", "--auto-approve", "/root/recipes")
	says(t, m.page(8081), "<h1>Copied</h1>")
	says(t, m.read("/srv/www/css/site.css"), "h1 {}")
	says(t, m.sh("systemctl start clean.service; systemctl list-timers"), "clean.timer")
	says(t, m.read("/etc/sudoers.d/deploy"), "NOPASSWD")
	m.golem(0, "destroy", "--auto-approve", "/root/recipes")

	try, untry := p.snippet("try"), p.snippet("untry")
	t.Run("playbook", func(t *testing.T) {
		if !withAnsible() {
			t.Skip("make soak and GOLEM_ANSIBLE=1 install Ansible")
		}
		own := *m
		own.t = t
		own.must("apt-get", "install", "-y", "--no-install-recommends", ansiblePackage())
		own.write("/root/site.yml", "- hosts: all\n  tasks:\n    - copy: {dest: /etc/motd, content: by ansible}\n    - user: {name: deploy}\n")
		found := own.print()
		saysAll(t, own.paste(try), "/etc/motd", "deploy")
		says(t, own.read("/etc/motd"), "by ansible")
		own.paste(untry)
		own.same("after the playbook's undo", found)
	})
}

// followSecrets goes from a new key to a timer that applies an edited secret.
func followSecrets(t *testing.T, m *machine, p *manualPage) {
	t.Helper()
	m.paste(p.snippet("key"))
	m.paste(p.snippet("encrypt"))
	m.write("/etc/golem/host/main.hcl", p.snippet("scroll"))
	shown := m.paste(p.snippet("apply"))
	says(t, m.read("/etc/app/token"), "change me")
	m.paste(p.snippet("edit"), "EDITOR=sed -i s/change.me/hunter2000/")
	m.paste(p.snippet("timer"))
	says(t, m.read("/etc/app/token"), "hunter2000")
	says(t, m.enabled("golem.timer"), "enabled")
	shown += m.sh("journalctl -u golem.service; cat /etc/golem/host/* /dev/shm/tmp.* 2>&1 || true")
	if strings.Contains(shown, "change me") || strings.Contains(shown, "hunter2000") {
		t.Errorf("a secret is readable:\n%s", shown)
	}
	m.golem(0, "fmt", "--check", "/etc/golem/host")

	m.golem(0, "rollback", "--auto-approve", "--name", "host") // without a key, as the page says
	says(t, m.read("/etc/app/token"), "change me")
	m.golem(0, "destroy", "--auto-approve", "--name", "host")
}
