package units

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestStaticIndirectAndGenerated(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("static.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	m.Unit("indirect.service", "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nAlso=static.service\n")
	m.Unit("of@.service", machine.Sleeper)
	m.Write("/etc/init.d/old", "#!/bin/sh\n### BEGIN INIT INFO\n# Provides: old\n# Default-Start: 2 3 4 5\n### END INIT INFO\nexit 0\n")
	m.Write("/etc/systemd/system-generators/make", "#!/bin/sh\nprintf '[Service]\\nExecStart=/bin/sleep infinity\\n' >$1/made.service\n")
	m.Sh("rm /etc/systemd/system-generators/systemd-sysv-generator; chmod 755 /etc/init.d/old /etc/systemd/system-generators/make; systemctl daemon-reload; systemd-run --unit=passing sleep infinity")
	m.Write("/etc/init.d/both", strings.ReplaceAll(m.Read("/etc/init.d/old"), "old", "both"))
	m.Unit("both.service", machine.Sleeper)
	m.Sh("chmod 755 /etc/init.d/both; update-rc.d both defaults; systemctl disable both")
	before := m.Print()
	for unit, why := range map[string]string{
		"static": "static: nothing to enable; start it, or let another unit depend on it", "indirect": "indirect",
		"made": "made by a generator", "passing": "transient", "of@": "of@NAME.service",
	} {
		m.Declare(fmt.Sprintf("service %q { enabled = true }", unit))
		harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, why)
	}
	m.Declare("service \"static\" { enabled = false }\nservice \"indirect\" { enabled = false }\nservice \"of@one\" { enabled = true }\n")
	m.Apply()
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	if !m.Exists("/etc/systemd/system/multi-user.target.wants/of@one.service") {
		t.Error("an instance is not enabled")
	}
	// An init script has links of its own.
	m.Declare(`service "old" { enabled = true }`)
	m.Apply()
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	if !m.Exists("/etc/rc2.d/S01old") {
		t.Error("an init script is not enabled")
	}
	m.Declare(`service "old" { enabled = false }`)
	m.Apply()
	if m.Exists("/etc/rc2.d/S01old") {
		t.Error("an init script is not disabled")
	}
	// So has one beside a unit of its name: enabling the unit renames them.
	m.Declare(`service "both" { enabled = true }`)
	m.Apply()
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Declare(`service "static" { masked = true }`)
	m.Apply()
	if got := m.Enabled("static"); got != "masked" {
		t.Errorf("static.service is %s", got)
	}
	m.Destroy()
	m.Same("destroyed", before)
}

// TestUnitsThatNeverComeToRestAndOddNames stops a service that ends again and again, and finds the dependents whose names
// systemctl quotes.
func TestUnitsThatNeverComeToRestAndOddNames(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("loop.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/bin/false\nRestart=always\nRestartSec=1h\n")
	m.Unit("base.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	m.Unit("worker@.service", "[Unit]\nRequires=base.service\nAfter=base.service\n[Service]\nExecStart=/bin/sleep infinity\n")
	m.Sh(`systemctl daemon-reload; systemctl start loop 'worker@eu\x2dwest'`)
	m.Declare("file \"/etc/first\" { content = \"\" }\n")
	m.Apply()
	m.Declare("service \"loop\" { state = \"stopped\" }\nservice \"base\" { state = \"stopped\" }\n")
	harness.Says(t, m.Plan(), `worker@eu\x2dwest.service`)
	m.Apply()
	m.Is("loop.service inactive", "base.service inactive", `worker@eu\x2dwest.service inactive`)
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	m.Is("loop.service activating", "base.service active", `worker@eu\x2dwest.service active`)
}

func TestAMaskThatIsInTheWayOfAFile(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/etc/systemd/system/local.service", machine.Sleeper)
	m.Sh("systemctl daemon-reload; systemctl enable --now local")
	before := m.Print()
	m.Declare(`service "local" { masked = true }`)
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "a link at /etc/systemd/system/local.service, where a file is")
	m.Same("refused", before)

	m.Unit("works.service", machine.Sleeper)
	m.Sh("systemctl enable --now works")
	before = m.Print()
	m.Declare("service \"works\" {\n masked = true\n enabled = false\n state = \"stopped\"\n}\n")
	m.Apply()
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	if got := m.Enabled("works"); got != "masked" {
		t.Errorf("works.service is %s", got)
	}
	m.Destroy()
	m.Is("works.service inactive") // stopped by golem: that is not given back
	m.Must("systemctl", "start", "works")
	m.Same("destroyed", before)
}

func TestAStoppedServiceDoesNotComeBackThroughItsSocket(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("echo.socket", "[Socket]\nListenStream=127.0.0.1:7777\n[Install]\nWantedBy=sockets.target\n")
	m.Unit("echo.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	m.Unit("tick.timer", "[Timer]\nOnUnitInactiveSec=1h\nOnActiveSec=1h\nUnit=echo.service\n")
	m.Sh("systemctl enable --now echo.socket; systemctl start tick.timer; systemctl start echo.service")
	before := m.Print()
	m.Declare(`service "echo" { state = "stopped" }`)
	text := m.Plan()
	harness.Says(t, text, "stop echo.socket it would start echo.service again")
	harness.Says(t, text, "stop tick.timer it would start echo.service again")
	m.Apply()
	m.Run("bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/7777")
	time.Sleep(time.Second)
	m.Is("echo.service inactive", "echo.socket inactive", "tick.timer inactive")
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Declare(`service "echo" { state = "running" }`)
	m.Apply()
	m.Is("echo.service active", "echo.socket active", "tick.timer active")
	m.Declare("")
	m.Apply()
	m.Same("undeclared", before)

	m.Declare("service \"echo\" { state = \"stopped\" }\nservice \"echo.socket\" { state = \"running\" }\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "echo.socket is declared running, and starts it again")
}

func TestAStartThatSaidOK(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("false.service", "[Service]\nExecStart=/bin/false\n")
	m.Unit("dies.service", "[Service]\nExecStart=/bin/sh -c 'echo I fall; sleep 1; exit 4'\n")
	m.Unit("loops.service", "[Service]\nExecStart=/bin/sh -c 'sleep 0.2; exit 1'\nRestart=always\nRestartSec=100ms\n")
	m.Unit("hangs.service", "[Service]\nType=notify\nExecStart=/bin/sleep infinity\nTimeoutStartSec=2s\n")
	m.Unit("once.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n")
	m.Unit("stays.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n")
	before := m.Print()
	for unit, why := range map[string]string{
		"false": "exit status 1", "dies": "I fall", "loops": "ends again and again", "hangs": "timeout",
	} {
		m.Declare(fmt.Sprintf("service %q { state = \"running\" }", unit))
		harness.Says(t, m.Golem(3, "apply", "--auto-approve", machine.Site).Stdout, why)
		if got := m.Active(unit); got != "inactive" {
			t.Errorf("%s is %s after the rollback", unit, got)
		}
	}
	m.Declare(`service "once" { state = "running" }`)
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "oneshot without RemainAfterExit")
	m.Declare(`service "stays" { state = "running" }`)
	m.Apply()
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Destroy()
	m.Same("destroyed", before)
}

func TestAUnitFileThatChanged(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("base.service", "[Service]\nExecStart=/bin/sleep infinity\nEnvironment=WHICH=old\n")
	m.Must("systemctl", "start", "base")
	before := m.Print()
	scroll := func(text string) string {
		return fmt.Sprintf("file \"/etc/systemd/system/base.service.d/which.conf\" { content = \"[Service]\\nEnvironment=WHICH=%s\\n\" }\n", text) +
			"file \"/etc/systemd/system/own.service\" { content = \"[Service]\\nExecStart=/bin/sleep infinity\\nExecStopPost=/bin/sh -c 'echo " + text + " >/run/own.stopped'\\n[Install]\\nWantedBy=multi-user.target\\n\" }\n" +
			"service \"base\" { restart_on = [\"file:/etc/systemd/system/base.service.d/*\"] }\n" +
			"service \"own\" {\n state = \"running\"\n enabled = true\n}\n"
	}
	m.Declare(scroll("one"))
	m.Apply()
	harness.Says(t, m.Must("systemctl", "show", "-p", "Environment,NeedDaemonReload", "base"), "WHICH=one")
	m.Is("own.service active")
	m.Declare(scroll("two"))
	m.Apply()
	harness.Says(t, m.Must("systemctl", "show", "-p", "Environment,NeedDaemonReload", "base"), "NeedDaemonReload=no")
	harness.Says(t, m.Must("sh", "-c", "tr '\\0' '\\n' </proc/$(systemctl show -P MainPID base)/environ"), "WHICH=two")
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Destroy()
	m.Is("own.service inactive", "base.service active")
	harness.Says(t, m.Read("/run/own.stopped"), "two")
	m.Must("rm", "/run/own.stopped")
	m.Must("systemctl", "restart", "base") // what it read, it keeps until it reads again
	m.Same("destroyed", before)
}

func TestAServicesClientIsNotCutOffByUndeclaringIt(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("mkdir -p /root/.ssh; ssh-keygen -q -N '' -f /root/.ssh/id; cp /root/.ssh/id.pub /root/.ssh/authorized_keys")
	client := m.Start("ssh", "-i", "/root/.ssh/id", "-o", "StrictHostKeyChecking=no", "root@127.0.0.1", "while :; do echo alive; sleep 0.2; done")
	alive := func(when string) {
		t.Helper()
		seen := strings.Count(client.Stdout.(*machine.SyncBuffer).String(), "alive")
		for range 2000 {
			if strings.Count(client.Stdout.(*machine.SyncBuffer).String(), "alive") > seen {
				return
			}
			time.Sleep(50 * time.Millisecond)
		}
		t.Fatalf("%s, the client is cut off: %s", when, client.Stderr.(*machine.SyncBuffer).String())
	}
	alive("before anything")
	pid := m.PID("ssh")
	m.Declare("service \"sshd.service\" {\n state = \"running\"\n enabled = true\n}\n")
	harness.Says(t, m.Apply().Stdout, "1 already correct")
	alive("declared")
	m.Declare("")
	harness.Says(t, m.Apply("--verbose").Stdout, "ssh.service forgotten: it was running before golem; left as it is")
	alive("undeclared")
	if got := m.PID("ssh"); got != pid {
		t.Errorf("it was started anew: %s, before %s", got, pid)
	}
}

func TestThePacketFilterThatGolemLoadedIsUnloadedAgain(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	before := m.Print()
	m.Declare("file \"/etc/nftables.conf\" { content = \"#!/usr/sbin/nft -f\\nflush ruleset\\ntable inet guarded {\\n}\\n\" }\n" +
		"service \"nftables.service\" {\n state = \"running\"\n enabled = true\n reload_on = [\"file:/etc/nftables.conf\"]\n}\n")
	m.Apply()
	harness.Says(t, m.Must("nft", "list", "ruleset"), "table inet guarded")
	m.Declare("")
	text := m.Plan()
	harness.Says(t, text, "service:nftables.service stop stopped again, as golem found it")
	harness.Says(t, text, "stop nftables.service started by golem in revision 1")
	m.Apply()
	if got := m.Must("nft", "list", "ruleset"); got != "" {
		t.Errorf("still loaded:\n%s", got)
	}
	m.Is("nftables.service inactive")
	m.Same("undeclared", before)
}

func TestAContainerRuntimeDeclaredForAReloadOutlivesItsScroll(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("docker.service", machine.Sleeper)
	m.Unit("container.service", "[Unit]\nRequires=docker.service\nAfter=docker.service\n"+machine.Sleeper)
	m.Must("systemctl", "enable", "--now", "docker", "container")
	before, pid, inner := m.Print(), m.PID("docker"), m.PID("container")
	m.Declare(`scroll "registry-trust" {
  file "/etc/docker/daemon.json" { content = "{}" }
  service "docker.service" {
    state     = "running"
    reload_on = ["file:/etc/docker/daemon.json"]
  }
}
scroll "rest" {
  file "/etc/rest" { content = "" }
}`)
	m.Apply()
	m.Declare(`scroll "rest" {
  file "/etc/rest" { content = "" }
}`)
	harness.Says(t, m.Plan(), "registry-trust (no longer in the scroll)")
	m.Apply()
	if m.PID("docker") != pid || m.PID("container") != inner {
		t.Error("the runtime or its container was started anew")
	}
	m.Must("rm", "/run/docker.reloads")
	m.Destroy()
	m.Same("destroyed", before)
}

func TestWhatStartsAndStopsWithAUnitIsNamedAndGivenBack(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("helper.service", "[Unit]\nRequires=deep.service\nAfter=deep.service\n"+machine.Sleeper)
	m.Unit("deep.service", machine.Sleeper)
	m.Unit("front.service", "[Unit]\nWants=helper.service no-such.service\nConflicts=rival.service\n"+machine.Sleeper)
	m.Unit("rival.service", machine.Sleeper)
	m.Unit("other.service", "[Unit]\nRequires=helper.service\n"+machine.Sleeper)
	m.Must("systemctl", "start", "rival")
	before := m.Print()
	m.Declare("service \"front\" {\n state = \"running\"\n enabled = true\n}\n")
	text := m.Plan()
	harness.Says(t, text, "stop rival.service it cannot run together with front.service")
	harness.Says(t, text, "start helper.service front.service pulls it in")
	m.Apply()
	m.Is("front.service active", "helper.service active", "deep.service active", "rival.service inactive")
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)

	// What another unit needs that stays declared is left running for it.
	m.Declare("service \"other\" { state = \"running\" }\n")
	m.Apply()
	m.Is("front.service inactive", "helper.service active", "deep.service active", "other.service active")
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Declare("")
	harness.Says(t, m.Plan(), "stop helper.service started with service:front.service, and nothing needs it any more")
	harness.Says(t, m.Apply("--verbose").Stdout, "helper.service stopped: started with service:front.service")
	m.Is("helper.service inactive", "deep.service inactive", "rival.service inactive")
	m.Must("systemctl", "start", "rival") // stopped by golem: that is not given back
	m.Same("undeclared", before)

	m.Declare("service \"rival\" { state = \"stopped\" }\nservice \"front\" { state = \"running\" }\n")
	m.Apply()
	m.Declare("service \"helper\" { state = \"stopped\" }\nservice \"front\" { state = \"running\" }\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "front.service is declared running, and starts it again")
}

func TestServiceSurvivesEveryKill(t *testing.T) {
	t.Parallel()
	machine.Acts(t, func(t *testing.T, act string) {
		m := machine.Boot(t)
		// Units that have no program to be watched: the walk is long enough.
		const stays = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n"
		m.Unit("helper.service", stays)
		m.Unit("front.service", "[Unit]\nWants=helper.service\n"+stays+"Alias=face.service\n")
		m.Unit("runs.service", stays)
		m.Unit("shut.service", stays)
		m.Sh("systemctl enable --now runs; systemctl mask shut")
		machine.NewSaboteur(m, "systemctl").Walk(act, `
service "front" {
  state   = "running"
  enabled = true
}
service "runs" {
  masked  = true
  enabled = false
}
service "shut" {
  masked = false
  state  = "running"
}
`)
	})
}

func TestAServiceWithAnInitScriptToo(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	before := m.Print()
	m.Declare("service \"ssh\" { enabled = false }\n")
	m.Apply()
	if got := m.Enabled("ssh"); got != "disabled" {
		t.Errorf("it is %s", got)
	}
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Declare("")
	m.Apply()
	m.Same("undeclared", before)

	m.Must("systemctl", "disable", "ssh")
	before = m.Print()
	m.Declare("service \"ssh\" { enabled = true }\n")
	m.Apply()
	m.Declare("")
	m.Apply()
	m.Same("enabled and undeclared", before)
}

// systemd loses the unit only for some orders of its units, so there are many aliases.
func TestARunningUnitThatGetsItsAliasesStaysActive(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("sh", "-ec", `
		names=$(seq -f 'other%g.service' 30 | xargs)
		printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\nAlias=%s\n' "$names" >/etc/systemd/system/many.service
		printf '[Unit]\nAfter=%s\n[Service]\nExecStart=/bin/sleep infinity\n' "$names" >/etc/systemd/system/names.service
		systemctl start many names`)
	state := func() string {
		return m.Must("systemctl", "show", "-p", "ActiveState,MainPID", "many") + m.Must("ls", "-A", "/run/systemd/system")
	}
	found := state()
	step := func(scroll, enabled string) {
		t.Helper()
		m.Declare(scroll)
		m.Apply()
		if is, file := state(), m.Enabled("many"); is != found || file != enabled {
			t.Fatalf("after %q, it is %s, not %s, or\n%s\nis not\n%s", scroll, file, enabled, is, found)
		}
	}
	step("service \"many\" { enabled = true }\n", "enabled")
	step("", "disabled")

	m.Must("sh", "-ec", "systemctl stop many; systemctl enable --now many")
	found = state()
	step("service \"many\" { enabled = false }\n", "disabled")
	step("", "enabled")
}
