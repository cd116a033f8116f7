package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const sshdDropIn = "/etc/ssh/sshd_config.d/00-golem.conf"

// withoutSocket makes sshd a plain service on a host that has it under ssh.socket.
const withoutSocket = "if systemctl is-enabled -q ssh.socket; then systemctl stop ssh.service; systemctl disable -q --now ssh.socket; systemctl enable -q --now ssh.service; fi"

func TestSshdDoesNotLockOutWhoAppliesIt(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("admins", "sshd")
	d := newDesk(m)
	addSudoer(m, "ada")
	m.Write("/etc/ssh/sshd_config.d/50-cloud-init.conf", "PasswordAuthentication yes\n")
	byPassword, byKey := login{user: "ada"}, login{user: "ada", key: "ada"}
	const inPlan, inLeaf = 1, 3 // the exit codes
	refusedIn := func(code int, l login, message string, inputs ...string) {
		t.Helper()
		m.Declare(hurried + useModule("sshd", inputs...))
		saysOnce(m, d.applies(l, code), message)
		if m.Exists(sshdDropIn) {
			t.Fatalf("%s is in place", sshdDropIn)
		}
	}
	refused := func(l login, message string, inputs ...string) {
		t.Helper()
		refusedIn(inLeaf, l, message, inputs...)
	}
	const noKey = "This would lock ada out: that user has no SSH key"
	refused(byPassword, noKey)
	saysOnce(m, m.Must("env", "SUDO_USER=ada", "golem", "plan", machine.Site), "this one fails. "+noKey)
	authorize(m, "ada", `command="echo no" `+d.key("forced"))
	refused(byPassword, noKey)
	authorize(m, "ada", d.key("ada"))
	m.Sh("chmod 666 /home/ada/.ssh/authorized_keys") // sshd ignores such a file
	refused(byPassword, noKey)
	m.Sh("chmod 600 /home/ada/.ssh/authorized_keys")
	refusedIn(inPlan, byKey, "This would lock ada out: sshd would not admit", `users = ["bob"]`)

	m.Write("/etc/ssh/sshd_config.d/00-earlier.conf", "PasswordAuthentication yes\n")
	refusedIn(inPlan, byKey, `00-earlier.conf has "PasswordAuthentication yes"`)
	m.Sh("rm /etc/ssh/sshd_config.d/00-earlier.conf")

	// A second factor needs no password.
	m.Write("/etc/ssh/sshd_config.d/60-codes.conf", "KbdInteractiveAuthentication yes\nMatch User root\nPermitRootLogin yes\nAuthenticationMethods keyboard-interactive\n")
	m.Declare(hurried + useModule("sshd"))
	_, report, _ := strings.Cut(m.ApplyFails(3), "sshd: failed:")
	harness.Says(t, report, "This would lock root out")
	m.Sh("rm /etc/ssh/sshd_config.d/60-codes.conf; systemctl restart ssh")
	awaitSshd(m, 22)

	listenOn(m, 2222)
	refused(byKey, "Another program listens on port 2222", "port = 2222")

	authorize(m, "root", d.key("root"))
	refusedIn(inPlan, login{user: "root", key: "root"}, "This would lock root out", "root_login = false")

	// A key that the same run adds counts.
	m.Sh("rm /home/ada/.ssh/authorized_keys")
	m.Declare(hurried + useModule("admins", d.admins("ada")) + useModule("sshd", `users = ["ada"]`, "root_login = false"))
	d.applies(byPassword, 0)
	m.Settled()
	awaitSshd(m, 22)
	d.logsIn(byKey)
	d.isLockedOut(byPassword, "Permission denied (publickey)")
	d.isLockedOut(login{user: "root", key: "root"}, "Permission denied")

	// The old drop-in, which admits ada, does not count for the new one.
	m.Declare(hurried + useModule("admins", d.admins("ada")) + useModule("sshd", `users = ["bob"]`))
	saysOnce(m, d.applies(byKey, inPlan), "This would lock ada out")
	d.logsIn(byKey)
}

// awaitSshd waits until sshd greets on a port: a reload only asks it to start again.
func awaitSshd(m *machine.Machine, port int) {
	m.T.Helper()
	m.Until("sshd answers", func() bool {
		return m.Run("bash", "-c", fmt.Sprintf("head -c 7 </dev/tcp/127.0.0.1/%d", port)).Stdout == "SSH-2.0"
	})
}

func TestSshdIsReloadedAndNeverStopped(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh(withoutSocket)
	m.AddModules("sshd")
	m.Declare(useModule("sshd"))
	found := m.Print()
	pid := m.Must("systemctl", "show", "-P", "MainPID", "ssh.service")
	harness.Says(t, m.Plan(), "Units reload ssh.service")
	m.Apply()
	harness.Says(t, m.SshdSettings(), "passwordauthentication no")
	if log := m.AwaitLog("ssh.service", "Received SIGHUP", 1); strings.Count(log, "Received SIGHUP") != 1 {
		t.Errorf("sshd was not reloaded once:\n%s", log)
	}
	harness.Says(t, m.Plan("--destroy"), "reload ssh.service")
	m.Destroy()
	if log := m.AwaitLog("ssh.service", "Received SIGHUP", 2); strings.Count(log, "Received SIGHUP") != 2 {
		t.Errorf("sshd was not reloaded when its files were back:\n%s", log)
	}
	if now := m.Must("systemctl", "show", "-P", "MainPID", "ssh.service"); now != pid {
		t.Errorf("sshd was started anew: %s, then %s", pid, now)
	}
	m.Same("after destroy", found)
}

func TestSshdMovesItsPortAndTheFirewallFollows(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]string{
		"ssh.service": withoutSocket,
		"ssh.socket":  "systemctl disable -q --now ssh.service; systemctl enable -q --now ssh.socket; rm -rf /run/sshd",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := machine.Boot(t)
			m.AddModules("sshd", "firewall")
			d := newDesk(m)
			authorize(m, "root", d.key("root"))
			m.Sh(prepare)
			isAt := func(port int) {
				t.Helper()
				awaitSshd(m, port)
				harness.Says(t, m.Sh(`echo [ $(ss -Htln | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -u) ]`), fmt.Sprintf("[ %d ]", port))
				d.logsIn(login{user: "root", key: "root", port: port})
				d.Reaches(machine.HostAddress6, port)
			}
			firewall := useModule("firewall", "tcp = [2222]")
			m.Declare(hurried + useModule("sshd", "port = 2222") + useModule("firewall", "tcp = [2222]", "ssh_port = scroll.sshd.port")) // before the first login
			// sudo-rs keeps a user's umask, and sshd refuses a /run/sshd that its group may write to.
			m.Sh("umask 002; golem " + strings.Join(machine.ApplySite, " "))
			m.Settled()
			isAt(2222)

			m.Start(d.ssh(login{user: "root", key: "root", port: 2222}, "exec sleep 1000")...)
			hasSession := func() bool { return m.Run("pgrep", "-x", "sleep").Code == 0 }
			m.Until("root has a session", hasSession)
			m.Declare(hurried + useModule("sshd", "port = 2223") + firewall)
			m.Apply()
			isAt(2223)

			m.Write(machine.Site+"/modules/sshd/z.hcl", machine.OneAttempt+machine.FailingCheck)
			m.Declare(hurried + useModule("sshd", "port = 2224") + firewall)
			m.ApplyFails(3)
			isAt(2223)

			m.Declare(hurried + firewall)
			m.Apply()
			isAt(22)
			if !hasSession() {
				t.Error("the open session has ended")
			}
		})
	}
}

func TestSshdListensOnlyOnItsPort(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("sshd")
	m.Sh(withoutSocket + "; echo Port 22 >>/etc/ssh/sshd_config")
	found := m.Print()
	m.Declare(hurried + useModule("sshd", "port = 2222"))

	m.Write("/etc/ssh/sshd_config.d/60-port.conf", "Port 22220\n")
	harness.Says(t, m.ApplyFails(3), "60-port.conf gives sshd a second port")
	m.Sh("rm /etc/ssh/sshd_config.d/60-port.conf")

	m.Apply()
	m.Settled()
	awaitSshd(m, 2222)
	if old := m.Must("ss", "-Htln", "sport = :22"); old != "" {
		t.Errorf("sshd still listens on its old port:\n%s", old)
	}
	m.Destroy()
	awaitSshd(m, 22)
	m.Same("after destroy", found)
}

func TestSshdsPortOpensNoFurtherAddressUnderItsSocket(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.AddModules("sshd")
	m.Write("/etc/systemd/system/ssh.socket.d/addresses.conf", "[Socket]\nListenStream=\nListenStream=127.0.0.5:22\n")
	m.Sh("systemctl disable -q --now ssh.service ssh.socket; systemctl enable -q --now ssh.socket")
	m.Declare(hurried + useModule("sshd", "port = 2222"))
	harness.Says(t, m.ApplyFails(3), "sshd is meant to listen only on 127.0.0.5:22")
	m.Write("/etc/ssh/sshd_config.d/address.conf", "ListenAddress 127.0.0.5\n")
	harness.Says(t, m.ApplyFails(3), "sshd is meant to listen only on 127.0.0.5,")
	if open := m.Must("ss", "-Htln", "sport = :2222"); open != "" {
		t.Errorf("sshd listens on:\n%s", open)
	}

	m.Sh("rm /etc/ssh/sshd_config.d/address.conf /etc/systemd/system/ssh.socket.d/addresses.conf; systemctl daemon-reload")
	m.Apply()
	m.Write("/etc/ssh/sshd_config.d/address.conf", "ListenAddress 127.0.0.5\n")
	harness.Says(t, m.Plan(), "the input port opens it on every address")
}
