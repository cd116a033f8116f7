package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/steady"
)

// followCommands pastes the examples of the reference. "web1" is the host itself, by its own sshd.
func followCommands(t *testing.T, m *Machine, p *manualPage) {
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
	m.paste(p.snippet("saved"))
	Says(t, m.Read("/etc/motd"), "one")

	m.Sh("sed -i s/one/two/ /root/web.hcl")
	m.paste(p.snippet("target"))
	Says(t, m.Read("/etc/site.conf")+" "+m.Read("/etc/motd"), "two old")

	m.Golem(0, "destroy", "--auto-approve", "--name", "web")
	m.Write("/root/web.hcl", "name = \"web\"\n")
	m.Write("/etc/app.json", `{"log": {"level": "info"}}`)
	m.paste(p.snippet("adopt"))
	Says(t, m.Golem(0, "plan", "/root/web.hcl").Stdout, "No changes. 3 glyphs match")
	m.paste(p.snippet("move"))
	Says(t, m.Golem(0, "state", "list", "--name", "base").Stdout, "file:/etc/motd")
	m.paste(p.snippet("prune"))
	Says(t, m.paste(p.snippet("console")), `"10.0.0.5"`)

	m.Sh(`mkdir -p /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
printf 'Host web1\n  HostName 127.0.0.1\n  StrictHostKeyChecking accept-new\n' >/root/.ssh/config; systemctl start ssh`)
	m.Write("/etc/golem/host/main.hcl", `file "/etc/confirmed" { content = "" }`)
	SaysAll(t, m.paste(p.snippet("confirm")), "Applied as revision 1", "Confirmed")
	Says(t, m.paste(p.snippet("report")), "All done")

	m.Sh("apt-get purge -y --autoremove 'nginx*' >/dev/null; apt-get install -y make sudo >/dev/null")
	m.Write("/root/Makefile", "install:\n\ttouch /usr/local/bin/made\n")
	m.Write("/usr/local/bin/curl", "#!/bin/sh\necho touch /usr/local/bin/fetched\n") // the host has no network
	m.Must("chmod", "755", "/usr/local/bin/curl")
	m.paste(p.snippet("try"))
	m.Must("ls", "/usr/local/bin/made", "/usr/local/bin/fetched")
	m.Is("nginx.service active")
}

// HasNewNeovim reports whether this release's Neovim is as new as the page about editors asks.
func HasNewNeovim() bool { return TreeRecipe.Suite == "trixie" }

func TestNeovimMarksAMistakeWithThePagesSettings(t *testing.T) {
	if !HasNewNeovim() {
		t.Skip("it needs Debian 13's Neovim: make soak and GOLEM_SUITE=trixie run it")
	}
	t.Parallel()
	m := ServerHost(t)
	m.Must("apt-get", "install", "-y", "--no-install-recommends", "neovim")
	m.Write("/root/.config/nvim/init.lua", Snippet(t, ReadPage(t, "../docs/editors.md"), "neovim"))
	m.Write("/root/site/main.hcl", "file \"/etc/motd\" {\n  contnet = \"\"\n}\n")
	const show = `lua vim.wait(100000, function() return #vim.diagnostic.get(0) > 0 end); print(vim.inspect(vim.diagnostic.get(0)))`
	Says(t, m.Sh("cd /root/site; nvim --headless main.hcl -c '"+show+"' -c quit 2>&1"), `Did you mean "content"`)
}

// VS Code itself is not at hand, so this shows only that the extension is complete.
func TestThePagesExtensionForVSCodeInstalls(t *testing.T) {
	if !steady.Soaking {
		t.Skip("it needs npm and its registry: GOLEM_SOAK=1 runs it")
	}
	t.Parallel()
	const loads = `node --check extension.js; node -p "require.resolve('vscode-languageclient/node') && require('./package.json').main"`
	cmd := exec.Command("bash", "-ec", Snippet(t, ReadPage(t, "../docs/editors.md"), "vscode")+loads)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), "extension.js\n") {
		t.Errorf("%v\n%s", err, out)
	}
}
