package capture

import (
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// atTerminal starts a line of sh in the machine, at a terminal of its own.
func atTerminal(m *machine.Machine, t *testing.T, line string) (*exec.Cmd, *harness.Terminal) {
	t.Helper()
	term := harness.NewTerminal(t, 100)
	cmd := m.Command("setsid", "--ctty", "--wait", "sh", "-c", line)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.Tty, term.Tty, term.Tty
	cmd.Env = append(cmd.Env, "NO_COLOR=1")
	m.Check(cmd.Start())
	t.Cleanup(func() {
		if cmd.ProcessState == nil {
			_ = cmd.Process.Kill() // the test has failed
			_ = cmd.Wait()
		}
	})
	return cmd, term
}

// answerAt answers golem's question, and wants an exit code.
func answerAt(t *testing.T, cmd *exec.Cmd, term *harness.Terminal, answer string, code int) string {
	t.Helper()
	term.Await(harness.Prompt)
	term.TypeIn(answer + "\n")
	_ = cmd.Wait() // the exit code tells
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Fatalf("after %q golem exits with %d, want %d:\n%s", answer, got, code, term.Shown())
	}
	return term.Ended()
}

// TestTryInTheCopy has one host for the rules of the copy that golem try runs a command on.
func TestTryInTheCopy(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("web.service", machine.Sleeper)
	m.Sh("systemctl enable --now web; useradd -m ann")
	m.Rules(
		machine.Rule{Name: "NoChangesNothingNotEvenGolemsBinary", Test: testNoChangesNothingNotEvenGolemsBinary},
		machine.Rule{Name: "SystemctlAnswersAsTheHostsWould", Test: testSystemctlAnswersAsTheHostsWould},
		machine.Rule{Name: "AReloadARestartAndAStopAreDone", Test: testAReloadARestartAndAStopAreDone},
		machine.Rule{Name: "AServiceThatDoesNotStartRollsTheLeafBack", Test: testAServiceThatDoesNotStartRollsTheLeafBack},
		machine.Rule{Name: "TheCopyIsLikeAHost", Test: testTheCopyIsLikeAHost},
		machine.Rule{Name: "OnlyLinesAddedToALogAreNobodysChange", Test: testOnlyLinesAddedToALogAreNobodysChange},
		machine.Rule{Name: "ACommandLineIsTakenAsPeopleTypeIt", Test: testACommandLineIsTakenAsPeopleTypeIt},
		machine.Rule{Name: "InputAndOutputReachTheCommand", Test: testInputAndOutputReachTheCommand},
		machine.Rule{Name: "TheWorkInAShellIsNotThrownAway", Test: testTheWorkInAShellIsNotThrownAway},
		machine.Rule{Name: "TheSameNameIsTheNextRevision", Test: testTheSameNameIsTheNextRevision},
		machine.Rule{Name: "ThePlanShowsWhatACarefulPersonLooksFor", Test: testThePlanShowsWhatACarefulPersonLooksFor},
		machine.Rule{Name: "ATriggerOfACapturedCommandIsUndoneToo", Test: testATriggerOfACapturedCommandIsUndoneToo},
	)
}

func testNoChangesNothingNotEvenGolemsBinary(t *testing.T, m *machine.Machine) {
	found := m.Print()
	cmd, term := atTerminal(m, t, "golem try -- sh -c 'chmod 700 /usr/bin/systemctl; cp /usr/bin/systemctl /opt/copy; cmp /opt/copy /bin/systemctl; chmod 700 $(which systemctl); true'")
	harness.Says(t, answerAt(t, cmd, term, "no", 1), "~ /usr/bin/systemctl 0755 → 0700")
	m.Same(`after "no"`, found)
	harness.Says(t, m.Sh("stat -L -c %a $(which golem)"), "755")
}

func testSystemctlAnswersAsTheHostsWould(t *testing.T, m *machine.Machine) {
	found := m.Print()
	said := m.Try("s", `systemctl is-system-running; systemctl is-active web; test -z "$(systemctl -q is-active web)"
cp /usr/lib/systemd/system/web.service /etc/systemd/system/x.service; systemctl is-active x || echo code $?
systemctl enable --now x; systemctl is-active x; systemctl show -p ActiveState,LoadState,UnitFileState x; systemctl cat x | grep ExecStart
systemctl list-units --no-legend --type service 'x*'; systemctl status nosuch || echo code $?; systemctl start nosuch || echo code $?
env -i PATH=/usr/sbin:/usr/bin systemctl is-active x.service; reboot`)
	harness.SaysAll(t, said.Stderr, "running active inactive code 3", "active ActiveState=active LoadState=loaded UnitFileState=enabled ExecStart=/bin/sleep infinity",
		"x.service loaded active running", "could not be found. code 4", "not found. code 5 active")
	harness.SaysAll(t, said.Stdout, "+ start x.service", "golem does not do what it also asked of systemd: reboot")
	m.Is("x active")
	harness.Says(t, m.Untry("s"), "stop x.service")
	m.Same("after destroy", found)
}

func testAReloadARestartAndAStopAreDone(t *testing.T, m *machine.Machine) {
	harness.Says(t, m.Try("b", "echo 1 >/etc/web.conf; systemctl reload web; systemctl reload web").Stdout, "reload web.service")
	m.Holds("/run/web.reloads", "reloaded\n")
	harness.Says(t, m.Untry("b"), "reload web.service")
	m.Holds("/run/web.reloads", "reloaded\nreloaded\n")

	pid := m.PID("web")
	harness.Says(t, m.Try("c", "systemctl stop web; systemctl start web; systemctl reload web").Stdout, "restart web.service")
	if m.PID("web") == pid {
		t.Error("the service was not restarted")
	}
	m.Untry("c")

	harness.Says(t, m.Try("a", "systemctl disable --now web").Stdout, "stop web.service")
	m.Is("web inactive")
	harness.Says(t, m.Untry("a"), "web.service stays stopped")
	harness.Says(t, m.Enabled("web"), "enabled")

	// A scroll that does not say `units` gets a list, as it always did.
	m.Declare("command \"up\" {\n  run = [\"sh\", \"-c\", \"touch /opt/up; systemctl start web\"]\n  capture = true\n}\n")
	harness.Says(t, m.Apply().Stdout, "start it yourself: systemctl start web.service")
	m.Is("web inactive")
	m.Sh("systemctl start web")
}

func testAServiceThatDoesNotStartRollsTheLeafBack(t *testing.T, m *machine.Machine) {
	found := m.Print()
	said := m.Golem(3, "try", "--auto-approve", "--", "sh", "-ec",
		`printf '[Service]\nExecStart=/bin/false\n' >/etc/systemd/system/bad.service; systemctl stop web; systemctl start bad`)
	harness.Says(t, said.Stdout, "start bad.service")
	m.Same("after the rollback", found)
	harness.Says(t, m.Golem(1, "try", "--auto-approve", "--", "sh", "-ec", "systemctl restart web; exit 2").Stderr, "golem try --live")
}

func testTheCopyIsLikeAHost(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir /srv/a /srv/b /srv/x; echo 2 >/srv/two; echo x >/srv/x/one; echo s >/srv/socket; mount --bind /srv/a /srv/b")
	defer m.Sh("umount /srv/b; rm -r /srv/a /srv/b /srv/x /srv/two /srv/socket")
	found := m.Print()
	said := m.Try("z", `setsid -f sh -c 'echo $$ >/dev/shm/pid; exec sleep 99'; until test -s /dev/shm/pid; do sleep .1; done
kill $(cat /dev/shm/pid); tail --pid $(cat /dev/shm/pid) -f /dev/null
logger hi; test -k /dev/shm; mkdir -m 750 /run/app; echo 1 >/run/app/state; ln /srv/two /srv/three
echo through >/srv/b/f; grep -q through /srv/a/f; rm -r /srv/x; ln -s /srv/a /srv/x
mkdir -p /etc/sysctl.d /etc/tmpfiles.d; echo 'net.core.somaxconn = 777' >/etc/sysctl.d/app.conf; echo 'd /run/made 0700' >/etc/tmpfiles.d/app.conf`)
	harness.SaysAll(t, said.Stdout, "not put in place: /run/app/state", "~ /srv/x directory → link to /srv/a")
	harness.Says(t, m.Sh("stat -c %a /run/app /run/made; stat -c %h /srv/two; cat /srv/b/f; rmdir /run/made"), "750 700 2 through")
	if m.Run("test", "-w", "/proc/sys/net/core/somaxconn").Code == 0 {
		harness.Says(t, m.Sh("cat /proc/sys/net/core/somaxconn"), "777")
	}
	m.Untry("z")
	m.Same("after destroy", found)
	if strings.TrimSpace(m.Sh("cat /proc/sys/net/core/somaxconn")) == "777" {
		t.Error("the parameter stays")
	}
}

func testOnlyLinesAddedToALogAreNobodysChange(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir /var/log/old; echo a | tee /var/log/big.log /var/log/old/1 /var/log/zip.log >/var/log/grows.log")
	found := m.Print()
	m.Try("l", "echo b | tee -a /var/log/big.log >>/var/log/grows.log; chown ann /var/log/big.log; gzip /var/log/zip.log; rm -r /var/log/old")
	harness.Says(t, m.Sh("cd /var/log; test ! -e zip.log; test ! -e old; stat -c %U big.log; cat big.log grows.log; zcat zip.log.gz"), "ann a a a")
	m.Untry("l")
	m.Same("after destroy", found)
}

func testACommandLineIsTakenAsPeopleTypeIt(t *testing.T, m *machine.Machine) {
	m.Sh(`cd /root; printf '#!/bin/sh\ntouch ~/installed\n' | tee plain.sh >install.sh; chmod +x install.sh; cp install.sh /opt`)
	inRoot := func(line string) harness.Answer { return m.Run("sh", "-c", "cd /root; golem try --auto-approve "+line) }
	harness.Says(t, inRoot("--name r -- ./install.sh").Stdout, "+ /root/installed")
	harness.Says(t, inRoot("--name u --user ann -- /opt/install.sh").Stdout, "+ /home/ann/installed 0 bytes ann:ann")
	m.Untry("r")
	m.Untry("u")
	for line, hint := range map[string]string{
		"-- FOO=1 make": "golem try -- env FOO=1 make", "-- 'echo a | tee /b'": "golem try -- sh -c 'echo a | tee /b'",
		"-- ./plain.sh": "golem try -- sh ./plain.sh", "-- install.sh": "write ./install.sh",
	} {
		if a := inRoot(line); a.Code != 1 || !strings.Contains(a.Stderr, hint) {
			t.Errorf("%s: exit %d without %q:\n%s", line, a.Code, hint, a.Stderr)
		}
	}
	harness.Says(t, m.Run("setpriv", "--reuid=ann", "--clear-groups", "golem", "try", "--auto-approve", "--", "true").Stderr, "sudo golem try --user ann -- true")
	harness.Says(t, inRoot("--name idle -- true").Stdout, "There is nothing to apply.")
	if strings.Contains(m.Golem(0, "history", "--json").Stdout, "idle") {
		t.Error("a command that changed nothing took a revision")
	}
}

func testInputAndOutputReachTheCommand(t *testing.T, m *machine.Machine) {
	m.Sh("echo new | golem try --auto-approve --name in -- tee /etc/a.conf")
	m.Holds("/etc/a.conf", "new\n")
	m.Untry("in")
	harness.Says(t, m.Try("out", "echo password is $((40+2)); touch /opt/c").Stderr, "password is 42")
	m.Untry("out")
	failed := m.Golem(1, "try", "--auto-approve", "--", "sh", "-c", "echo Installing >&2; echo real reason; ls /root/x/y; echo Permission denied; exit 4").Stderr
	if harness.SaysAll(t, failed, "Installing real reason", "exit status 4"); strings.Contains(failed, "hint") {
		t.Errorf("it has a hint that is no help:\n%s", failed)
	}

	// At a terminal, the script comes from the pipe, and the answers from the keyboard.
	cmd, term := atTerminal(m, t, `echo 'printf "your name? "; read name </dev/tty; echo $name >/etc/name' | golem try --name pipe -- sh`)
	term.Await("your name?")
	term.TypeIn("ann\n")
	answerAt(t, cmd, term, "yes", 0)
	m.Holds("/etc/name", "ann\n")
	m.Untry("pipe")
}

func testTheWorkInAShellIsNotThrownAway(t *testing.T, m *machine.Machine) {
	m.Write("/etc/golem/golem.hcl", "policy { timeout = \"1ms\" }\n")
	cmd, term := atTerminal(m, t, "PS1='ready> ' golem try --name shell -- sh")
	term.Await("ready>")
	term.TypeIn("echo work >/etc/work; grep nothing /etc/work; exit\n")
	harness.Says(t, answerAt(t, cmd, term, "yes", 0), "it FAILED (exit status 1), and creates 1 path")
	m.Holds("/etc/work", "work\n")
	m.Sh("rm -r /etc/golem")
	m.Untry("shell")
}

func testTheSameNameIsTheNextRevision(t *testing.T, m *machine.Machine) {
	found := m.Print()
	for _, script := range []string{"echo 1 >/opt/v; echo one >>/etc/hosts", "echo 2 >/opt/v; echo two >>/etc/hosts"} {
		m.Sh("echo '" + script + "' | golem try --auto-approve --name app -- sh")
	}
	m.Holds("/opt/v", "2\n")
	harness.Says(t, m.Read("/etc/hosts"), "one two")
	m.Golem(0, "rollback", "--auto-approve", "--name", "app")
	m.Holds("/opt/v", "1\n")
	m.Untry("app")
	m.Same("after destroy", found)
	m.Declare(`command "web" { run = ["true"] }` + "\n")
	m.Apply()
	harness.Says(t, m.Golem(1, "try", "--auto-approve", "--name", "web", "--", "touch", "/opt/x").Stderr, `a scroll manages "web"`)
}

func testThePlanShowsWhatACarefulPersonLooksFor(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir -p /var/tmp/w /etc/cron.d /etc/sudoers.d; echo a >/var/tmp/w/a; ln -sfn /usr/share/zoneinfo/UTC /etc/localtime")
	said := m.Try("p", `echo a >/opt/a; echo x >>/etc/hosts; rm -r /var/tmp/w; ln -sfn /usr/share/zoneinfo/Europe/Rome /etc/localtime
mkdir /opt/t; install -m 4755 /bin/true /opt/t/root; echo '* * * * * root /opt/t/root' >/etc/cron.d/t
echo 'ann ALL=(ALL) ALL' >/etc/sudoers.d/open; install -m 440 /etc/sudoers.d/open /etc/sudoers.d/closed; echo 'PATH=/opt/t' >>/home/ann/.bashrc`).Stdout
	harness.SaysAll(t, said, "- /var/tmp/w/a", "link to /usr/share/zoneinfo/UTC → link to /usr/share/zoneinfo/Europe/Rome", "4755 (setuid)",
		"(cron job) + * * * * * root /opt/t/root", "(rules of sudo) + ann ALL=(ALL) ALL", "0440 (rules of sudo) not shown", "(start file of shells)")
	if strings.Index(said, "+ /opt/t/root") > strings.Index(said, "~ /etc/hosts") {
		t.Errorf("rights do not come first:\n%s", said)
	}
	m.Untry("p")
}

func testATriggerOfACapturedCommandIsUndoneToo(t *testing.T, m *machine.Machine) {
	found := m.Print()
	scroll := func(text, more string) {
		m.Declare(machine.OneAttempt + `file "/etc/map" { content = "` + text + `" }
command "map" {
  run          = ["sh", "-c", "tr a-z A-Z </etc/map >/etc/map.db; touch /opt/map-$(cat /etc/map)"]
  capture      = true
  triggered_by = ["file:/etc/map"]
}
` + more)
	}
	scroll("one", "")
	m.Apply()
	scroll("two", "")
	if plan := m.Apply().Stdout; strings.Contains(plan, "annot be undone") || strings.Contains(plan, "no undo") {
		t.Errorf("the plan doubts the undo:\n%s", plan)
	}
	m.Holds("/etc/map.db", "TWO")
	before := m.Print()
	scroll("three", "check \"command\" { run = [\"false\"] }\n")
	m.ApplyFails(3)
	m.Same("after a failed leaf", before)
	scroll("two", "")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	m.Same("after destroy", found)
}
