package units

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// portDropIn returns the block that moves a socket to a port.
func portDropIn(socket string, port int) string {
	return fmt.Sprintf("file \"/etc/systemd/system/%s.d/port.conf\" { content = \"[Socket]\\nListenStream=\\nListenStream=%d\\n\" }\n", socket, port)
}

// movedSocket is portDropIn with its trigger.
func movedSocket(socket string, port int) string {
	return portDropIn(socket, port) + fmt.Sprintf("service %q { restart_on = [\"/etc/systemd/system/%[1]s.d\"] }\n", socket)
}

// wantPorts fails unless the host listens on just these ports of TCP.
func wantPorts(m *machine.Machine, when, ports string) {
	m.T.Helper()
	if got := strings.TrimSpace(m.Sh(`ss -Htln | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -nu | xargs`)); got != ports {
		m.T.Fatalf("%s, the host listens on %q, want %q", when, got, ports)
	}
}

// cureIn returns the block that a refusal asks for.
func cureIn(t *testing.T, refusal string) string {
	t.Helper()
	_, rest, hasCure := strings.Cut(refusal, "Write this beside this block:")
	cure, _, _ := strings.Cut(rest, "Or, if that is meant")
	if !hasCure {
		t.Fatalf("the refusal has no block to paste:\n%s", refusal)
	}
	return cure + "\n"
}

// openClient keeps a client running, and returns a function that fails unless the client still echoes a line.
func openClient(m *machine.Machine, client string) (wantEcho func(when string)) {
	m.Sh("rm -f /run/asked /run/echoed; mkfifo /run/asked")
	m.Start("sh", "-c", "exec "+client+" <>/run/asked >/run/echoed")
	wantEcho = func(when string) {
		m.T.Helper()
		m.Must("timeout", "10", "sh", "-c", `echo "$0" >/run/asked; until grep -qx "$0" /run/echoed; do sleep 0.05; done`, when)
	}
	wantEcho("at first")
	return wantEcho
}

func TestSshSocketMovesAndComesBackWithALoginOpen(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh(`systemctl disable -q --now ssh.service; systemctl enable -q --now ssh.socket
mkdir -p /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys`)
	const ssh = "ssh -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"
	wantEcho := openClient(m, ssh+" 127.0.0.1 cat")
	isAt := func(when string, port int) {
		t.Helper()
		if m.Is("ssh.socket active"); machine.Suite != "bullseye" { // there, each login has its own service
			m.Is("ssh.service active")
		}
		wantPorts(m, when, strconv.Itoa(port))
		m.Sh(fmt.Sprintf("%s -p %d 127.0.0.1 true", ssh, port))
		wantEcho(when)
	}

	m.Declare(portDropIn("ssh.socket", 2222))
	cure := cureIn(t, m.ApplyFails(1))
	if m.Exists("/etc/systemd/system/ssh.socket.d") {
		t.Error("the refused run has written its drop-in")
	}
	m.Declare(portDropIn("ssh.socket", 2222) + cure)
	if machine.Suite != "bullseye" {
		harness.SaysAll(t, machine.PlanSection(m.Plan(), "Units"), "restart ssh.socket", "restart ssh.service")
	}
	m.Apply()
	isAt("after the apply", 2222)
	m.Settled()

	m.Declare(portDropIn("ssh.socket", 2223) + cure)
	m.Apply()
	isAt("after the second apply", 2223)
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	isAt("after the rollback", 2222)

	m.Declare(machine.OneAttempt + portDropIn("ssh.socket", 2224) + cure + machine.FailingCheck)
	m.ApplyFails(3)
	isAt("after a failed leaf", 2222)

	wantNoAdvice(t, m.Destroy().Stdout)
	isAt("after the destroy", 22)

	if machine.Suite != "bullseye" { // a reload ends sshd under its socket
		m.Declare(`file "/etc/ssh/sshd_config.d/tries.conf" { content = "MaxAuthTries 5\n" }`)
		harness.Says(t, m.ApplyFails(1), `service "ssh.service" { restart_on =`)
		isAt("after a setting without a trigger", 22)
	}
}

func wantNoAdvice(t *testing.T, output string) {
	t.Helper()
	if strings.Contains(output, "Not in effect") || strings.Contains(output, "systemctl restart") {
		t.Errorf("golem advises a restart:\n%s", output)
	}
}

// greeter serves the listener that systemd hands over, and fails without one. It answers with its argument.
const greeter = `#!/usr/bin/perl
open(my $listener, "+<&=", 3) or die "no listener";
while (accept(my $client, $listener)) { print $client "$ARGV[0]\n"; close $client }
die "accept: $!";
`

func greeterUnit(name string) string {
	return "[Service]\nExecStart=/usr/local/bin/greeter " + name + "\n"
}

func wantGreeting(m *machine.Machine, port int, name string) {
	m.T.Helper()
	harness.Says(m.T, m.Must("timeout", "5", "bash", "-c", fmt.Sprintf("head -1 </dev/tcp/127.0.0.1/%d", port)), name)
}

// startDoor starts door.socket on port 7000, without its service. settings join the socket's, and unit the service's.
func startDoor(m *machine.Machine, service, settings, unit string) {
	m.Unit(service, unit+greeterUnit(strings.TrimSuffix(service, ".service")))
	m.Unit("door.socket", "[Socket]\nListenStream=7000\n"+settings)
	m.Must("systemctl", "start", "door.socket")
	m.T.Cleanup(func() { m.Run("systemctl", "stop", "door.socket", service) })
}

func TestASocketRestartsWithItsService(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/usr/local/bin/greeter", greeter)
	m.Sh("chmod +x /usr/local/bin/greeter; systemctl stop ssh.socket ssh.service")
	m.Rules(
		machine.Rule{Name: "an idle service stays idle, and an overdue trigger fires", Test: anOverdueTriggerFires},
		machine.Rule{Name: "with and without Requires=, a taken port is undone", Test: aTakenPortIsUndone},
		machine.Rule{Name: "Service= changes", Test: theSocketGetsAnotherService},
		machine.Rule{Name: "Accept=yes keeps its clients", Test: instancesKeepTheirClients},
		machine.Rule{Name: "only a setting of the socket needs a trigger", Test: onlyASettingNeedsATrigger},
		machine.Rule{Name: "a recovery starts what the restart has stopped", Test: aRecoveryStartsSocketAndService},
		machine.Rule{Name: "a destroy stops the service of a removed socket", Test: aDestroyStopsTheActivatedService},
		machine.Rule{Name: "a package's new socket needs no trigger", Test: aNewSocketNeedsNoTrigger},
	)
}

func anOverdueTriggerFires(t *testing.T, m *machine.Machine) {
	startDoor(m, "door.service", "", "")
	// golem hopes that a triggered command loads the file, and so refuses nothing.
	const useless = "command \"note\" {\n run = [\"true\"]\n undo = [\"true\"]\n triggered_by = [\"/etc/systemd/system/door.socket.d\"]\n}\n"
	m.Declare(portDropIn("door.socket", 7001) + useless)
	harness.SaysAll(t, m.ApplyFails(3), "Not in effect", "door.socket reads")
	m.Golem(3, "status")
	m.Declare(movedSocket("door.socket", 7001) + useless)
	m.Apply()
	m.Is("door.socket active", "door.service inactive")
	wantPorts(m, "after the overdue trigger", "7001")
	m.Golem(0, "status")
	m.Settled()
}

func aTakenPortIsUndone(t *testing.T, m *machine.Machine) {
	m.Unit("squatter.service", greeterUnit("squatter"))
	m.Unit("squatter.socket", "[Socket]\nListenStream=7999\n")
	m.Must("systemctl", "start", "squatter.socket")
	defer m.Must("systemctl", "stop", "squatter.socket")
	for _, unit := range []string{"", "[Unit]\nRequires=door.socket\n"} {
		startDoor(m, "door.service", "", unit)
		wantGreeting(m, 7000, "door")
		m.Declare(machine.NoWatch + movedSocket("door.socket", 7999))
		report := m.ApplyFails(3)
		if harness.SaysAll(t, report, "port 7999/tcp is in use", "its changes were undone"); strings.Contains(report, "trying again") {
			t.Errorf("golem prolongs the outage:\n%s", report)
		}
		m.Is("door.socket active", "door.service active")
		wantGreeting(m, 7000, "door")

		m.Declare(machine.NoWatch + movedSocket("door.socket", 7001))
		m.Apply()
		m.Is("door.socket active", "door.service active")
		wantPorts(m, "after the apply", "7001 7999")
		m.Destroy()
		wantPorts(m, "after the destroy", "7000 7999")
		m.Must("systemctl", "stop", "door.socket", "door.service")
	}
}

func theSocketGetsAnotherService(_ *testing.T, m *machine.Machine) {
	startDoor(m, "porter.service", "Service=porter.service\n", "")
	m.Unit("relief.service", greeterUnit("relief"))
	wantGreeting(m, 7000, "porter")
	m.Declare(machine.NoWatch + strings.Replace(movedSocket("door.socket", 7000), "[Socket]", `[Socket]\nService=relief.service`, 1))
	m.Apply()
	m.Is("porter.service inactive", "relief.service active")
	wantGreeting(m, 7000, "relief")
	m.Destroy()
	m.Is("porter.service active", "relief.service inactive")
	wantGreeting(m, 7000, "porter")
}

func instancesKeepTheirClients(_ *testing.T, m *machine.Machine) {
	for _, unit := range []string{"", "[Unit]\nRequires=echo.socket\n"} {
		m.Unit("echo@.service", unit+"[Service]\nExecStart=/bin/cat\nStandardInput=socket\n")
		m.Unit("echo.socket", "[Socket]\nListenStream=7000\nAccept=yes\n")
		m.Must("systemctl", "start", "echo.socket")
		wantEcho := openClient(m, `bash -c 'exec 3<>/dev/tcp/127.0.0.1/7000; while read -r l; do echo "$l" >&3; read -r l <&3 && echo "$l"; done'`)
		m.Declare(machine.NoWatch + movedSocket("echo.socket", 7001))
		m.Apply()
		wantPorts(m, "after the apply", "7001")
		wantEcho("after the apply")
		m.Destroy()
		wantPorts(m, "after the destroy", "7000")
		wantEcho("after the destroy")
		m.Must("systemctl", "stop", "echo.socket", "echo@*.service")
	}
}

func onlyASettingNeedsATrigger(t *testing.T, m *machine.Machine) {
	startDoor(m, "door.service", "ListenStream=/run/door\n", "")
	started := m.PID("door.socket")
	dropIn := func(text string) string {
		return fmt.Sprintf("file \"/etc/systemd/system/door.socket.d/own.conf\" { content = %q }\n", text)
	}
	m.Declare(dropIn("[Unit]\nDescription=The door\n[Socket]\n# for later\n"))
	wantNoAdvice(t, m.Apply().Stdout+m.Destroy().Stdout)
	if m.PID("door.socket") != started {
		t.Error("a comment has restarted the socket")
	}

	private := dropIn("[Socket]\nSocketMode=0600\n")
	m.Declare(private + `service "door.socket" { reload_on = ["/etc/systemd/system/door.socket.d"] }`)
	harness.Says(t, m.ApplyFails(1), "write restart_on instead")
	m.Declare(private)
	m.Declare(private + cureIn(t, m.ApplyFails(1)))
	m.Apply()
	harness.Says(t, m.Must("stat", "-c", "%a", "/run/door"), "600")
	m.Is("door.service inactive")

	m.Sh("cd /etc/systemd/system; echo ListenStream=7002 >>door.socket.d/own.conf; systemctl daemon-reload; systemctl restart door.socket")
	m.Apply()
	wantPorts(m, "after the repair", "7000")

	m.Destroy()
	const edit = "line \"port\" {\n path = \"/usr/lib/systemd/system/door.socket\"\n line = \"ListenStream=7001\"\n match = \"=7000$\"\n}\n"
	m.Declare(edit)
	m.Declare(edit + cureIn(t, m.ApplyFails(1)))
	m.Apply()
	wantPorts(m, "after an edit of the socket's file", "7001")
	m.Destroy()
	wantPorts(m, "after the edit has left", "7000")
}

func aRecoveryStartsSocketAndService(t *testing.T, m *machine.Machine) {
	const killsOnce = "[Service]\nExecStopPost=-/bin/sh -c 'rm /run/kill && pkill -9 -x golem'\n"
	startDoor(m, "door.service", "", killsOnce)
	wantGreeting(m, 7000, "door")
	m.Write("/run/kill", "")
	m.Declare(machine.NoWatch + movedSocket("door.socket", 7001))
	if a := m.Run(append([]string{"golem"}, machine.ApplySite...)...); a.Code == 0 {
		t.Fatalf("the run was not killed:\n%s", a.Stdout)
	}
	m.Until("the socket has stopped", func() bool { return m.Active("door.socket") == "inactive" && m.Active("door.service") == "inactive" })
	m.Golem(0, "recover")
	m.Is("door.socket active", "door.service active")
	wantPorts(m, "after the recovery", "7000")
}

func aDestroyStopsTheActivatedService(t *testing.T, m *machine.Machine) {
	files := fmt.Sprintf("file \"/etc/systemd/system/own.service\" { content = %q }\n", greeterUnit("own")) +
		"file \"/etc/systemd/system/own.socket\" { content = \"[Socket]\\nListenStream=7000\\n\" }\n"
	for _, declared := range []string{`service "own.socket" { state = "running" }`, ""} {
		m.Declare(machine.NoWatch + files + declared)
		m.Apply()
		m.Must("systemctl", "start", "own.socket")
		wantGreeting(m, 7000, "own")
		output := m.Destroy().Stdout
		wantNoAdvice(t, output)
		harness.SaysAll(t, machine.PlanSection(output, "Units"), "stop own.socket", "stop own.service")
		m.Is("own.socket inactive", "own.service inactive")
		wantPorts(m, "after the destroy", "")
	}
}

func aNewSocketNeedsNoTrigger(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{
		Name:     "gate",
		Files:    map[string]string{"/usr/lib/systemd/system/gate.socket": "[Socket]\nListenStream=7000\n", "/usr/lib/systemd/system/gate.service": greeterUnit("gate")},
		Postinst: "systemctl daemon-reload; systemctl start gate.socket gate.service", Prerm: "systemctl stop gate.socket gate.service",
	})
	m.Declare(machine.NoWatch + "apt \"gate\" {}\n" + portDropIn("gate.socket", 7001))
	wantNoAdvice(t, m.Apply().Stdout)
	wantPorts(m, "after the apply", "7001")
	wantGreeting(m, 7001, "gate")
	wantNoAdvice(t, m.Destroy().Stdout)
	wantPorts(m, "after the destroy", "")
}
