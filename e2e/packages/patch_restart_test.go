package packages

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// hostSettings is the host's golem.hcl, and briefWatch a policy for it that keeps the rules short.
const hostSettings, briefWatch = "/etc/golem/golem.hcl", "policy { stays_up = \"1s\" }\n"

func TestWhatRunsOldCodeIsRestartedOrNamed(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write(hostSettings, briefWatch)
	m.Rules(
		machine.Rule{Name: "ANewModuleRestartsTheServicesOfItsInterpreter", Test: testInterpreterRestarts},
		machine.Rule{Name: "AServiceWithAnInitScriptIsRestarted", Test: testInitScriptRestarts},
		machine.Rule{Name: "ASparedServiceThatItsPackageRestartsIsToldAsSuch", Test: testSparedButRestarted},
		machine.Rule{Name: "ASparedServiceIsAReasonToRebootUntilTheRollback", Test: testSparedWantsReboot},
		machine.Rule{Name: "TheHostDecidesWhatIsSpared", Test: testHostSpares},
		machine.Rule{Name: "ARestartBreaksOffNoJobAndNoSparedService", Test: testRestartReach},
	)
}

// worker returns a package with a script for the host's own services.
func worker(version, script string) machine.Package {
	return machine.Package{Name: "worker", Version: version, Files: map[string]string{"/usr/bin/worker": "#!/bin/sh\n# " + version + "\n" + script + "\n"}}
}

const worksOn = "while sleep 1000; do :; done"

func testInterpreterRestarts(t *testing.T, m *machine.Machine) {
	module := func(version, function string) machine.Package {
		return machine.Package{Name: "libprice-perl", Version: version, Files: map[string]string{"/usr/share/perl5/Price.pm": "sub " + function + " {} 1;\n"}}
	}
	m.Repo(module("1", "price"))
	byHand(m, "install libprice-perl")
	withService(t, m, "shop.service", "ExecStart=/usr/bin/perl -MPrice -e 'price(); sleep'")
	withService(t, m, "other.service", "ExecStart=/bin/sleep infinity")
	m.Repo(module("2", "cost"))
	said := patch(m, 3)
	harness.SaysAll(t, said, "restart shop.service it may have loaded /usr/share/perl5/Price.pm", "Undefined subroutine")
	saysNot(t, said, "other.service")
	m.Has("libprice-perl=1")
	m.Is("shop.service active")
}

func testInitScriptRestarts(t *testing.T, m *machine.Machine) {
	const lasts = "while sleep 0.2; do :; done" // its children end soon after it
	m.Repo(worker("1", lasts))
	byHand(m, "install worker")
	m.Write("/etc/init.d/legacy", `#!/bin/sh
case $1 in
start) start-stop-daemon --start --background --make-pidfile --pidfile /run/legacy.pid --startas /usr/bin/worker ;;
stop) start-stop-daemon --stop --oknodo --retry 5 --remove-pidfile --pidfile /run/legacy.pid ;;
esac
`)
	m.Sh("rm -f /etc/systemd/system-generators/systemd-sysv-generator; chmod 755 /etc/init.d/legacy; systemctl daemon-reload; systemctl start legacy")
	t.Cleanup(func() { m.Sh("systemctl stop legacy; rm /etc/init.d/legacy; systemctl daemon-reload") })
	m.Repo(worker("2", "exit 1"))
	harness.SaysAll(t, patch(m, 3), "restart legacy.service it uses /usr/bin/worker", "its process is gone")
	m.Has("worker=1")
	m.Sh("kill -0 $(cat /run/legacy.pid)")
}

func testSparedButRestarted(t *testing.T, m *machine.Machine) {
	m.Repo(daemon("containerd", "1", worksOn))
	byHand(m, "install containerd")
	m.Repo(daemon("containerd", "2", "# 2\n"+worksOn))
	plan, report, _ := strings.Cut(patch(m, 0, "--reboot"), "\nPlan: ")
	harness.Says(t, plan, "the script of its package containerd may restart it")
	harness.SaysAll(t, report, "containerd.service restarted by its package", "The host wants no reboot")
}

func testSparedWantsReboot(t *testing.T, m *machine.Machine) {
	m.Repo(worker("1", worksOn))
	byHand(m, "install worker")
	withService(t, m, "docker.service", "ExecStart=/usr/bin/worker")
	m.Repo(worker("2", worksOn))
	harness.SaysAll(t, patch(m, 0), "A reboot is likely, for worker", "This host wants a reboot, for worker")
	unpatch(m, 0)
	if m.Exists("/run/reboot-required") {
		t.Error("the host wants a reboot for an upgrade that is rolled back")
	}
}

func testHostSpares(t *testing.T, m *machine.Machine) {
	m.Repo(worker("1", worksOn))
	byHand(m, "install worker")
	m.Repo(worker("2", worksOn))
	whySpared := map[string]string{
		"runner-1": "never_restart names it", "forbidden": "policy-rc.d forbids its restart", "exempt": "needrestart's override_rc exempts it",
		"listed": "needrestart's blacklist_rc exempts it", "docker": "", "docker-registry": "",
	}
	pids := map[string]string{}
	for name := range whySpared {
		m.Unit(name+".service", "[Service]\nExecStart=/usr/bin/worker\n")
		m.Must("systemctl", "start", name)
		pids[name] = m.PID(name)
	}
	m.Write(hostSettings, briefWatch+"upgrade {\nnever_restart = [\"runner-*\"]\nalways_restart = [\"docker.service\"]\n}\n")
	withFile(t, m, "/etc/needrestart/conf.d/jobs.conf", "$nrconf{override_rc}{qr(^exempt)} = 0;\n$nrconf{blacklist_rc} = [qr(^(a|listed))];\n")
	withFile(t, m, "/usr/sbin/policy-rc.d", "#!/bin/sh\ncase $1 in forbidden|docker) exit 101; esac\n")
	m.Must("chmod", "755", "/usr/sbin/policy-rc.d")
	said := patch(m, 0)
	unpatch(m, 0)
	for name, why := range whySpared {
		if isSpared := m.PID(name) == pids[name]; isSpared != (why != "") {
			t.Errorf("%s is spared: %t\n%s", name, isSpared, said)
		} else if isSpared {
			harness.Says(t, said, name+".service it uses /usr/bin/worker, but "+why)
		}
	}
}

func testRestartReach(t *testing.T, m *machine.Machine) {
	m.Repo(worker("1", worksOn))
	byHand(m, "install worker")
	m.Repo(worker("2", worksOn))
	const works, sleeps = "[Service]\nExecStart=/usr/bin/worker\n", "\n[Service]\nExecStart=/bin/sleep infinity\n"
	services := map[string]string{
		"nightly": works, "deleted": works,
		"db": works, "dump": "[Unit]\nRequires=db.service" + sleeps + "Type=oneshot\n",
		"disk": works, "volumes": "[Unit]\nRequires=disk.service" + sleeps, "kubelet": "[Unit]\nRequires=volumes.service" + sleeps,
		"cache": works, "site": "[Unit]\nRequires=cache.service" + sleeps,
	}
	m.Unit("nightly.timer", "[Timer]\nOnActiveSec=1d\n")
	for name, text := range services {
		m.Unit(name+".service", text)
	}
	pids := map[string]string{}
	for name := range services {
		m.Must("systemctl", "start", "--no-block", "nightly.timer", name)
		m.Until(name+" runs", func() bool { return !strings.Contains(m.PID(name), "MainPID=0") })
		pids[name] = m.PID(name)
	}
	m.Sh("rm $(systemctl show --value -p FragmentPath deleted); systemctl daemon-reload")
	said := patch(m, 0)
	harness.SaysAll(t, said, "would repeat its job", "its unit file is gone", "take dump.service along", "take kubelet.service along",
		"systemd also restarts site.service")
	for name, pid := range pids {
		if isRestarted := m.PID(name) != pid; isRestarted != (name == "cache" || name == "site") {
			t.Errorf("%s is restarted: %t\n%s", name, isRestarted, said)
		}
	}
}
