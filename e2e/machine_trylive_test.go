package e2e

import (
	"fmt"
	"testing"

	"golang.org/x/sys/unix"
)

// TestTryLive has one host for the rules of commands that run on the real host, watched.
func TestTryLive(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"ALiveCommandIsShownAfterwardsAndNoUndoesIt", testALiveCommandIsShownAfterwardsAndNoUndoesIt},
		rule{"ALiveCommandThatFailsIsUndone", testALiveCommandThatFailsIsUndone},
		rule{"ALiveCommandOfAKilledGolemIsUndone", testALiveCommandOfAKilledGolemIsUndone},
		rule{"ALiveCommandIsReplacedAndRolledBack", testALiveCommandIsReplacedAndRolledBack},
		rule{"LiveIsRefusedWhereGolemCannotWatch", testLiveIsRefusedWhereGolemCannotWatch},
	)
}

// needsItsService starts a service, and waits until that has written its data.
const needsItsService = `useradd -r shop
printf '[Service]\nUser=shop\nStateDirectory=shop\nExecStart=/bin/sh -c "echo rows >/var/lib/shop/db; exec sleep infinity"\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/shop.service
systemctl enable --now shop; until test -s /var/lib/shop/db; do sleep .1; done; echo 10.0.0.1 shop >>/etc/hosts
`

func testALiveCommandIsShownAfterwardsAndNoUndoesIt(t *testing.T, m *machine) {
	m.write("/root/install.sh", needsItsService)
	found := m.print()
	cmd, term := m.atTerminal(t, "golem try --live --name shop -- sh -e /root/install.sh")
	saysAll(t, answerAt(t, cmd, term, "no", 3), "on the real host", "SQL sent to a server that was there", "+ start shop.service", "+ 10.0.0.1 shop", "Keep these changes?")
	m.same(`after "no"`, found)
	m.backedUp("/var/lib/shop/db", "rows")

	cmd, term = m.atTerminal(t, "golem try --live --name shop -- sh -e /root/install.sh")
	answerAt(t, cmd, term, "yes", 0)
	m.is("shop active")
	saysAll(t, m.untry("shop"), "stop shop.service", "its data stays: /var/lib/shop", "user shop stays")
	m.sh("userdel shop; rm -r /var/lib/shop")
	m.same("after destroy", found)
}

func testALiveCommandThatFailsIsUndone(t *testing.T, m *machine) {
	m.repo(tiny{Name: "tool", Files: map[string]string{"/usr/share/tool/v": "1"}})
	m.sh("echo one >/srv/one; ln /srv/one /srv/twin; touch /var/log/dpkg.log")
	found := m.print()
	said := m.golem(3, "try", "--live", "--auto-approve", "--", "sh", "-ec", "echo more >>/srv/one; apt-get install -y -qq tool; mv /etc/skel /etc/moved; echo why; exit 5")
	says(t, said.stdout, "exit status 5: why")
	m.same("after the failure", found)
}

func testALiveCommandOfAKilledGolemIsUndone(_ *testing.T, m *machine) {
	found := m.print()
	cmd := m.start("golem", "try", "--live", "--auto-approve", "--", "sh", "-ec",
		"echo x >>/etc/hosts; touch /opt/started; until test -e /dev/shm/go; do sleep .1; done; rm /dev/shm/go; echo late >/etc/late")
	m.until("the command runs", func() bool { return m.exists("/opt/started") })
	m.signal(cmd, unix.SIGKILL)
	m.write("/dev/shm/go", "")
	m.golem(0, "recover")
	m.same("after the recovery", found)
	m.sh("test -z \"$(find /var/lib/golem -name '*.watched.*')\"")
}

func testALiveCommandIsReplacedAndRolledBack(t *testing.T, m *machine) {
	found := m.print()
	var keys []string
	for _, version := range []int{1, 2} {
		m.declare(fmt.Sprintf("command \"app\" {\n  run = [\"sh\", \"-c\", \"touch /opt/v%d; head -c 9 /dev/urandom >/etc/key\"]\n  capture = \"live\"\n}\n", version))
		m.apply()
		keys = append(keys, m.read("/etc/key"))
	}
	says(t, m.sh("ls /opt; echo end"), "v2 end")
	says(t, m.plan(), "No changes.")
	m.golem(0, "rollback", "--auto-approve")
	m.holds("/etc/key", keys[0])
	m.sh("test -e /opt/v1; test ! -e /opt/v2")
	m.destroy()
	m.same("after destroy", found)
}

func testLiveIsRefusedWhereGolemCannotWatch(t *testing.T, m *machine) {
	a := m.run("setpriv", "--bounding-set", "-sys_ptrace", "golem", "try", "--live", "--auto-approve", "--", "touch", "/opt/ran")
	if says(t, a.stderr, "golem cannot watch a command here"); a.code != 1 || m.exists("/opt/ran") {
		t.Errorf("it exits with %d, or the command ran", a.code)
	}
}
