package ubuntu

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestOnWorksWithSudoRsAndTheRustCoreutils logs in as the cloud image's user, by ssh.socket, to a host without golem.
func TestOnWorksWithSudoRsAndTheRustCoreutils(t *testing.T) {
	machine.NeedUbuntusWays(t)
	if !machine.HasRustTools {
		t.Skip("Ubuntu has sudo-rs and the Rust coreutils only since 26.04")
	}
	laptop := boot(t)
	m := machine.Boot(t)
	harness.SaysAll(t, m.Sh("sudo --version 2>&1; readlink -f /usr/bin/head"), "sudo-rs", "coreutils")
	laptop.Connect(m)
	laptop.Sh("mkdir -p /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519")
	laptop.Write("/root/.ssh/config", "Host web1\n  HostName "+machine.ClientAddress+"\n  User ubuntu\n  StrictHostKeyChecking accept-new\n")
	m.Write("/home/ubuntu/.ssh/authorized_keys", laptop.Read("/root/.ssh/id_ed25519.pub"))
	m.Sh("rm /usr/local/bin/golem; chown -R ubuntu /home/ubuntu/.ssh; echo 'ubuntu:its secret' | chpasswd; gpasswd -d ubuntu sudo")
	on := func(code int, password string, args ...string) string {
		t.Helper()
		a := laptop.Run(append([]string{"env", "GOLEM_SUDO_PASSWORD=" + password, "golem", "--on", "web1", "--sudo"}, args...)...)
		if a.Code != code {
			t.Fatalf("golem %v: exit %d, want %d\n%s%s", args, a.Code, code, a.Stdout, a.Stderr)
		}
		return a.Stdout + a.Stderr
	}
	const rules = "/etc/sudoers.d/90-cloud-init-users"

	laptop.Declare(`file "/etc/greeting" { content = "hello" }`)
	on(0, "", machine.ApplySite...)
	m.Holds("/etc/greeting", "hello")
	on(0, "", "try", "--auto-approve", "--name", "tried", "--", "sh", "-ec", "mkdir -p /opt/tried; echo made | tee /opt/tried/file; chmod 600 /opt/tried/file")
	m.Holds("/opt/tried/file", "made\n")
	on(0, "", "destroy", "--auto-approve", "--name", "tried")

	m.Write(rules, "ubuntu ALL=(ALL) ALL\n")
	harness.Says(t, on(1, "wrong", "history"), "web1: sudo refused the password")
	harness.Says(t, on(1, "", "history"), "web1: sudo wants a password")
	on(0, "its secret", machine.DestroySite...)
	if m.Exists("/etc/greeting") || m.Exists("/opt/tried") {
		t.Error("destroy left a file")
	}

	for _, rule := range []string{"ubuntu ALL=(ALL) NOPASSWD: /usr/bin/true\n", ""} {
		m.Write(rules, rule)
		harness.Says(t, on(1, "its secret", "history"), "hint: the user must be allowed to run sh as root")
	}
}
