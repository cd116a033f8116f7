package capture

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestWhatTryNames has one host for the rules of what golem try and its undo must not pass over in silence.
func TestWhatTryNames(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AnEditedConfigurationGoesWholeWithItsPackage", Test: testAnEditedConfigurationGoesWholeWithItsPackage},
		machine.Rule{Name: "AServiceThatKeepsItsOldProgramIsNamed", Test: testAServiceThatKeepsItsOldProgramIsNamed},
		machine.Rule{Name: "DataThatAServiceWritesAsItStopsIsReported", Test: testDataThatAServiceWritesAsItStopsIsReported},
		machine.Rule{Name: "TheFewFilesThatMakeAProgramDataAreNamed", Test: testTheFewFilesThatMakeAProgramDataAreNamed},
		machine.Rule{Name: "AFailedPlaybookIsToldByItsTask", Test: testAFailedPlaybookIsToldByItsTask},
		machine.Rule{Name: "AUsersOwnGroupComesFromNoPackage", Test: testAUsersOwnGroupComesFromNoPackage},
		machine.Rule{Name: "ASecondTryShowsNothingThatNobodyWrote", Test: testASecondTryShowsNothingThatNobodyWrote},
	)
}

func testAnEditedConfigurationGoesWholeWithItsPackage(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{
		Name: "proxy", Conffiles: []string{"/etc/proxy/proxy.cfg"}, Files: map[string]string{"/etc/proxy/proxy.cfg": "global\n"},
		Postinst: "echo generated >/etc/proxy/main.cf",
	})
	m.Try("p", "apt-get install -y -qq proxy; echo role >>/etc/proxy/proxy.cfg")
	m.Sh("echo by hand | tee -a /etc/proxy/proxy.cfg >>/etc/proxy/main.cf")
	if said := m.Untry("p"); m.Exists("/etc/proxy") {
		t.Errorf("a stump stays:\n%s", said)
	}
	m.BackedUp("/etc/proxy/proxy.cfg", "global\nrole\nby hand")
	m.BackedUp("/etc/proxy/main.cf", "generated\nby hand")
}

func testAServiceThatKeepsItsOldProgramIsNamed(t *testing.T, m *machine.Machine) {
	m.Unit("prog.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=exec\nExecStart=/opt/prog infinity\n")
	m.Sh("cp /bin/sleep /opt/prog; systemctl start prog")
	const upgrade = "cp /opt/prog /opt/new; echo >>/opt/new; mv /opt/new /opt/prog"
	const stale = "Not in effect"
	harness.SaysAll(t, m.Try("v", upgrade).Stdout, "! prog.service keeps running the old /opt/prog", stale, "systemctl restart prog.service")
	m.Must("systemctl", "restart", "prog")
	harness.SaysAll(t, m.Untry("v"), stale, "prog.service still runs the old /opt/prog")
	saysNone(t, m.Try("v", upgrade+"; systemctl stop prog").Stdout, "keeps running", stale)
	m.Untry("v")
	m.Must("systemctl", "start", "prog")
	saysNone(t, m.Try("v", upgrade+"; systemctl restart prog", "--live").Stdout, stale)
	saysNone(t, m.Untry("v"), stale)
	harness.Says(t, m.Try("v", upgrade, "--live").Stdout, "prog.service still runs the old /opt/prog")
	m.Untry("v")

	// A script that a file replaces stays in golem status, until a trigger restarts its service.
	m.Unit("loop.service", "[Service]\nType=exec\nExecStart=/opt/loop\n")
	m.Sh(`printf '#!/bin/sh\nwhile :; do sleep 100; done\n' >/opt/loop; chmod +x /opt/loop; systemctl start loop`)
	const script = machine.NoWatch + `file "/opt/loop" { content = "#!/bin/sh\nwhile :; do sleep 200; done\n" }` + "\n"
	m.Declare(script)
	harness.SaysAll(t, m.ApplyFails(3), "loop.service still runs the old /opt/loop", `restart_on = ["/opt/loop"]`)
	harness.Says(t, m.Golem(3, "status").Stdout, "loop.service still runs the old /opt/loop")
	m.Declare(script + `service "loop" { restart_on = ["/opt/loop"] }`)
	saysNone(t, m.Apply().Stdout+m.Golem(0, "status").Stdout, "still runs")
	m.Must("systemctl", "stop", "loop")
}

func testDataThatAServiceWritesAsItStopsIsReported(t *testing.T, m *machine.Machine) {
	m.Try("r", `useradd -r store; install -d -o store /var/lib/store
printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nUser=store\nExecStart=/bin/true\nExecStop=/bin/sh -c "echo rows >/var/lib/store/dump"\n' >/etc/systemd/system/store.service
systemctl start store`)
	harness.SaysAll(t, m.Untry("r"), "left r: its data stays: /var/lib/store (5 bytes)", "user store stays")
	m.Sh("userdel store; rm -r /var/lib/store")
}

func testTheFewFilesThatMakeAProgramDataAreNamed(t *testing.T, m *machine.Machine) {
	m.Try("z", "mkdir -p /opt/kit/cache /var/lib/mail; for i in $(seq 20); do echo x >/opt/kit/$i; done")
	m.Sh(`echo 1 >/opt/kit/cache/stamp; printf '%32d\n' 77 >/var/lib/mail/master.lock`)
	said := m.Untry("z")
	harness.Says(t, said, "Data that stays /opt/kit (42 bytes) because of /opt/kit/cache/stamp")
	saysNone(t, said, "/var/lib/mail")
	m.Sh("rm -r /opt/kit; test ! -e /var/lib/mail")
}

func testAFailedPlaybookIsToldByItsTask(t *testing.T, m *machine.Machine) {
	m.Write("/root/said", "fatal: [localhost]: FAILED! => chattr failed\n\nPLAY RECAP ****\nlocalhost : ok=1 failed=1\n")
	said := m.Golem(1, "try", "--auto-approve", "--", "sh", "-c", "cat /root/said; exit 2").Stderr
	harness.SaysAll(t, said, "exit status 2: fatal: [localhost]: FAILED! => chattr failed", "attributes of a file (chattr)", "golem try --live")
}

func testASecondTryShowsNothingThatNobodyWrote(t *testing.T, m *machine.Machine) {
	m.Try("l", "ln -sfn one /etc/choice", "--live")
	saysNone(t, m.Try("l", "touch /opt/two", "--live").Stdout, "GOLEM_TRY_REVISION")
	m.Sh("ln -sfn other /etc/choice")
	harness.Says(t, m.Untry("l"), "the target of /etc/choice stays")
	m.Sh("rm /etc/choice")
}

func testAUsersOwnGroupComesFromNoPackage(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "tree"})
	m.Declare("apt \"tree\" {}\nuser \"editor\" {}\ndirectory \"/srv/e\" { group = \"editor\" }\n")
	harness.Says(t, m.Plan(), "a new user, group editor (created in this run)")
}
