package effect

import (
	"fmt"
	"strings"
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
		machine.Rule{Name: "AnUnknownServerIsRefusedWithALineThatWorks", Test: testLineToAdd},
		machine.Rule{Name: "AnOlderGolemsChangeFailsTheStatusUntilAnybodyReloads", Test: testStatus},
		machine.Rule{Name: "AGuessedReaderOnlyWarns", Test: testGuessedReader},
		machine.Rule{Name: "ARepairOfAnEditThatNoServiceHasLoadedIsInEffect", Test: testRepair},
		machine.Rule{Name: "AServiceThatTheRunStartsGetsALaterFile", Test: testFirstStart},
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
	files := file(conf, "echo x >>/run/loads")
	declare(m, noWatch, files)
	declare(m, noWatch, files, refused(m, "once.service reads "+conf+" only at a reload"))
	apply(m, 0).warns()
	m.Settled()
	if a := m.Apply("--quiet"); a.Stdout+a.Stderr != "" {
		t.Errorf("a run with nothing to do says: %s%s", a.Stdout, a.Stderr)
	}
	m.Holds("/run/loads", "x\n")
	status(m).warns()
}

func testStatus(t *testing.T, m *machine.Machine) {
	var changed string
	lastReload := func() string { return m.Must("systemctl", "show", "--property=ExecReload,InvocationID", "ssh") }
	for i, reload := range []string{"systemctl reload ssh", "systemctl restart ssh", "kill -HUP $(cat /run/sshd.pid)"} {
		changed = file(sshdConf, fmt.Sprintf("MaxAuthTries 1%d\n", i))
		declare(m, noWatch, changed)
		m.ApplyAsRelease(released)
		before := lastReload()
		harness.Says(t, m.Apply().Stdout, "No changes")
		if after := lastReload(); after != before {
			t.Errorf("the new golem alone has reloaded sshd:\n%s%s", before, after)
		}
		m.Must("systemctl", "daemon-reload")
		harness.SaysAll(t, m.Golem(3, "status").Stdout, "not in effect", "→ systemctl reload ssh.service")
		m.Sh(reload + "; systemctl daemon-reload")
		m.Until("status drops the service after "+reload, func() bool { return m.Run("golem", "status").Code == 0 })
	}
	declare(m, noWatch, changed, triggered("ssh", "reload", sshdConf))
	lacks(t, m.Plan(), "pending")
}

func testGuessedReader(_ *testing.T, m *machine.Machine) {
	toy(m, "guess")
	declare(m, noWatch, file("/etc/guess/conf.d/more.conf", ""))
	plan(m).warns("guess.service may read")
	apply(m, 0).warns("guess.service may read")
	status(m).warns("guess.service")
}

func testRepair(_ *testing.T, m *machine.Machine) {
	const env = "/etc/mended.env"
	m.Write(env, "A=1\n")
	toy(m, "mended", "EnvironmentFile="+env)
	declare(m, noWatch, file(env, "A=1\n"))
	apply(m, 0)
	m.Sh("sleep 0.1; echo A=2 >" + env)
	apply(m, 0).warns()
	m.Sh("echo A=3 >" + env + "; sleep 0.1; systemctl restart mended")
	apply(m, 3).warns("mended.service")
	failingStatus(m).warns("systemctl restart mended.service")
	m.Must("systemctl", "restart", "mended")
	status(m).warns()
}

func testFirstStart(t *testing.T, m *machine.Machine) {
	unit := func(name string) string {
		return fmt.Sprintf("[Service]\nExecStart=/bin/sh -c 'cat /etc/%[1]s.conf >/run/%[1]s.loaded; exec sleep infinity'\n", name)
	}
	m.Unit("found.service", unit("found"))
	starts := func(name string) string { return fmt.Sprintf("service %q { state = \"running\" }", name) }
	declare(m, shortWatch, starts("found"), file("/etc/found.conf", "1\n"),
		file("/etc/systemd/system/written.service", unit("written")), starts("written"), file("/etc/written.conf", "1\n"))
	harness.Says(t, m.Plan(), "restart found.service")
	apply(m, 0).warns()
	m.Holds("/run/found.loaded", "1\n")
	m.Holds("/run/written.loaded", "1\n")
	declare(m, shortWatch, starts("found"), file("/etc/found.conf", "2\n"))
	refused(m, "found.service reads /etc/found.conf only at a restart")
}

func testEnvironmentFile(_ *testing.T, m *machine.Machine) {
	const env = "/etc/settings.env"
	toy(m, "env", "EnvironmentFile=-"+env)
	declare(m, noWatch, file(env, "A=1\n"), triggered("env", "reload", env))
	refused(m, `restart_on = ["`+env+`"]`, `in the block service "env.service"`)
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
	block := refused(m, `reload_on = ["`+conf+`"]`, `restart_on = ["`+env+`"]`)
	declare(m, noWatch, files("1"), block)
	apply(m, 0).warns()
	declare(m, noWatch, file(env, "A=1\n"), file(conf, "# 2"), block)
	harness.Says(t, m.Plan(), "reload both.service")
	apply(m, 0).warns()
}

func testCommand(t *testing.T, m *machine.Machine) {
	conf := toy(m, "scripted")
	command := fmt.Sprintf("command \"load\" {\n run = [\"sh\", \"/root/script\"]\n triggered_by = [\"file:%s\"]\n}", conf)
	m.Write("/root/script", "systemctl reload scripted")
	declare(m, noWatch, file(conf, "# 1"), command)
	plan(m).warns("scripted.service")
	apply(m, 0).warns()
	m.Write("/root/script", "true")
	declare(m, noWatch, file(conf, "# 2"), command)
	harness.Says(t, strings.Join(strings.Fields(m.ApplyFails(3)), " "), "Not all of that is in effect")
	failingStatus(m).warns("scripted.service")
	m.Must("systemctl", "reload", "scripted")
	status(m).warns()
}

func testUnopened(_ *testing.T, m *machine.Machine) {
	deaf, good := toy(m, "deaf", "ExecReload=", "ExecReload=/bin/true"), toy(m, "good")
	declare(m, fullWatch, file(deaf, "# 1"), file(good, "# 1"), triggered("deaf", "reload", deaf), triggered("good", "reload", good))
	apply(m, 3).warns("The reload of deaf.service did not open " + deaf)
	m.Settled()
	failingStatus(m).warns("systemctl restart deaf.service")
	m.Must("systemctl", "reload", "deaf")
	status(m).warns()
}

func testUndo(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "undone")
	version := func(n string) { declare(m, noWatch, file(conf, "# "+n), idleHandler(conf)) }
	version("1")
	apply(m, 3)
	m.Must("systemctl", "reload", "undone")
	version("2")
	apply(m, 3)
	ask(m, 0, "report", "rollback", "--auto-approve").warns()
	status(m).warns()
	version("3")
	apply(m, 3)
	m.Must("systemctl", "reload", "undone")
	ask(m, 3, "report", "rollback", "--auto-approve").warns("undone.service")
	m.Must("systemctl", "reload", "undone")
	declare(m, "retry { max_attempts = 1 }", file(conf, "# 4"), idleHandler(conf), `check "command" { run = ["false"] }`)
	apply(m, 3).warns()
	declare(m, noWatch+`ignore_checks = ["effect:undone"]`, file(conf, "# 1"))
	m.Apply()

	// When the glyph leaves, golem refuses nothing, and the status remembers the service.
	declare(m, noWatch, file("/srv/other", ""))
	apply(m, 0).warns("systemctl reload undone.service")
	failingStatus(m).warns("undone.service")
	m.Must("systemctl", "reload", "undone")
	status(m).warns()
}

func testIgnore(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "ignored")
	for _, pattern := range []string{"effect:ignored", "effect:ignored.service", "effect:" + conf, "effect:/etc/ign*"} {
		declare(m, fmt.Sprintf("ignore_checks = [%q, \"effect:/etc/sysctl.d/x\"]", pattern), file(conf, "# "+pattern), file("/etc/sysctl.d/x", ""))
		plan(m).warns()
		apply(m, 0).warns()
		status(m).warns()
	}
	declare(m, "", file(conf, "# new"))
	m.ApplyAsRelease(released)
	failingStatus(m).warns("ignored.service")

	// The pattern of a leaf holds for that leaf alone.
	const waits = `policy { ignore_checks = ["effect:ignored"] }`
	leaves := func(first, second string) {
		m.Declare("scroll \"a\" {\n" + first + "\n}\nscroll \"b\" {\n" + second + "\n}\n")
	}
	leaves(waits+"\n"+file("/srv/a", ""), file(conf, "# new"))
	m.Apply()
	failingStatus(m).warns("ignored.service")
	leaves(file("/srv/a", ""), waits+"\n"+file(conf, "# new"))
	m.Apply()
	status(m).warns()
	leaves(file("/srv/a", ""), waits+"\n"+file(conf, "# newer"))
	apply(m, 0).warns()
	leaves(waits+"\n"+file("/srv/a", ""), file(conf, "# newest"))
	m.ApplyFails(3)
	m.Holds(conf, "# newer")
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
	declare(m, noWatch, file(foreign, "# 1"))
	block := refused(m, `service "foreign.service" { reload_on`)
	declare(m, noWatch, file("/etc/systemd/system/dbus.service.d/a.conf", "[Service]\nNice=1\n"))
	refused(m, "only at the next boot")

	m.Unit("door.service", "[Service]\nExecStart=/bin/true\n")
	m.Unit("door.socket", "[Socket]\nListenStream=7001\n")
	m.Must("systemctl", "start", "door.socket")
	door := file("/etc/systemd/system/door.socket.d/a.conf", "[Socket]\nListenStream=\nListenStream=7002\n")
	declare(m, noWatch, door)
	door += "\n" + refused(m, "the socket may listen nowhere")
	declare(m, noWatch, file(handled, "# 1"), file(foreign, "# 1"), block,
		fmt.Sprintf("command \"load\" {\n run = [\"true\", \"reload\"]\n triggered_by = [\"file:%s\"]\n}", handled),
		file("/etc/systemd/system/handled.service.d/a.conf", "# why\n[Unit]\nAfter=network.target\n[Service]\nRestart=always\n"), door)
	apply(m, 0).warns()
	harness.Says(m.T, m.Must("ss", "-Hltn"), ":7002")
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
	a := m.Golem(3, append(machine.ApplySite, "--on", "127.0.0.1")...)
	harness.SaysAll(t, a.Stdout+a.Stderr, "only at a reload", `reload_on = ["`+conf)
	declare(m, noWatch, file(conf, "# 3"), idleHandler(conf))
	a = m.Golem(3, append(machine.ApplySite, "--on", "127.0.0.1")...)
	harness.SaysAll(t, a.Stdout+a.Stderr, "does not reload", "was not reloaded")
	harness.Says(t, m.Golem(3, "--on", "127.0.0.1", "status").Stdout, "far.service has not been reloaded")
}
