package modules

import (
	"fmt"
	"strings"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// hurried keeps golem from watching each unit for three seconds.
const hurried = "policy { stays_up = \"0s\" }\n"

// useModule is a scroll block that uses a module with these inputs.
func useModule(name string, inputs ...string) string {
	return fmt.Sprintf("scroll %q {\nsource = \"./modules/%[1]s\"\n%s\n}\n", name, strings.Join(inputs, "\n"))
}

// saysOnce wants a text to have a message exactly once, however it is wrapped.
func saysOnce(m *machine.Machine, text, message string) {
	m.T.Helper()
	flat := func(s string) string { return strings.Join(strings.Fields(s), " ") }
	if n := strings.Count(flat(text), flat(message)); n != 1 {
		m.T.Errorf("%q is said %d times:\n%s", message, n, text)
	}
}

// A desk is a client with SSH keys, from which people log in to the machine.
type desk struct {
	machine.Client
	m *machine.Machine
}

const loginPassword = "correct horse"

func newDesk(m *machine.Machine) desk {
	m.T.Helper()
	m.Write("/srv/desk/askpass", "#!/bin/sh\necho "+loginPassword+"\n")
	m.Sh("chmod 755 /srv/desk/askpass; rm -f /run/nologin") // the unit that removes it does not start on these hosts
	// Newer versions of sshd shut out an address from which several logins have failed.
	m.Sh(`mkdir -p /run/sshd; if sshd -T -o PerSourcePenalties=no >/dev/null 2>&1; then
	echo PerSourcePenalties no >/etc/ssh/sshd_config.d/90-desk.conf; systemctl restart ssh
fi`)
	return desk{m.Client(), m}
}

// key returns the public key with this name, and makes it the first time.
func (d desk) key(name string) string {
	d.m.T.Helper()
	return strings.TrimSpace(d.m.Sh("cd /srv/desk; [ -e " + name + " ] || ssh-keygen -q -t ed25519 -N '' -C " + name + " -f " + name + "; cat " + name + ".pub"))
}

// admins is the input of the module admins for people with their own keys.
func (d desk) admins(names ...string) string {
	d.m.T.Helper()
	text := "admins = {\n"
	for _, name := range names {
		text += fmt.Sprintf("%s = [%q]\n", name, d.key(name))
	}
	return text + "}"
}

// A login is a way to the machine. Without a key it uses the password, without a port 22, and without an address IPv4.
type login struct {
	user, key, address string
	port               int
}

func (d desk) ssh(l login, command string) []string {
	argv := []string{
		"env", "SSH_ASKPASS=/srv/desk/askpass", "SSH_ASKPASS_REQUIRE=force", "ssh", "-F", "none", "-l", l.user,
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "KexAlgorithms=curve25519-sha256",
	}
	if l.key == "" {
		argv = append(argv, "-o", "PubkeyAuthentication=no", "-o", "NumberOfPasswordPrompts=1")
	} else {
		argv = append(argv, "-o", "BatchMode=yes", "-i", "/srv/desk/"+l.key)
	}
	if l.port != 0 {
		argv = append(argv, "-p", fmt.Sprint(l.port))
	}
	if l.address == "" {
		l.address = machine.HostAddress
	}
	return d.Argv(append(argv, l.address, command)...)
}

func (d desk) logsIn(l login) {
	d.m.T.Helper()
	harness.Says(d.m.T, d.m.Must(d.ssh(l, "id -un")...), l.user)
}

// isLockedOut wants a login to fail with a message.
func (d desk) isLockedOut(l login, message string) {
	d.m.T.Helper()
	if a := d.m.Run(d.ssh(l, "echo inside")...); a.Code == 0 || !strings.Contains(a.Stderr, message) {
		d.m.T.Errorf("%+v: exit %d, want %q\n%s%s", l, a.Code, message, a.Stdout, a.Stderr)
	}
}

// applies runs the scroll with sudo in a login, wants an exit code, and returns the report.
func (d desk) applies(l login, code int) string {
	d.m.T.Helper()
	a := d.m.Run(d.ssh(l, "sudo /usr/local/bin/golem "+strings.Join(machine.ApplySite, " "))...)
	if a.Code != code {
		d.m.T.Fatalf("apply as %s: exit %d, want %d\n%s%s", l.user, a.Code, code, a.Stdout, a.Stderr)
	}
	// The plan shows the modules' scripts with all their messages, and the progress repeats the report.
	return a.Stdout[strings.LastIndex(a.Stdout, "\n\n")+1:] + a.Stderr
}

// addSudoer gives the machine a user who has a password and sudo, but no key.
func addSudoer(m *machine.Machine, name string) {
	m.T.Helper()
	m.Sh(`command -v sudo >/dev/null || apt-get install -y -qq sudo >/dev/null 2>&1
useradd --create-home --shell /bin/bash --groups sudo ` + name + `; echo '` + name + ":" + loginPassword + `' | chpasswd
echo '` + name + ` ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/90-` + name)
}

// authorize adds a line to a user's keys, as the user would.
func authorize(m *machine.Machine, name, line string) {
	m.T.Helper()
	m.Must("runuser", "-u", name, "--", "sh", "-ec", `cd ~`+name+`; mkdir -p -m 700 .ssh; echo "$0" >>.ssh/authorized_keys`, line)
}
