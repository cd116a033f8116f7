package capture

import (
	"fmt"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestTryLive has one host for the rules of commands that run on the real host, watched.
func TestTryLive(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "ALiveCommandIsShownAfterwardsAndNoUndoesIt", Test: testALiveCommandIsShownAfterwardsAndNoUndoesIt},
		machine.Rule{Name: "ALiveCommandThatFailsIsUndone", Test: testALiveCommandThatFailsIsUndone},
		machine.Rule{Name: "ALiveCommandOfAKilledGolemIsUndone", Test: testALiveCommandOfAKilledGolemIsUndone},
		machine.Rule{Name: "ALiveCommandIsReplacedAndRolledBack", Test: testALiveCommandIsReplacedAndRolledBack},
		machine.Rule{Name: "LiveIsRefusedWhereGolemCannotWatch", Test: testLiveIsRefusedWhereGolemCannotWatch},
	)
}

// needsItsService starts a service, and waits until that has written its data.
const needsItsService = `useradd -r shop
printf '[Service]\nUser=shop\nStateDirectory=shop\nExecStart=/bin/sh -c "echo rows >/var/lib/shop/db; exec sleep infinity"\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/shop.service
systemctl enable --now shop; until test -s /var/lib/shop/db; do sleep .1; done; echo 10.0.0.1 shop >>/etc/hosts
`

func testALiveCommandIsShownAfterwardsAndNoUndoesIt(t *testing.T, m *machine.Machine) {
	m.Write("/root/install.sh", needsItsService)
	found := m.Print()
	cmd, term := atTerminal(m, t, "golem try --live --name shop -- sh -e /root/install.sh")
	harness.SaysAll(t, answerAt(t, cmd, term, "no", 3), "on the real host", "SQL sent to a server that was there", "+ start shop.service", "+ 10.0.0.1 shop", "Keep these changes?")
	m.Same(`after "no"`, found)
	m.BackedUp("/var/lib/shop/db", "rows")

	cmd, term = atTerminal(m, t, "golem try --live --name shop -- sh -e /root/install.sh")
	answerAt(t, cmd, term, "yes", 0)
	m.Is("shop active")
	harness.SaysAll(t, m.Untry("shop"), "stop shop.service", "Data that stays /var/lib/shop", "user shop stays")
	m.Sh("userdel shop; rm -r /var/lib/shop")
	m.Same("after destroy", found)
}

func testALiveCommandThatFailsIsUndone(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "tool", Files: map[string]string{"/usr/share/tool/v": "1"}})
	m.Sh("echo one >/srv/one; ln /srv/one /srv/twin; touch /var/log/dpkg.log")
	found := m.Print()
	said := m.Golem(3, "try", "--live", "--auto-approve", "--", "sh", "-ec", "echo more >>/srv/one; apt-get install -y -qq tool; mv /etc/skel /etc/moved; echo why; exit 5")
	harness.Says(t, said.Stdout, "exit status 5: why")
	m.Same("after the failure", found)
}

func testALiveCommandOfAKilledGolemIsUndone(_ *testing.T, m *machine.Machine) {
	found := m.Print()
	cmd := m.Start("golem", "try", "--live", "--auto-approve", "--", "sh", "-ec",
		"echo x >>/etc/hosts; touch /opt/started; until test -e /dev/shm/go; do sleep .1; done; rm /dev/shm/go; echo late >/etc/late")
	m.Until("the command runs", func() bool { return m.Exists("/opt/started") })
	m.Signal(cmd, unix.SIGKILL)
	m.Write("/dev/shm/go", "")
	m.Golem(0, "recover")
	m.Same("after the recovery", found)
	m.Sh("test -z \"$(find /var/lib/golem -name '*.watched.*')\"")
}

func testALiveCommandIsReplacedAndRolledBack(t *testing.T, m *machine.Machine) {
	found := m.Print()
	var keys []string
	for _, version := range []int{1, 2} {
		m.Declare(fmt.Sprintf("command \"app\" {\n  run = [\"sh\", \"-c\", \"touch /opt/v%d; head -c 9 /dev/urandom >/etc/key\"]\n  capture = \"live\"\n}\n", version))
		m.Apply()
		keys = append(keys, m.Read("/etc/key"))
	}
	harness.Says(t, m.Sh("ls /opt; echo end"), "v2 end")
	harness.Says(t, m.Plan(), "No changes.")
	m.Golem(0, "rollback", "--auto-approve")
	m.Holds("/etc/key", keys[0])
	m.Sh("test -e /opt/v1; test ! -e /opt/v2")
	m.Destroy()
	m.Same("after destroy", found)
}

func testLiveIsRefusedWhereGolemCannotWatch(t *testing.T, m *machine.Machine) {
	a := m.Run("setpriv", "--bounding-set", "-sys_ptrace", "golem", "try", "--live", "--auto-approve", "--", "touch", "/opt/ran")
	if harness.Says(t, a.Stderr, "golem cannot watch a command here"); a.Code != 1 || m.Exists("/opt/ran") {
		t.Errorf("it exits with %d, or the command ran", a.Code)
	}
}
