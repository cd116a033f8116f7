package capture

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestLiveEffectsBeyondFiles has one host for what a live command does to running programs and to the kernel.
func TestLiveEffectsBeyondFiles(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh(`ln -sf systemd-logind.service /lib/systemd/system/dbus-org.freedesktop.login1.service; systemctl daemon-reload
mkdir -p /var/lib/systemd/linger; systemctl start systemd-logind`) // a lean host has no logind
	m.Rules(
		machine.Rule{Name: "AServerAnswersWithItsOldConfigurationAfterEachUndo", Test: testAServerAnswersWithItsOldConfigurationAfterEachUndo},
		machine.Rule{Name: "AReloadByASignalIsUndone", Test: testAReloadByASignalIsUndone},
		machine.Rule{Name: "AKernelParameterThatStaysIsNamed", Test: testAKernelParameterThatStaysIsNamed},
		machine.Rule{Name: "NoIsNoFailure", Test: testNoIsNoFailure},
		machine.Rule{Name: "ARestartOfSystemdsOwnUnitIsUndone", Test: testARestartOfSystemdsOwnUnitIsUndone},
		machine.Rule{Name: "WhatSystemdsHelpersWriteIsUndone", Test: testWhatSystemdsHelpersWriteIsUndone},
		machine.Rule{Name: "WhatStaysInTheKernelIsNamed", Test: testWhatStaysInTheKernelIsNamed},
	)
}

func tryLive(m *machine.Machine, code int, name, script string) string {
	m.T.Helper()
	a := m.Golem(code, "try", "--live", "--auto-approve", "--name", name, "--", "sh", "-ec", script)
	return a.Stdout + a.Stderr
}

func testAServerAnswersWithItsOldConfigurationAfterEachUndo(t *testing.T, m *machine.Machine) {
	answers := func(word string) {
		t.Helper()
		m.Until("nginx answers "+word, func() bool { return strings.Contains(m.Run("bash", "-c", machine.PageOf(8080)).Stdout, word) })
	}
	m.Sh(`apt-get install -y -qq nginx-light >/dev/null 2>&1
echo 'server { listen 8080; return 200 "original"; }' >/etc/nginx/conf.d/t.conf; systemctl restart nginx`)
	const reload = "sed -i s/original/changed/ /etc/nginx/conf.d/t.conf; systemctl reload nginx; systemctl daemon-reload\n"
	m.Write("/root/reload.sh", reload)
	m.Write("/root/wait.sh", "until ("+machine.PageOf(8080)+") | grep -q changed; do sleep .1; done\n")
	const live = "sh -e /root/reload.sh; bash /root/wait.sh"
	pid := m.PID("nginx.service")

	for flag, code := range map[string]int{"--live": 3, "": 1} {
		script := map[string]string{"--live": live, "": "sh -e /root/reload.sh"}[flag]
		cmd, term := atTerminal(m, t, "golem try "+flag+" --name site -- sh -ec '"+script+"'")
		said := answerAt(t, cmd, term, "no", code)
		if harness.Says(t, said, "reload nginx.service"); strings.Contains(said, "ssh.service") {
			t.Errorf("a unit that was not reloaded is listed:\n%s", said)
		}
		answers("original")

		try := append(append([]string{"try"}, strings.Fields(flag)...), "--auto-approve", "--name", "site", "--", "sh", "-ec")
		m.Golem(code, append(try, script+"; exit 5")...)
		answers("original")

		m.Golem(0, append(try, script)...)
		answers("changed")
		harness.Says(t, m.Untry("site"), "reload nginx.service")
		answers("original")
	}
	if now := m.PID("nginx.service"); now != pid {
		t.Errorf("nginx was restarted: %s, then %s", pid, now)
	}
}

func testARestartOfSystemdsOwnUnitIsUndone(t *testing.T, m *machine.Machine) {
	kills := func() string {
		return m.Must("busctl", "get-property", "org.freedesktop.login1", "/org/freedesktop/login1", "org.freedesktop.login1.Manager", "KillUserProcesses")
	}
	harness.Says(t, kills(), "false")
	harness.Says(t, tryLive(m, 0, "logind", "echo KillUserProcesses=yes >>/etc/systemd/logind.conf; systemctl restart systemd-logind"), "restart systemd-logind.service")
	harness.Says(t, kills(), "true")
	harness.Says(t, m.Untry("logind"), "restart systemd-logind.service")
	harness.Says(t, kills(), "false")
}

func testWhatSystemdsHelpersWriteIsUndone(t *testing.T, m *machine.Machine) {
	m.Sh("useradd bob; echo PRETTY_HOSTNAME=Old >/etc/machine-info; ln -sf ../usr/share/zoneinfo/UTC /etc/localtime")
	found := m.Paths()
	// Since systemd 257, logind refuses a caller from outside the host's control groups, as nsenter makes one.
	m.Must("systemd-run", "--quiet", "--wait", "--pipe", "--collect", "golem", "try", "--live", "--auto-approve", "--name", "zone", "--", "sh", "-ec",
		"timedatectl set-timezone Asia/Tokyo; hostnamectl set-hostname --pretty New; loginctl enable-linger bob")
	tryLive(m, 3, "both", "hostnamectl set-hostname --pretty Newer; echo CHASSIS=vm >>/etc/machine-info; exit 5")
	m.Holds("/etc/machine-info", "PRETTY_HOSTNAME=New\n")
	m.Must("test", "-e", "/var/lib/systemd/linger/bob")
	harness.SaysAll(t, m.Untry("zone"), "/etc/localtime", "/etc/machine-info")
	if diff := harness.Difference(found, m.Paths()); diff != "" {
		t.Errorf("after destroy, the files are not as they were:\n%s", diff)
	}

	tryLive(m, 0, "idle", "true")
	harness.Says(t, m.Untry("idle"), "golem saw no change of a file")
}

func testWhatStaysInTheKernelIsNamed(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir /srv/scratch; mount -t tmpfs none /srv/scratch")
	const changes = "echo x >/etc/x; nft add table inet tried; mount -o remount,noexec /srv/scratch"
	const reverts = "nft delete table inet tried; mount -o remount,exec /srv/scratch"
	const named = "its change of the mount at /srv/scratch and the packet filter"
	harness.SaysAll(t, tryLive(m, 3, "k", changes+"; exit 5"), named, "except what has no undo")
	m.Sh(reverts)

	cmd, term := atTerminal(m, t, "golem try --live --name k -- sh -ec '"+changes+"'")
	harness.SaysAll(t, answerAt(t, cmd, term, "yes", 0), "cannot be undone: its change of the packet filter")
	harness.SaysAll(t, m.Golem(0, "plan", "--destroy", "--name", "k").Stdout, "Cannot be undone", named)
	m.Sh(reverts)
	if said := m.Untry("k"); strings.Contains(said, "its change of") {
		t.Errorf("the kernel is as it was, and golem says\n%s", said)
	}
}

func testAReloadByASignalIsUndone(t *testing.T, m *machine.Machine) {
	m.Write("/etc/word", "original\n")
	m.Write("/opt/server", "load() { cp /etc/word /run/word; }; trap load HUP; load; while :; do sleep infinity & wait; done\n")
	m.Unit("server.service", "[Service]\nExecStart=/bin/sh /opt/server\nExecReload=/bin/kill -HUP $MAINPID\n")
	m.Sh("systemctl start server")
	has := func(word string) {
		t.Helper()
		m.Until("the server has "+word, func() bool { return m.Run("cat", "/run/word").Stdout == word+"\n" })
	}
	has("original")
	pid := strings.TrimSpace(m.Must("systemctl", "show", "-P", "MainPID", "server.service"))
	script := "echo changed >/etc/word; kill -HUP " + pid

	harness.Says(t, m.Golem(1, "try", "--auto-approve", "--", "bash", "-ec", script).Stderr, "use systemctl reload, or run it on the real host")
	tryLive(m, 3, "hup", script+"; until grep -q changed /run/word; do sleep .1; done; exit 5")
	has("original")
	harness.Says(t, tryLive(m, 0, "hup", script), "~ reload server.service")
	has("changed")
	harness.Says(t, m.Untry("hup"), "reload server.service")
	has("original")
	saysNone(t, tryLive(m, 0, "hup", "kill -0 "+pid+"; trap true HUP; kill -HUP $$"), "reload server.service")
	m.Untry("hup")
	m.Sh("systemctl stop server")
}

func testAKernelParameterThatStaysIsNamed(t *testing.T, m *machine.Machine) {
	const named = "its change of the kernel parameter net.ipv4.ip_default_ttl"
	said := tryLive(m, 0, "ttl", "cd /proc/sys/net/ipv4; echo 63 >ip_default_ttl; echo 62 >ip_default_ttl; was=$(cat tcp_ecn); echo $was >tcp_ecn")
	harness.Says(t, said, named)
	saysNone(t, said, "parameter net.ipv4.tcp_ecn")
	harness.Says(t, m.Golem(0, "plan", "--destroy", "--name", "ttl").Stdout, named)
	m.Sh("echo 64 >/proc/sys/net/ipv4/ip_default_ttl")
	saysNone(t, m.Untry("ttl"), named)
}

func testNoIsNoFailure(t *testing.T, m *machine.Machine) {
	cmd, term := atTerminal(m, t, "golem try --live --name no -- touch /opt/refused")
	said := answerAt(t, cmd, term, "no", 3)
	harness.Says(t, said, "it was not kept; its changes were undone")
	saysNone(t, said, "failed")
}
