package effect

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const sshdConf = "/etc/ssh/sshd_config.d/10-hard.conf"

func TestChangedFiles(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Must("systemctl", "start", "ssh")
	m.Rules(
		machine.Rule{Name: "TheLineToAddFiresOnce", Test: testLineToAdd},
		machine.Rule{Name: "StatusListsAServiceUntilAnybodyReloadsIt", Test: testStatus},
		machine.Rule{Name: "AnEnvironmentFileNeedsARestart", Test: testEnvironmentFile},
		machine.Rule{Name: "TheAdviceKeepsReloadsApartFromRestarts", Test: testReloadsApartFromRestarts},
		machine.Rule{Name: "TheReportGoesByWhatACommandDid", Test: testCommand},
		machine.Rule{Name: "AReloadThatOpensNoFileIsNamed", Test: testUnopened},
		machine.Rule{Name: "AnUndoWarnsOnlyIfTheServiceLoadedTheChange", Test: testUndo},
		machine.Rule{Name: "IgnoreChecksTakesUnitsAndPaths", Test: testIgnore},
		machine.Rule{Name: "AnUndoWhoseReloadSkipsTheRestoredFileWarns", Test: testStaleAfterUndo},
		machine.Rule{Name: "AReloadThatSkipsOldFilesReadsARestoredOne", Test: testOldFileAfterUndo},
		machine.Rule{Name: "TheAdviceFitsHandlersSocketsTheBusAndOtherScrolls", Test: testAdvice},
		machine.Rule{Name: "ADestroyListsTheRestartsAndHandlersThatItOmits", Test: testOmittedTriggers},
		machine.Rule{Name: "AHandlerWhoseProgramIsGoneStopsNoRollback", Test: testHandlerWithoutProgram},
		machine.Rule{Name: "TryAndOnWarnToo", Test: testTryAndOn},
	)
}

func testLineToAdd(t *testing.T, m *machine.Machine) {
	conf := toy(m, "once")
	files := file(conf, "echo x >>/run/loads") + "\n" + file("/etc/once/conf.d/more.conf", "")
	declare(m, noWatch, files)
	line := plan(m).warns("once.service").NotInEffect[0].Fix
	harness.Says(t, m.Apply("--quiet").Stdout, "was not reloaded")
	if a := m.Apply("--quiet"); a.Stdout+a.Stderr != "" {
		t.Errorf("a run with nothing to do says: %s%s", a.Stdout, a.Stderr)
	}
	plan(m).warns()
	status(m).warns("once.service")
	declare(m, noWatch, files, line)
	apply(m, 0).warns()
	m.Settled()
	m.Apply()
	m.Holds("/run/loads", "x\n")
	status(m).warns()
}

func testStatus(t *testing.T, m *machine.Machine) {
	var changed string
	for i, reload := range []string{"systemctl reload ssh", "systemctl restart ssh", "kill -HUP $(cat /run/sshd.pid)"} {
		changed = file(sshdConf, fmt.Sprintf("MaxAuthTries 1%d\n", i))
		declare(m, noWatch, changed)
		apply(m, 0).warns("ssh.service")
		m.Must("systemctl", "daemon-reload")
		harness.SaysAll(t, m.Golem(0, "status").Stdout, "not in effect", "→ systemctl reload ssh.service")
		m.Sh(reload + "; systemctl daemon-reload")
		m.Until("status drops the service after "+reload, func() bool { return len(status(m).NotInEffect) == 0 })
	}
	declare(m, noWatch, changed, triggered("ssh", "reload", sshdConf))
	lacks(t, m.Plan(), "pending")
}

func testEnvironmentFile(_ *testing.T, m *machine.Machine) {
	const env = "/etc/settings.env"
	toy(m, "env", "EnvironmentFile=-"+env)
	declare(m, noWatch, file(env, "A=1\n"), triggered("env", "reload", env))
	plan(m).warns(`restart_on = ["` + env + `"]`)
	apply(m, 0).warns("not restarted")
	m.Settled()
	m.Must("systemctl", "reload", "env")
	status(m).warns("systemctl restart env.service")
	declare(m, noWatch, file(env, "A=2\n"), triggered("env", "restart", env))
	plan(m).warns()
	apply(m, 0).warns()
	status(m).warns()
}

func testReloadsApartFromRestarts(t *testing.T, m *machine.Machine) {
	const env = "/etc/both/settings.env"
	conf := toy(m, "both", "EnvironmentFile=-"+env)
	files := func(version string) string { return file(env, "A="+version+"\n") + "\n" + file(conf, "# "+version) }
	declare(m, noWatch, files("1"))
	block := plan(m).warns("both.service").NotInEffect[0].Fix
	harness.SaysAll(t, block, `reload_on = ["`+conf+`"]`, `restart_on = ["`+env+`"]`)
	declare(m, noWatch, files("1"), block)
	apply(m, 0).warns()
	declare(m, noWatch, file(env, "A=1\n"), file(conf, "# 2"), block)
	harness.Says(t, m.Plan(), "reload both.service")
	apply(m, 0).warns()
}

func testCommand(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "scripted")
	command := fmt.Sprintf("command \"load\" {\n run = [\"sh\", \"/root/script\"]\n triggered_by = [\"file:%s\"]\n}", conf)
	m.Write("/root/script", "systemctl reload scripted")
	declare(m, noWatch, file(conf, "# 1"), command)
	plan(m).warns("scripted.service")
	apply(m, 0).warns()
	m.Write("/root/script", "true")
	declare(m, noWatch, file(conf, "# 2"), command)
	apply(m, 0).warns("scripted.service")
}

func testUnopened(_ *testing.T, m *machine.Machine) {
	deaf, good := toy(m, "deaf", "ExecReload=", "ExecReload=/bin/true"), toy(m, "good")
	declare(m, fullWatch, file(deaf, "# 1"), file(good, "# 1"), triggered("deaf", "reload", deaf), triggered("good", "reload", good))
	apply(m, 0).warns("The reload of deaf.service did not open " + deaf)
	m.Settled()
	status(m).warns("systemctl restart deaf.service")
	m.Must("systemctl", "reload", "deaf")
	status(m).warns()
}

func testUndo(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "undone")
	declare(m, noWatch, file(conf, "# 1"))
	m.Apply()
	m.Must("systemctl", "reload", "undone")
	declare(m, noWatch, file(conf, "# 2"))
	m.Apply()
	ask(m, 0, "report", "rollback", "--auto-approve").warns()
	status(m).warns()
	declare(m, "retry { max_attempts = 1 }", file(conf, "# 3"), `check "command" { run = ["false"] }`)
	apply(m, 3).warns()
	ask(m, 0, "report", machine.DestroySite...).warns("systemctl reload undone.service")
	status(m).warns()
}

func testIgnore(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "ignored")
	for _, pattern := range []string{"effect:ignored", "effect:ignored.service", "effect:" + conf, "effect:/etc/ign*"} {
		declare(m, fmt.Sprintf("ignore_checks = [%q, \"effect:/etc/sysctl.d/x\"]", pattern), file(conf, "# "+pattern), file("/etc/sysctl.d/x", ""))
		plan(m).warns()
		apply(m, 0).warns()
	}
	declare(m, "", file(conf, "# new"))
	apply(m, 0).warns("ignored.service")
	declare(m, `ignore_checks = ["effect:ignored"]`, file(conf, "# new"))
	m.Apply()
	status(m).warns()
}

func testStaleAfterUndo(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "small", "ExecReload=", "ExecReload=/usr/bin/find /etc/small -type f -size -9c -exec cat {} +")
	m.Write(conf, "# too large for the reload")
	declare(m, fullWatch+"retry { max_attempts = 1 }", file(conf, "# 1"), triggered("small", "reload", conf), `check "command" { run = ["false"] }`)
	apply(m, 3).warns("did not open the restored " + conf)
}

func testOldFileAfterUndo(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "zone", "ExecReload=", "ExecReload=/usr/bin/find /etc/zone -type f -mtime -1 -exec cat {} +")
	m.Must("touch", "-d", "2020-01-01", conf)
	declare(m, fullWatch+"retry { max_attempts = 1 }", file(conf, "# 1"), triggered("zone", "reload", conf), `check "command" { run = ["false"] }`)
	apply(m, 3).warns()
}

func testAdvice(_ *testing.T, m *machine.Machine) {
	handled, foreign := toy(m, "handled"), toy(m, "foreign")
	m.Write("/root/other/main.hcl", `service "foreign" { state = "running" }`)
	m.Golem(0, "apply", "--auto-approve", "/root/other")
	m.Unit("door.service", "[Service]\nExecStart=/bin/true\n")
	m.Unit("door.socket", "[Socket]\nListenStream=7001\n")
	m.Must("systemctl", "start", "door.socket")
	declare(m, noWatch, file(handled, "# 1"), file(foreign, "# 1"),
		fmt.Sprintf("command \"load\" {\n run = [\"true\", \"reload\"]\n triggered_by = [\"file:%s\"]\n}", handled),
		file("/etc/systemd/system/handled.service.d/a.conf", "# why\n[Unit]\nAfter=network.target\n"),
		file("/etc/systemd/system/dbus.service.d/a.conf", "[Service]\nNice=1\n"),
		file("/etc/systemd/system/door.socket.d/a.conf", "[Socket]\nListenStream=\nListenStream=7002\n"))
	apply(m, 0).warns("systemctl reload foreign.service", "systemctl reboot", "until restarted")
}

func testTryAndOn(t *testing.T, m *machine.Machine) {
	conf := toy(m, "far")
	harness.SaysAll(t, m.Try("edit", "echo '# 1' >"+conf).Stdout, "does not reload", "was not reloaded", "systemctl reload far.service")
	m.Untry("edit")
	lacks(t, m.Try("edit", "echo '# 2' >"+conf+"; systemctl reload far").Stdout, "Not in effect")
	m.Untry("edit")

	m.Sh("mkdir -p /root/.ssh; cd /root/.ssh; ssh-keygen -qt ed25519 -N '' -f id_ed25519; cp id_ed25519.pub authorized_keys; " +
		"echo StrictHostKeyChecking accept-new >config")
	declare(m, noWatch, file(conf, "# 3"))
	harness.SaysAll(t, m.Apply("--on", "127.0.0.1").Stdout, "does not reload", "was not reloaded", `reload_on = ["`+conf)
	harness.Says(t, m.Golem(0, "--on", "127.0.0.1", "status").Stdout, "far.service has not been reloaded")
}
