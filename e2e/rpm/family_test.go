package rpm

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// useModule copies a module beside the scroll, and returns its block.
func useModule(m *machine.Machine, name string, inputs ...string) string {
	m.T.Helper()
	m.Sh(fmt.Sprintf("cd %s; test -e modules/%s || golem add %[2]s", machine.Site, name))
	return fmt.Sprintf("scroll %q {\n  source = \"./modules/%[1]s\"\n  %s\n}\n", name, strings.Join(inputs, "\n  "))
}

func TestGolemKnowsEnterpriseLinux(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testFamily)
}

func testFamily(_ *testing.T, m *machine.Machine) {
	m.Declare("")

	step(m, "AMissingProgramsHintNamesDnf", func(t *testing.T, m *machine.Machine) {
		m.Declare(`command "passwords" { run = ["htpasswd", "-h"] }`)
		out := m.Run("golem", "plan", machine.Site)
		harness.Says(t, out.Stdout+out.Stderr, `Declare dnf "httpd-tools" {} above this glyph`)
	})

	step(m, "AnUpgradeIsRefusedAndStatusStaysWell", func(t *testing.T, m *machine.Machine) {
		m.Declare(`file "/etc/greeting" { content = "hello" }`)
		m.Apply()
		harness.SaysAll(t, said(m, 1, "upgrade", "--auto-approve"), "golem upgrade needs apt", "run dnf upgrade yourself")
		harness.Says(t, said(m, 1, "plan", "--upgrade"), "run dnf upgrade yourself")
		m.Write("/run/reboot-required", "")
		status := m.Run("golem", "status").Stdout
		m.Sh("rm /run/reboot-required")
		harness.Says(t, status, "systemctl reboot")
		if status += said(m, 0, "status"); strings.Contains(status, "upgrade") {
			t.Errorf("status speaks of upgrades:\n%s", status)
		}
		m.Destroy()
	})

	step(m, "ANewScrollShowsTheKindDnf", func(t *testing.T, m *machine.Machine) {
		harness.Says(t, m.Sh("golem new /root/site/new; cat /root/site/new/main.hcl; rm -r /root/site/new"), `# dnf "rsync" {}`)
	})

	step(m, "TheModulesThatNeedDebianRefuse", func(t *testing.T, m *machine.Machine) {
		const domains, code = `domains = ["example.test"]`, `repository = "/srv/code"`
		for name, inputs := range map[string][]string{
			"app":          {`name = "a"`, code, `command = ["a"]`, "port = 8000"},
			"auto-updates": nil,
			"certificate":  {domains},
			"compose":      {`project = "a"`},
			"firewall":     nil,
			"mariadb":      {`name = "a"`},
			"open-port":    {`name = "a"`, "tcp = [80]"},
			"postgresql":   {`name = "a"`},
			"pull":         {code},
			"python-app":   {`name = "a"`, code, `command = ["a"]`},
			"restic":       {`repository = "/srv/backups"`, `password = "a secret"`},
			"site":         {domains, `root = "/srv/www"`},
		} {
			m.Declare(useModule(m, name, inputs...))
			out := m.Run("golem", "plan", machine.Site)
			harness.Says(t, out.Stderr, "The module "+name+" needs Debian's packages")
		}
	})

	step(m, "AdminsAndSshdWorkAlsoWithOn", testAdminsAndSshd)

	step(m, "FirewalldIsNotOverlooked", func(t *testing.T, m *machine.Machine) {
		if m.Active("firewalld.service") != "active" {
			defer m.Must("systemctl", "stop", "firewalld.service")
		}
		m.Must("systemctl", "start", "firewalld.service")
		m.Declare(useModule(m, "firewall"))
		harness.Says(t, said(m, 1, "plan", machine.Site), "firewalld is running, and this module cannot open a port")
		m.Write("/etc/golem-firewall.nft", "")
		if out := said(m, 1, "plan", machine.Site); strings.Contains(out, "firewalld is running") {
			t.Errorf("a host that has the module's rules is refused for firewalld:\n%s", out)
		}
		m.Sh("rm /etc/golem-firewall.nft")

		m.Declare(useModule(m, "sshd", "port = 2222"))
		harness.Says(t, m.Plan(), "firewalld does not list port 2222")
		m.Must("firewall-cmd", "--add-port=2222/tcp")
		if plan := m.Plan(); strings.Contains(plan, "firewalld") {
			t.Errorf("the plan warns of an open port:\n%s", plan)
		}
		m.Must("firewall-cmd", "--remove-port=2222/tcp")
	})
}

// The host logs in to itself, as the admin.
func testAdminsAndSshd(t *testing.T, m *machine.Machine) {
	const key = machine.Site + "/key"
	m.Must("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
	m.Write(machine.Site+"/bin/ssh", "#!/bin/sh\nexec /usr/bin/ssh -F none -i "+key+
		" -o IdentitiesOnly=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR \"$@\"\n")
	m.Must("chmod", "755", machine.Site+"/bin/ssh")
	admins := useModule(m, "admins", fmt.Sprintf("admins = { ada = [%q] }", strings.TrimSpace(m.Read(key+".pub"))))
	before := m.Print()

	m.WantsEffect = true
	m.Declare(hurried + admins + useModule(m, "sshd"))
	harness.Says(t, m.Apply().Stdout, "reload sshd.service")
	m.Settled()
	m.Golem(0, "check", "--name", "web")
	harness.Says(t, m.Must("id", "ada"), "(wheel)")
	harness.Says(t, m.Must("sshd", "-T"), "passwordauthentication no")

	m.Write(machine.Site+"/facts/main.hcl", "name = \"facts\"\n"+`file "/etc/family" { content = "${contains(host.os.like, "fedora")} ${host.selinux}" }`)
	m.Sh("PATH=" + machine.Site + "/bin:$PATH golem --sudo --on ssh://ada@127.0.0.1 apply --auto-approve " + machine.Site + "/facts")
	m.Holds("/etc/family", "true "+m.Sh(`printf %s "$(getenforce || echo disabled)" | tr A-Z a-z`))
	m.Golem(0, "destroy", "--auto-approve", "--name", "facts")

	m.Until("ada's programs have ended", func() bool { return m.Run("pgrep", "-u", "ada").Code != 0 })
	m.Must("rm", "-f", "/run/motd.dynamic") // of the login
	m.Destroy()
	m.Same("after destroy", before)
}
