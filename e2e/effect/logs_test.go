package effect

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestLoggedErrors(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "ARejectedFileFailsTheLeafEachTime", Test: testRejection},
		machine.Rule{Name: "AFileThatIsRejectedForItsNewModeFailsTheLeaf", Test: testRejectedMode},
		machine.Rule{Name: "AFailedReloadOfOneFileFailsTheLeafWithoutAPath", Test: testPathlessRejection},
		machine.Rule{Name: "OldErrorsDoNotCountAndThreeNewOnesAreQuoted", Test: testQuotes},
		machine.Rule{Name: "LongLinesAndJournalNamespacesAreRead", Test: testLongLinesAndNamespaces},
		machine.Rule{Name: "TheWordClientHidesARejectionOnlyBesideAnAddress", Test: testRequestWords},
		machine.Rule{Name: "ACorrectedTypoExcusesNoLaterOne", Test: testCorrectedTypo},
		machine.Rule{Name: "ThePolicyAndARollbackKeepTheLeaf", Test: testPolicy},
		machine.Rule{Name: "ErrorLogsAreReadAndAccessLogsAreNot", Test: testLogFiles},
		machine.Rule{Name: "ARejectedStartIsTriedTwiceUnlessRetryIsSet", Test: testTwoTries},
		machine.Rule{Name: "AFailureShowsItsCauseFromThisStartAlone", Test: testCause},
		machine.Rule{Name: "ASecretIsNotQuoted", Test: testSecrets},
		machine.Rule{Name: "AFloodWithColoursAndBinaryDataFailsNoRun", Test: testFlood},
		machine.Rule{Name: "AWordOfASecretIsNotQuoted", Test: testSecretWord},
		machine.Rule{Name: "WithoutTheOlderJournalAnErrorIsOnlyQuoted", Test: testShortJournal},
		machine.Rule{Name: "WithoutRootOrJournalNoRunFails", Test: testBlind},
	)
}

func rejects(conf string) string { return "echo 'error: cannot parse " + conf + ", line 1'\n" }

func testRejection(t *testing.T, m *machine.Machine) {
	conf := toy(m, "strict")
	pid := m.PID("strict")
	declare(m, shortWatch, file(conf, rejects(conf)), triggered("strict", "reload", conf))
	for range 2 {
		harness.Says(t, apply(m, 3).warns().quotes("cannot parse").text, "log:strict.service")
		m.Holds(conf, "")
	}
	if m.PID("strict") != pid {
		t.Error("the server was restarted")
	}
}

func testPathlessRejection(_ *testing.T, m *machine.Machine) {
	const logs = `echo 'level=error msg="Error reloading config" err="error parsing config file: field prober_x not found"'` // as the blackbox exporter
	conf := toy(m, "exporter")
	trigger := triggered("exporter", "reload", conf)
	declare(m, shortWatch, file(conf, logs), trigger)
	for range 2 {
		apply(m, 3).quotes("Error reloading config")
		m.Holds(conf, "")
	}
	declare(m, shortWatch, file(conf, logs), file("/etc/exporter/other.conf", "a"), trigger)
	apply(m, 0).quotes("Error reloading config")
}

func testRejectedMode(_ *testing.T, m *machine.Machine) {
	const rules = "/etc/humble/rules.conf"
	m.Write(toy(m, "humble", "User=daemon"), "test -r "+rules+" || echo failed to load "+rules+": Permission denied\n")
	m.Write(rules, "")
	declare(m, shortWatch+`ignore_checks = ["effect:humble"]`, `file "`+rules+`" { mode = "0600" }`, triggered("humble", "reload", rules))
	apply(m, 3).quotes("Permission denied")
	m.Must("runuser", "-u", "daemon", "cat", rules)
}

func testLongLinesAndNamespaces(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "long")
	declare(m, shortWatch, file(conf, "echo error: cannot parse "+conf+": $(seq 2000)"), triggered("long", "reload", conf))
	apply(m, 3).quotes("cannot parse")

	conf = toy(m, "apart", "LogNamespace=apart")
	m.Must("systemctl", "start", "systemd-journald@apart")
	declare(m, shortWatch, file(conf, rejects(conf)), triggered("apart", "reload", conf))
	apply(m, 3).quotes("cannot parse")
}

func testRequestWords(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "wordy")
	trigger := triggered("wordy", "reload", conf)
	declare(m, shortWatch, file(conf, "echo cannot parse "+conf+" line 1: bad client section"), trigger)
	apply(m, 3).quotes("bad client section")
	declare(m, shortWatch, file(conf, "echo cannot open "+conf+", client: 192.0.2.7"), trigger)
	apply(m, 0).quotes()
}

func testCorrectedTypo(_ *testing.T, m *machine.Machine) {
	for name, c := range map[string]struct{ verb, redirect string }{"typo": {"restart", ""}, "typofile": {"reload", ">&2"}} {
		conf := toy(m, name, "StandardError=append:/var/log/"+name+".log")
		typo := "echo $(date '+%F %T.%3N') syntax error in " + conf + ":$$ " + c.redirect + "\n"
		m.Write(conf, typo+"journalctl --sync")
		m.Must("systemctl", "reload", name)
		m.Write(conf, "")
		m.Must("systemctl", c.verb, name)
		m.Must("journalctl", "--sync")
		declare(m, shortWatch, file(conf, typo), triggered(name, "reload", conf))
		apply(m, 3).quotes("syntax error")
		m.Holds(conf, "")
	}
}

func testQuotes(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "noisy")
	always := rejects(conf) + "seq 1100\necho \"[$$] error: no IPv6\"\n"
	m.Write(conf, always)
	m.Must("systemctl", "reload", "noisy")
	m.AwaitLog("noisy", "no IPv6", 1)
	declare(m, shortWatch, triggered("noisy", "reload", conf), file(conf, always+
		"echo '<3>zone is gone'; for w in x y z; do echo job $w failed; done; echo error: "+conf+":3: this option is deprecated"))
	apply(m, 0).quotes("deprecated", "zone is gone", "job x failed")
}

func testPolicy(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "lenient")
	trigger := triggered("lenient", "reload", conf)
	declare(m, shortWatch, file(conf, rejects(conf)), trigger)
	apply(m, 3)
	declare(m, shortWatch+`on_worse = "ignore"`, file(conf, rejects(conf)), trigger)
	apply(m, 0).quotes("cannot parse")
	declare(m, shortWatch+`ignore_checks = ["log:lenient"]`, file(conf, rejects(conf)+"#"), trigger)
	apply(m, 0).quotes()
	declare(m, shortWatch, file(conf, "# good"), trigger)
	apply(m, 0).quotes()
	ask(m, 0, "report", "rollback", "--auto-approve")
	m.Holds(conf, rejects(conf)+"#")
}

func testLogFiles(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "filed", "StandardOutput=append:/var/log/access.log", "StandardError=append:/var/log/filed.log")
	declare(m, noWatch, file(conf, rejects(conf)), triggered("filed", "reload", conf))
	apply(m, 0).quotes()
	declare(m, noWatch, file(conf, "exec >&2\n"+rejects(conf)), triggered("filed", "reload", conf))
	apply(m, 3).quotes("cannot parse")
}

func testTwoTries(t *testing.T, m *machine.Machine) {
	conf := toy(m, "twice")
	for _, c := range []struct {
		policy, says string
		want         int
	}{{"", rejects(conf), 2}, {`retry { base_delay = "1ms" }`, rejects(conf), 5}, {"", "echo connection refused\n", 5}} {
		declare(m, noWatch+c.policy, file(conf, c.says+"sleep .1; exit 1"), triggered("twice", "reload", conf))
		if d := apply(m, 3); d.Leaves[0].Attempts != c.want {
			t.Errorf("%+v: %s", c, d.text)
		}
	}
}

func testCause(t *testing.T, m *machine.Machine) {
	conf := toy(m, "crash", "ExecStop=-/bin/sh /root/stop")
	m.Write(conf, "echo Server ready")
	m.Must("systemctl", "reload", "crash")
	const signalJournald = "kill -%s $(systemctl show --value -p MainPID systemd-journald)"
	for _, frames := range []int{1, 300} {
		// journald falls behind, as on a busy host. It then reads the first line before systemd's messages.
		m.Write("/root/stop", ": >/root/stop; "+fmt.Sprintf(signalJournald, "STOP"))
		m.Write("/root/crash", fmt.Sprintf("echo Error: bad; "+signalJournald+"; sleep .2; seq -f '\tat frame %%g' %d; echo Node.js v18; exit 1", "CONT", frames))
		declare(m, fullWatch+"retry { max_attempts = 1 }", file(conf, ". /root/crash"), triggered("crash", "restart", conf))
		_, report, _ := strings.Cut(m.ApplyFails(3), "\nPlan: ")
		harness.SaysAll(t, report, "crash.service: Error: bad", "at frame 1")
		lacks(t, report, "Server ready", "Logged errors", `\u0009`)
	}
}

func testSecrets(t *testing.T, m *machine.Machine) {
	m.Sh("umask 077; echo KEY=staplebattery >/etc/secret.env")
	conf := toy(m, "secret", "EnvironmentFile=/etc/secret.env")
	m.Must("chmod", "600", conf)
	declare(m, shortWatch, "variable \"token\" {\n default = \"correcthorse\"\n sensitive = true\n}", triggered("secret", "reload", conf),
		file(conf, "echo login ${var.token} failed; echo key $KEY failed; echo error: ${var.token} in "+conf+":1"))
	d := apply(m, 3)
	harness.Says(t, d.text, "may hold a secret")
	lacks(t, d.text+m.Golem(0, "show").Stdout+m.Golem(3, "status").Stdout, "correcthorse", "staplebattery")
}

func testFlood(t *testing.T, m *machine.Machine) {
	conf := toy(m, "flood")
	declare(m, shortWatch, triggered("flood", "reload", conf),
		file(conf, `printf '\033[31mERROR\033[0m\tbad \377\001 bytes\n'; seq -f 'job %g failed' 20000; cat /bin/true`))
	d := apply(m, 0)
	harness.SaysAll(t, fmt.Sprint(d.LoggedErrors), "ERROR bad", "job 1 failed")
	lacks(t, fmt.Sprint(d.LoggedErrors), "\x1b", "\x01", "job 2 failed")
}

func testSecretWord(t *testing.T, m *machine.Machine) {
	const included = "/etc/word/conf.d/a.conf"
	m.Write(toy(m, "word"), "echo error: $(cut -d' ' -f1 "+included+")")
	declare(m, shortWatch, "variable \"p\" {\n default = \"Zq8horse battery9Staple\"\n sensitive = true\n}",
		file(included, "${var.p}\n"), triggered("word", "reload", included))
	lacks(t, apply(m, 0).quotes("may hold a secret").text, "Zq8horse")
}

func testShortJournal(_ *testing.T, m *machine.Machine) {
	conf := toy(m, "aged")
	m.Sh("journalctl --sync; journalctl --rotate; journalctl --quiet --vacuum-size=1")
	declare(m, shortWatch, file(conf, rejects(conf)), triggered("aged", "reload", conf))
	apply(m, 0).quotes("cannot parse")
}

func testBlind(t *testing.T, m *machine.Machine) {
	conf := toy(m, "blind")
	m.Write("/tmp/user/main.hcl", file(conf, "# by a user")+"\n"+idleHandler(conf))
	m.Must("chown", "-R", "nobody:", "/tmp/user", "/etc/blind")
	harness.Says(t, m.Sh("set +e; cd /; runuser -u nobody -- golem apply --auto-approve --state /tmp/user/state/db /tmp/user; test $? = 3"), "was not reloaded")
	m.Sh("chown -R root: /etc/blind; rm /bin/journalctl")
	declare(m, noWatch, file(conf, rejects(conf)), triggered("blind", "reload", conf))
	apply(m, 0).warns().quotes()
}
