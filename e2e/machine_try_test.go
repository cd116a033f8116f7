package e2e

import (
	"os/exec"
	"strings"
	"testing"
)

// atTerminal starts a line of sh in the machine, at a terminal of its own.
func (m *machine) atTerminal(t *testing.T, line string) (*exec.Cmd, *terminal) {
	t.Helper()
	term := newTerminal(t, 100)
	cmd := m.command("setsid", "--ctty", "--wait", "sh", "-c", line)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.tty, term.tty, term.tty
	cmd.Env = append(cmd.Env, "NO_COLOR=1")
	m.check(cmd.Start())
	t.Cleanup(func() {
		if cmd.ProcessState == nil {
			_ = cmd.Process.Kill() // the test has failed
			_ = cmd.Wait()
		}
	})
	return cmd, term
}

// answerAt answers golem's question, and wants an exit code.
func answerAt(t *testing.T, cmd *exec.Cmd, term *terminal, answer string, code int) string {
	t.Helper()
	term.await(prompt)
	term.typeIn(answer + "\n")
	_ = cmd.Wait() // the exit code tells
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Fatalf("after %q golem exits with %d, want %d:\n%s", answer, got, code, term.shown())
	}
	return term.ended()
}

// TestTryInTheCopy has one host for the rules of the copy that golem try runs a command on.
func TestTryInTheCopy(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.unit("web.service", sleeper)
	m.sh("systemctl enable --now web; useradd -m ann")
	m.rules(
		rule{"NoChangesNothingNotEvenGolemsBinary", testNoChangesNothingNotEvenGolemsBinary},
		rule{"SystemctlAnswersAsTheHostsWould", testSystemctlAnswersAsTheHostsWould},
		rule{"AReloadARestartAndAStopAreDone", testAReloadARestartAndAStopAreDone},
		rule{"AServiceThatDoesNotStartRollsTheLeafBack", testAServiceThatDoesNotStartRollsTheLeafBack},
		rule{"TheCopyIsLikeAHost", testTheCopyIsLikeAHost},
		rule{"OnlyLinesAddedToALogAreNobodysChange", testOnlyLinesAddedToALogAreNobodysChange},
		rule{"ACommandLineIsTakenAsPeopleTypeIt", testACommandLineIsTakenAsPeopleTypeIt},
		rule{"InputAndOutputReachTheCommand", testInputAndOutputReachTheCommand},
		rule{"TheWorkInAShellIsNotThrownAway", testTheWorkInAShellIsNotThrownAway},
		rule{"TheSameNameIsTheNextRevision", testTheSameNameIsTheNextRevision},
		rule{"ThePlanShowsWhatACarefulPersonLooksFor", testThePlanShowsWhatACarefulPersonLooksFor},
		rule{"ATriggerOfACapturedCommandIsUndoneToo", testATriggerOfACapturedCommandIsUndoneToo},
	)
}

func testNoChangesNothingNotEvenGolemsBinary(t *testing.T, m *machine) {
	found := m.print()
	cmd, term := m.atTerminal(t, "golem try -- sh -c 'chmod 700 /usr/bin/systemctl; cp /usr/bin/systemctl /opt/copy; cmp /opt/copy /bin/systemctl; chmod 700 $(which systemctl); true'")
	says(t, answerAt(t, cmd, term, "no", 1), "~ /usr/bin/systemctl 0755 → 0700")
	m.same(`after "no"`, found)
	says(t, m.sh("stat -L -c %a $(which golem)"), "755")
}

func testSystemctlAnswersAsTheHostsWould(t *testing.T, m *machine) {
	found := m.print()
	said := m.try("s", `systemctl is-system-running; systemctl is-active web; test -z "$(systemctl -q is-active web)"
cp /usr/lib/systemd/system/web.service /etc/systemd/system/x.service; systemctl is-active x || echo code $?
systemctl enable --now x; systemctl is-active x; systemctl show -p ActiveState,LoadState,UnitFileState x; systemctl cat x | grep ExecStart
systemctl list-units --no-legend --type service 'x*'; systemctl status nosuch || echo code $?; systemctl start nosuch || echo code $?
env -i PATH=/usr/sbin:/usr/bin systemctl is-active x.service; reboot`)
	saysAll(t, said.stderr, "running active inactive code 3", "active ActiveState=active LoadState=loaded UnitFileState=enabled ExecStart=/bin/sleep infinity",
		"x.service loaded active running", "could not be found. code 4", "not found. code 5 active")
	saysAll(t, said.stdout, "+ start x.service", "golem does not do what it also asked of systemd: reboot")
	m.is("x active")
	says(t, m.untry("s"), "stop x.service")
	m.same("after destroy", found)
}

func testAReloadARestartAndAStopAreDone(t *testing.T, m *machine) {
	says(t, m.try("b", "echo 1 >/etc/web.conf; systemctl reload web; systemctl reload web").stdout, "reload web.service")
	m.holds("/run/web.reloads", "reloaded\n")
	says(t, m.untry("b"), "reload web.service")
	m.holds("/run/web.reloads", "reloaded\nreloaded\n")

	pid := m.pid("web")
	says(t, m.try("c", "systemctl stop web; systemctl start web; systemctl reload web").stdout, "restart web.service")
	if m.pid("web") == pid {
		t.Error("the service was not restarted")
	}
	m.untry("c")

	says(t, m.try("a", "systemctl disable --now web").stdout, "stop web.service")
	m.is("web inactive")
	says(t, m.untry("a"), "web.service stays stopped")
	says(t, m.enabled("web"), "enabled")

	// A scroll that does not say `units` gets a list, as it always did.
	m.declare("command \"up\" {\n  run = [\"sh\", \"-c\", \"touch /opt/up; systemctl start web\"]\n  capture = true\n}\n")
	says(t, m.apply().stdout, "start it yourself: systemctl start web.service")
	m.is("web inactive")
	m.sh("systemctl start web")
}

func testAServiceThatDoesNotStartRollsTheLeafBack(t *testing.T, m *machine) {
	found := m.print()
	said := m.golem(3, "try", "--auto-approve", "--", "sh", "-ec",
		`printf '[Service]\nExecStart=/bin/false\n' >/etc/systemd/system/bad.service; systemctl stop web; systemctl start bad`)
	says(t, said.stdout, "start bad.service")
	m.same("after the rollback", found)
	says(t, m.golem(1, "try", "--auto-approve", "--", "sh", "-ec", "systemctl restart web; exit 2").stderr, "golem try --live")
}

func testTheCopyIsLikeAHost(t *testing.T, m *machine) {
	m.sh("mkdir /srv/a /srv/b /srv/x; echo 2 >/srv/two; echo x >/srv/x/one; echo s >/srv/socket; mount --bind /srv/a /srv/b")
	defer m.sh("umount /srv/b; rm -r /srv/a /srv/b /srv/x /srv/two /srv/socket")
	found := m.print()
	said := m.try("z", `setsid -f sh -c 'echo $$ >/dev/shm/pid; exec sleep 99'; until test -s /dev/shm/pid; do sleep .1; done
kill $(cat /dev/shm/pid); tail --pid $(cat /dev/shm/pid) -f /dev/null
logger hi; test -k /dev/shm; mkdir -m 750 /run/app; echo 1 >/run/app/state; ln /srv/two /srv/three
echo through >/srv/b/f; grep -q through /srv/a/f; rm -r /srv/x; ln -s /srv/a /srv/x
mkdir -p /etc/sysctl.d /etc/tmpfiles.d; echo 'net.core.somaxconn = 777' >/etc/sysctl.d/app.conf; echo 'd /run/made 0700' >/etc/tmpfiles.d/app.conf`)
	saysAll(t, said.stdout, "not put in place: /run/app/state", "~ /srv/x directory → link to /srv/a")
	says(t, m.sh("stat -c %a /run/app /run/made; stat -c %h /srv/two; cat /srv/b/f; rmdir /run/made"), "750 700 2 through")
	if m.run("test", "-w", "/proc/sys/net/core/somaxconn").code == 0 {
		says(t, m.sh("cat /proc/sys/net/core/somaxconn"), "777")
	}
	m.untry("z")
	m.same("after destroy", found)
	if strings.TrimSpace(m.sh("cat /proc/sys/net/core/somaxconn")) == "777" {
		t.Error("the parameter stays")
	}
}

func testOnlyLinesAddedToALogAreNobodysChange(t *testing.T, m *machine) {
	m.sh("mkdir /var/log/old; echo a | tee /var/log/big.log /var/log/old/1 /var/log/zip.log >/var/log/grows.log")
	found := m.print()
	m.try("l", "echo b | tee -a /var/log/big.log >>/var/log/grows.log; chown ann /var/log/big.log; gzip /var/log/zip.log; rm -r /var/log/old")
	says(t, m.sh("cd /var/log; test ! -e zip.log; test ! -e old; stat -c %U big.log; cat big.log grows.log; zcat zip.log.gz"), "ann a a a")
	m.untry("l")
	m.same("after destroy", found)
}

func testACommandLineIsTakenAsPeopleTypeIt(t *testing.T, m *machine) {
	m.sh(`cd /root; printf '#!/bin/sh\ntouch ~/installed\n' | tee plain.sh >install.sh; chmod +x install.sh; cp install.sh /opt`)
	inRoot := func(line string) answer { return m.run("sh", "-c", "cd /root; golem try --auto-approve "+line) }
	says(t, inRoot("--name r -- ./install.sh").stdout, "+ /root/installed")
	says(t, inRoot("--name u --user ann -- /opt/install.sh").stdout, "+ /home/ann/installed 0 bytes ann:ann")
	m.untry("r")
	m.untry("u")
	for line, hint := range map[string]string{
		"-- FOO=1 make": "golem try -- env FOO=1 make", "-- 'echo a | tee /b'": "golem try -- sh -c 'echo a | tee /b'",
		"-- ./plain.sh": "golem try -- sh ./plain.sh", "-- install.sh": "write ./install.sh",
	} {
		if a := inRoot(line); a.code != 1 || !strings.Contains(a.stderr, hint) {
			t.Errorf("%s: exit %d without %q:\n%s", line, a.code, hint, a.stderr)
		}
	}
	says(t, m.run("setpriv", "--reuid=ann", "--clear-groups", "golem", "try", "--auto-approve", "--", "true").stderr, "sudo golem try --user ann -- true")
	says(t, inRoot("--name idle -- true").stdout, "There is nothing to apply.")
	if strings.Contains(m.golem(0, "history", "--json").stdout, "idle") {
		t.Error("a command that changed nothing took a revision")
	}
}

func testInputAndOutputReachTheCommand(t *testing.T, m *machine) {
	m.sh("echo new | golem try --auto-approve --name in -- tee /etc/a.conf")
	m.holds("/etc/a.conf", "new\n")
	m.untry("in")
	says(t, m.try("out", "echo password is $((40+2)); touch /opt/c").stderr, "password is 42")
	m.untry("out")
	failed := m.golem(1, "try", "--auto-approve", "--", "sh", "-c", "echo Installing >&2; echo real reason; ls /root/x/y; echo Permission denied; exit 4").stderr
	if saysAll(t, failed, "Installing real reason", "exit status 4"); strings.Contains(failed, "hint") {
		t.Errorf("it has a hint that is no help:\n%s", failed)
	}

	// At a terminal, the script comes from the pipe, and the answers from the keyboard.
	cmd, term := m.atTerminal(t, `echo 'printf "your name? "; read name </dev/tty; echo $name >/etc/name' | golem try --name pipe -- sh`)
	term.await("your name?")
	term.typeIn("ann\n")
	answerAt(t, cmd, term, "yes", 0)
	m.holds("/etc/name", "ann\n")
	m.untry("pipe")
}

func testTheWorkInAShellIsNotThrownAway(t *testing.T, m *machine) {
	m.write("/etc/golem/golem.hcl", "policy { timeout = \"1ms\" }\n")
	cmd, term := m.atTerminal(t, "PS1='ready> ' golem try --name shell -- sh")
	term.await("ready>")
	term.typeIn("echo work >/etc/work; grep nothing /etc/work; exit\n")
	says(t, answerAt(t, cmd, term, "yes", 0), "it FAILED (exit status 1), and creates 1 path")
	m.holds("/etc/work", "work\n")
	m.sh("rm -r /etc/golem")
	m.untry("shell")
}

func testTheSameNameIsTheNextRevision(t *testing.T, m *machine) {
	found := m.print()
	for _, script := range []string{"echo 1 >/opt/v; echo one >>/etc/hosts", "echo 2 >/opt/v; echo two >>/etc/hosts"} {
		m.sh("echo '" + script + "' | golem try --auto-approve --name app -- sh")
	}
	m.holds("/opt/v", "2\n")
	says(t, m.read("/etc/hosts"), "one two")
	m.golem(0, "rollback", "--auto-approve", "--name", "app")
	m.holds("/opt/v", "1\n")
	m.untry("app")
	m.same("after destroy", found)
	m.declare(`command "web" { run = ["true"] }` + "\n")
	m.apply()
	says(t, m.golem(1, "try", "--auto-approve", "--name", "web", "--", "touch", "/opt/x").stderr, `a scroll manages "web"`)
}

func testThePlanShowsWhatACarefulPersonLooksFor(t *testing.T, m *machine) {
	m.sh("mkdir -p /var/tmp/w /etc/cron.d /etc/sudoers.d; echo a >/var/tmp/w/a; ln -sfn /usr/share/zoneinfo/UTC /etc/localtime")
	said := m.try("p", `echo a >/opt/a; echo x >>/etc/hosts; rm -r /var/tmp/w; ln -sfn /usr/share/zoneinfo/Europe/Rome /etc/localtime
mkdir /opt/t; install -m 4755 /bin/true /opt/t/root; echo '* * * * * root /opt/t/root' >/etc/cron.d/t
echo 'ann ALL=(ALL) ALL' >/etc/sudoers.d/open; install -m 440 /etc/sudoers.d/open /etc/sudoers.d/closed; echo 'PATH=/opt/t' >>/home/ann/.bashrc`).stdout
	saysAll(t, said, "- /var/tmp/w/a", "link to /usr/share/zoneinfo/UTC → link to /usr/share/zoneinfo/Europe/Rome", "4755 (setuid)",
		"(cron job) + * * * * * root /opt/t/root", "(rules of sudo) + ann ALL=(ALL) ALL", "0440 (rules of sudo) not shown", "(start file of shells)")
	if strings.Index(said, "+ /opt/t/root") > strings.Index(said, "~ /etc/hosts") {
		t.Errorf("rights do not come first:\n%s", said)
	}
	m.untry("p")
}

func testATriggerOfACapturedCommandIsUndoneToo(t *testing.T, m *machine) {
	found := m.print()
	scroll := func(text, more string) {
		m.declare(oneAttempt + `file "/etc/map" { content = "` + text + `" }
command "map" {
  run          = ["sh", "-c", "tr a-z A-Z </etc/map >/etc/map.db; touch /opt/map-$(cat /etc/map)"]
  capture      = true
  triggered_by = ["file:/etc/map"]
}
` + more)
	}
	scroll("one", "")
	m.apply()
	scroll("two", "")
	if plan := m.apply().stdout; strings.Contains(plan, "cannot be undone") {
		t.Errorf("the plan doubts the undo:\n%s", plan)
	}
	m.holds("/etc/map.db", "TWO")
	before := m.print()
	scroll("three", "check \"command\" { run = [\"false\"] }\n")
	m.applyFails(3)
	m.same("after a failed leaf", before)
	scroll("two", "")
	says(t, m.plan(), "No changes.")
	m.destroy()
	m.same("after destroy", found)
}
