package effect

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestNoAnswerIsNotYes makes each program slow, silent or killed in turn. The engine's own tests do that to each call of
// systemctl, docker and podman.
func TestNoAnswerIsNotYes(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AJournalIsAwaitedOrNamed", Test: testUnansweredJournal},
		machine.Rule{Name: "AServerKeepsRunningUntilItsTestAnswers", Test: testUnansweredConfigTest},
		machine.Rule{Name: "AKilledSystemctlIsNamed", Test: testUnansweredSystemctl},
	)
}

// wrap puts a shell command before each call of a program in /bin, for the time of a rule.
func wrap(m *machine.Machine, program, before string) {
	wrapper := "/usr/local/bin/" + program
	m.Write(wrapper, "#!/bin/sh\n"+before+"\nexec /bin/"+program+" \"$@\"\n")
	m.Must("chmod", "755", wrapper)
	m.T.Cleanup(func() { m.Must("rm", "-f", wrapper) })
}

func testUnansweredJournal(t *testing.T, m *machine.Machine) {
	const unread = "golem could not read the log of late.service"
	conf := toy(m, "late")
	for _, c := range []struct {
		before string
		code   int
		says   []string
	}{
		{"mkdir /run/slept 2>/dev/null && sleep 4", 3, []string{"rejects its new configuration"}},
		{"exec sleep infinity", 0, []string{unread, "still running after 15s"}},
		{"kill -9 $$", 0, []string{unread, "signal: killed"}},
		{"exit 1", 0, []string{unread, "exit status 1"}},
	} {
		wrap(m, "journalctl", c.before)
		declare(m, shortWatch, file(conf, rejects(conf)+"# "+c.before), triggered("late", "reload", conf))
		harness.SaysAll(t, m.ApplyFails(c.code), c.says...)
	}
}

func testUnansweredConfigTest(t *testing.T, m *machine.Machine) {
	const conf = "/etc/nginx/nginx.conf" // a script, which only the test runs
	m.Write(conf, "")
	m.Write("/usr/sbin/nginx", "#!/bin/sh\n[ $# != 0 ] || exec sleep infinity\n. "+conf+"\n")
	m.Must("chmod", "755", "/usr/sbin/nginx")
	defer m.Must("rm", "/usr/sbin/nginx")
	m.Unit("nginx.service", "[Service]\nExecStart=/usr/sbin/nginx\n")
	m.Must("systemctl", "start", "nginx")
	pid := m.PID("nginx")
	for _, c := range []struct{ timeout, script, says string }{
		{"5m", "sleep 11; echo 'nginx: [emerg] unknown directive' >&2; exit 1", "config:nginx fails, so the server keeps running"},
		{"5s", "exec sleep infinity", "config:nginx gave no answer, so the server keeps running"},
		{"5m", "kill -9 $$", "config:nginx gave no answer, so the server keeps running"},
	} {
		declare(m, noWatch+`timeout = "`+c.timeout+`"`, file(conf, c.script), triggered("nginx", "restart", conf))
		said := m.ApplyFails(3)
		if harness.Says(t, said, c.says); m.PID("nginx") != pid || strings.Contains(said, "trying again") {
			t.Errorf("the server was restarted, or the test was retried:\n%s", said)
		}
		m.Holds(conf, "")
	}

	m.Write(conf, "kill -9 $$")
	declare(m, noWatch+"retry { max_attempts = 1 }", file(conf, "true"), triggered("nginx", "restart", conf), `check "command" { run = ["false"] }`)
	harness.Says(t, m.ApplyFails(3), "The undo restarted nginx.service without an answer from config:nginx")
}

func testUnansweredSystemctl(t *testing.T, m *machine.Machine) {
	conf := toy(m, "unasked")
	declare(m, noWatch, file(conf, "# new"))
	m.ApplyAsRelease(released)
	wrap(m, "systemctl", `case "$*" in *list-units*|*show*) kill -9 $$;; esac`)
	harness.SaysAll(t, m.Run("golem", "status").Stdout, "failed units are not known", "could not find out whether unasked.service has loaded its files")
	declare(m, noWatch+`ignore_checks = ["effect:unasked"]`, file(conf, "# newer"))
	harness.SaysAll(t, m.ApplyFails(0), "golem could not check units", "signal: killed")
}
