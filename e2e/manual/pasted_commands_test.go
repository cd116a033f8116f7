package manual

import (
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// followPlanFiles begins with an empty journal, and leaves the scroll "web" applied.
func followPlanFiles(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	m.Sh("systemctl disable --now golem.timer; rm -r /root/web.hcl /var/lib/golem /etc/golem/host/*; echo old >/etc/motd; echo old >/etc/issue")
	m.Write("/root/web.hcl", `name = "web"
scroll "nginx" {
  file "/etc/site.conf" { content = "one" }
  service "dbus.service" { state = "running" }
}
scroll "login" {
  file "/etc/motd" { content = "one" }
}
`)
	paste(m, p.snippet("saved"))
	harness.Says(t, m.Read("/etc/motd"), "one")
}

// followCommands continues with the scroll "web". "web1" is the host itself, by its own sshd, also for the examples of golem --help.
func followCommands(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	harness.SaysAll(t, paste(m, p.snippet("daily")), "No changes.", "web@1", "--commit")
	m.Sh("sed -i s/one/two/ /root/web.hcl")
	paste(m, p.snippet("target"))
	harness.Says(t, m.Read("/etc/site.conf")+" "+m.Read("/etc/motd"), "two old")

	harness.Says(t, paste(m, p.snippet("console")), `"10.0.0.5"`)

	m.Sh(`mkdir -p /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
printf 'Host web1\n  HostName 127.0.0.1\n  StrictHostKeyChecking accept-new\n' >/root/.ssh/config; systemctl start ssh`)
	m.Write("/etc/golem/host/main.hcl", `file "/etc/reported" { content = "" }`)
	harness.Says(t, paste(m, p.snippet("report")), "All done")
	for _, line := range helpExamples(t, "") {
		if needsSystemd(line) {
			paste(m, line)
		}
	}
	m.Holds("/etc/motd", "two")
	m.Must("rm", "-r", "/root/host")
}

// followUndo confirms a change by ssh, and then undoes the scroll "web" step by step.
func followUndo(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	m.Write("/etc/golem/host/main.hcl", `file "/etc/confirmed" { content = "" }`)
	harness.SaysAll(t, paste(m, p.snippet("confirm")), "Applied as revision 2", "Confirmed")

	m.Sh("sed -i s/two/three/ /root/web.hcl; golem apply --auto-approve /root/web.hcl")
	rollback, destroy, _ := strings.Cut(p.snippet("undo"), "\n")
	paste(m, rollback)
	m.Holds("/etc/motd", "two")
	paste(m, destroy)
	m.Holds("/etc/motd", "old\n")
	if m.Exists("/etc/site.conf") {
		t.Error("the destroy left /etc/site.conf")
	}
}

// followAdopt makes the scroll "web" anew from what is on the host.
func followAdopt(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	m.Write("/root/web.hcl", "name = \"web\"\n")
	m.Write("/etc/app.json", `{"log": {"level": "info"}}`)
	paste(m, p.snippet("adopt"))
	harness.Says(t, m.Golem(0, "plan", "/root/web.hcl").Stdout, "No changes. 3 glyphs match")
	harness.SaysAll(t, paste(m, p.snippet("scan")), "golem wrote host/main.hcl", "Plan: nothing changes on the host")
}

// followJournal continues with the adopted /etc/motd.
func followJournal(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	harness.SaysAll(t, paste(m, p.snippet("look")), "rollback", "file:/etc/issue")
	paste(m, p.snippet("forget"))
	m.Golem(1, "state", "show", "file:/etc/issue")
	m.Holds("/etc/issue", "old\n")
	paste(m, p.snippet("move"))
	harness.Says(t, m.Golem(0, "state", "list", "--name", "base").Stdout, "file:/etc/motd")
	paste(m, p.snippet("prune"))

	key := strings.Repeat("5a", 32)
	m.Sh("echo " + key + " | golem state key import -; age-keygen -y /etc/golem/key.txt >/root/recipients.txt")
	paste(m, p.snippet("key"))
	harness.Says(t, m.Sh("age -d -i /etc/golem/key.txt /root/web1.key.age"), key)
}

// followTry tries the three commands of the page, and undoes them.
func followTry(t *testing.T, m *machine.Machine, p *manualPage) {
	t.Helper()
	m.Sh("apt-get purge -y --autoremove 'nginx*' >/dev/null; apt-get install -y make sudo >/dev/null")
	m.Write("/root/Makefile", "install:\n\ttouch /usr/local/bin/made\n")
	m.Write("/usr/local/bin/curl", "#!/bin/sh\necho touch /usr/local/bin/fetched\n") // the host has no network
	m.Must("chmod", "755", "/usr/local/bin/curl")
	paste(m, p.snippet("try"))
	m.Must("ls", "/usr/local/bin/made", "/usr/local/bin/fetched")
	harness.Says(t, m.Page(80), "Welcome to nginx")

	paste(m, "for name in try-sh try-apt-get try-make; do golem destroy --name $name; done")
	harness.Says(t, m.Run("bash", "-c", machine.PageOf(80)).Stderr, "Connection refused")
	for _, path := range []string{"/usr/local/bin/made", "/usr/local/bin/fetched", "/usr/sbin/nginx"} {
		if m.Exists(path) {
			t.Errorf("the destroy left %s", path)
		}
	}
}

func TestNeovimMarksAMistakeWithThePagesSettings(t *testing.T) {
	if !machine.HasNewNeovim() {
		t.Skip("it needs Debian 13's Neovim: make release-test PARTS=debian13 runs it")
	}
	t.Parallel()
	m := machine.ServerHost(t)
	m.Must("apt-get", "install", "-y", "--no-install-recommends", "neovim")
	m.Write("/root/.config/nvim/init.lua", harness.Snippet(t, harness.ReadPage(t, "../../docs/editors.md"), "neovim"))
	m.Write("/root/site/main.hcl", "file \"/etc/motd\" {\n  contnet = \"\"\n}\n")
	const show = `lua vim.wait(100000, function() return #vim.diagnostic.get(0) > 0 end); print(vim.inspect(vim.diagnostic.get(0)))`
	harness.Says(t, m.Sh("cd /root/site; nvim --headless main.hcl -c '"+show+"' -c quit 2>&1"), `Did you mean "content"`)
}

// VS Code itself is not at hand, so this shows only that the extension is complete.
func TestThePagesExtensionForVSCodeInstalls(t *testing.T) {
	steady.Programs.Only(t, "it needs npm and its registry")
	t.Parallel()
	const loads = `node --check extension.js; node -p "require.resolve('vscode-languageclient/node') && require('./package.json').main"`
	cmd := exec.Command("bash", "-ec", harness.Snippet(t, harness.ReadPage(t, "../../docs/editors.md"), "vscode")+loads)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), "extension.js\n") {
		t.Errorf("%v\n%s", err, out)
	}
}
