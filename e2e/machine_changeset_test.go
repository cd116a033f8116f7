package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// try runs a line of bash with golem try, under a name.
func (m *machine) try(name, line string, flags ...string) answer {
	m.t.Helper()
	return m.golem(0, append(append([]string{"try", "--auto-approve", "--name", name}, flags...), "--", "bash", "-ec", line)...)
}

// untry destroys what golem try did under a name, and returns the plan and the report.
func (m *machine) untry(name string) string {
	m.t.Helper()
	return m.golem(0, "destroy", "--auto-approve", "--name", name).stdout
}

// holds wants a file with a text.
func (m *machine) holds(file, want string) {
	m.t.Helper()
	if !m.exists(file) {
		m.t.Errorf("%s is gone, want %q", file, want)
	} else if got := m.read(file); got != want {
		m.t.Errorf("%s has %q, want %q", file, got, want)
	}
}

// backedUp wants a backup of a file that has a text.
func (m *machine) backedUp(file, want string) {
	m.t.Helper()
	for _, b := range (&othersRun{machine: m}).backups() {
		if b.Path == file && strings.Contains(b.text, want) {
			return
		}
	}
	m.t.Errorf("no backup of %s has %q:\n%s", file, want, m.golem(0, "backups", "list").stdout)
}

// TestChangeSets has one host for the rules of how golem undoes what a program changed.
func TestChangeSets(t *testing.T) {
	t.Parallel()
	boot(t).rules(
		rule{"AClashInOneLineCostsNoOtherLine", testAClashInOneLineCostsNoOtherLine},
		rule{"OthersLinesStayInATextThatTheCommandCreated", testOthersLinesStayInATextThatTheCommandCreated},
		rule{"AServiceStopsBeforeItsFilesAreLookedAt", testAServiceStopsBeforeItsFilesAreLookedAt},
		rule{"DataStaysWholeWithItsOwner", testDataStaysWholeWithItsOwner},
		rule{"TwoTriesOnOnePathComeBackInAnyOrder", testTwoTriesOnOnePathComeBackInAnyOrder},
		rule{"AFileThatOnlyGotAModeMayBeGone", testAFileThatOnlyGotAModeMayBeGone},
		rule{"InstancesAndLinkedUnitsStopWithTheirFiles", testInstancesAndLinkedUnitsStopWithTheirFiles},
		rule{"DataOfAFailedLeafGoesToTheBackups", testDataOfAFailedLeafGoesToTheBackups},
		rule{"ManyFilesOfDataAreOneBackup", testManyFilesOfDataAreOneBackup},
		rule{"ANewVersionOrARepairKeepsTheData", testANewVersionOrARepairKeepsTheData},
		rule{"ProtectStopsAChangeThatUndoesACommand", testProtectStopsAChangeThatUndoesACommand},
		rule{"ARollbackBringsTheSameBytesBack", testARollbackBringsTheSameBytesBack},
		rule{"CommandsThatChangeTogetherAreUndoneFromTheBottomUp", testCommandsThatChangeTogetherAreUndoneFromTheBottomUp},
	)
}

func testAClashInOneLineCostsNoOtherLine(t *testing.T, m *machine) {
	m.sh("useradd -m -s /bin/bash ann; printf 'Port 22\nPasswordAuthentication yes\nX11 yes\n' >/etc/s.conf")
	m.try("d", "chsh -s /bin/sh ann; echo root:one | chpasswd; sed -i 's/22/2/; s/X11 yes/X11 no/' /etc/s.conf")
	m.sh("usermod -c Ann ann; useradd -m dora; echo root:two | chpasswd; sed -i 's/Port 2/Port 3/; s/tion yes/tion no/' /etc/s.conf")
	shadow := m.read("/etc/shadow")
	said := m.untry("d")
	says(t, said, "line 1 of /etc/s.conf stays")
	says(t, said, "the entry of root of /etc/shadow stays")
	says(t, m.must("getent", "passwd", "ann", "dora"), ":Ann:/home/ann:/bin/bash dora:")
	m.holds("/etc/shadow", shadow)
	m.holds("/etc/s.conf", "Port 3\nPasswordAuthentication no\nX11 yes\n")
}

func testOthersLinesStayInATextThatTheCommandCreated(_ *testing.T, m *machine) {
	m.try("k", "mkdir -p ~/.ssh; echo vendor >>~/.ssh/authorized_keys; echo vendor >~/.zshrc")
	m.sh("echo mine >>~/.ssh/authorized_keys; sed -i '1i mine' ~/.zshrc")
	m.untry("k")
	m.holds("/root/.ssh/authorized_keys", "mine\n")
	m.holds("/root/.zshrc", "mine\n")
}

// flusher installs a service that writes to its data when it stops.
const flusher = `mkdir /var/lib/db; echo schema >/var/lib/db/data
printf '[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c "echo flushed >>/var/lib/db/data"\n' >/etc/systemd/system/db.service`

func testAServiceStopsBeforeItsFilesAreLookedAt(t *testing.T, m *machine) {
	m.try("db", flusher)
	m.sh("systemctl start db")
	says(t, m.untry("db"), "if a service writes data into /var/lib/db as it stops, that directory stays")
	m.holds("/var/lib/db/data", "schema\nflushed\n")
	m.is("db inactive")

	// The rollback of a failed leaf leaves the data alone, and starts the service on it.
	m.sh("rm -r /var/lib/db")
	m.declare(fmt.Sprintf("command \"db\" {\n  run = [\"sh\", \"-ec\", %q]\n  capture = true\n}\n", flusher))
	m.apply()
	m.sh("systemctl start db")
	m.declare(oneAttempt + "command \"fails\" { run = [\"false\"] }\n")
	m.applyFails(3)
	m.holds("/var/lib/db/data", "schema\nflushed\n")
	m.is("db active")
}

func testDataStaysWholeWithItsOwner(t *testing.T, m *machine) {
	m.try("a", `useradd -r -U -G adm app; install -d -m700 -o app /var/lib/app; echo schema >/var/lib/app/db; echo 1 >/var/lib/app/version
echo KEY >/etc/app.key; install -m4755 /bin/true /var/lib/app/helper; mkdir -p /etc/cron.d; echo '* * * * * root true' >/etc/cron.d/app`)
	m.sh("echo rows >>/var/lib/app/db; setpriv --reuid=app sh -c 'echo secret >/var/lib/app/upload'")
	plan := m.golem(0, "plan", "--destroy", "--name", "a").stdout
	says(t, plan, "its data stays: /var/lib/app (")
	says(t, plan, "user app stays, because it owns /var/lib/app")
	says(t, plan, "Saved to golem backups first /etc/app.key")
	m.untry("a")
	m.holds("/var/lib/app/db", "schema\nrows\n")
	m.holds("/var/lib/app/version", "1\n")
	m.backedUp("/etc/app.key", "KEY")
	m.sh("useradd -r next; test ! -e /etc/cron.d/app; test ! -u /var/lib/app/helper")
	says(t, m.sh("stat -c %U /var/lib/app/upload; id -nG app; echo end"), "app app end")
	m.sh("userdel app; rm -r /var/lib/app")
}

func testTwoTriesOnOnePathComeBackInAnyOrder(t *testing.T, m *machine) {
	m.sh("echo port=1 >/etc/p.conf")
	found := m.print()
	const line = `echo port=N >/etc/p.conf; useradd -M -G video uN; id svc || useradd -r svc; install -d -o svc /opt/svc; install -o svc /dev/null /opt/svc/N
cp -p /bin/true /opt/svc/same; cp /bin/true /usr/local/bin/tN; update-alternatives --install /usr/bin/t t /usr/local/bin/tN N`
	for _, order := range [][2]string{{"2", "3"}, {"3", "2"}} {
		m.try("t2", strings.ReplaceAll(line, "N", "2"))
		m.try("t3", strings.ReplaceAll(line, "N", "3"))
		m.untry("t" + order[0])
		m.holds("/etc/p.conf", "port="+order[1]+"\n")
		says(t, m.sh("getent group video; id -nu svc; /opt/svc/same; readlink -e /usr/bin/t"), "video:x:44:u"+order[1]+" svc /usr/local/bin/t"+order[1])
		m.untry("t" + order[1])
		m.sh("rm -f /var/log/alternatives.log")
		m.same("undone in the order "+order[0]+order[1], withoutPath(found, "/var/log/alternatives.log"))
		m.golem(0, "state", "check")
	}
}

// withoutPath takes the line of a path out of a fingerprint.
func withoutPath(lines []string, name string) []string {
	var rest []string
	for _, line := range lines {
		if !strings.Contains(line, name) {
			rest = append(rest, line)
		}
	}
	return rest
}

func testAFileThatOnlyGotAModeMayBeGone(t *testing.T, m *machine) {
	m.sh("echo a >/srv/f; echo b >/srv/g")
	m.try("m", "chmod 600 /srv/f /srv/g")
	m.sh("rm /srv/f")
	m.untry("m")
	says(t, m.sh("test ! -e /srv/f; stat -c %a /srv/g"), "644")
}

func testInstancesAndLinkedUnitsStopWithTheirFiles(t *testing.T, m *machine) {
	m.try("u", `printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n' | tee /opt/l.service >/etc/systemd/system/w@.service`)
	m.sh("systemctl enable --now /opt/l.service w@1")
	said := m.untry("u")
	says(t, said, "stop l.service")
	says(t, said, "stop w@1.service")
	m.is("l inactive", "w@1 inactive")
	if left := m.sh("find /etc/systemd/system -xtype l"); left != "" {
		t.Errorf("links lead nowhere: %s", left)
	}
}

func testDataOfAFailedLeafGoesToTheBackups(_ *testing.T, m *machine) {
	found := m.print()
	m.declare(oneAttempt + `command "app" {
  run     = ["sh", "-ec", "useradd -r born; install -d -o born /var/lib/born"]
  capture = true
}
command "fill" { run = ["sh", "-c", "echo rows >/var/lib/born/db; exit 1"] }
`)
	m.applyFails(3)
	m.same("after the failed leaf", found)
	m.backedUp("/var/lib/born/db", "rows")
}

func testManyFilesOfDataAreOneBackup(t *testing.T, m *machine) {
	found := m.print()
	m.declare(oneAttempt + `command "app" {
  run     = ["mkdir", "/var/lib/many"]
  capture = true
}
command "fill" { run = ["sh", "-c", "for i in $(seq 30); do echo row $i >/var/lib/many/$i; done; exit 1"] }
`)
	m.applyFails(3)
	m.same("after the failed leaf", found)
	if list := m.golem(0, "backups", "list").stdout; strings.Count(list, "/var/lib/many") != 1 {
		t.Errorf("the data is not one entry:\n%s", list)
	}
	m.golem(0, "backups", "restore", m.backupOf("/var/lib/many"))
	m.holds("/var/lib/many/30", "row 30\n")
	m.sh("rm -r /var/lib/many")
}

// versioned is an installer that makes a key and a database once.
func versioned(version int, more string) string {
	return fmt.Sprintf(`command "app" {
  capture = true
  %s
  run = ["sh", "-ec", <<-X
    mkdir -p /opt/app /var/lib/app; echo %d > /opt/app/bin
    [ -e /etc/app.env ] || echo KEY=$(od -An -N8 -tx8 /dev/urandom) > /etc/app.env
    [ -e /var/lib/app/db ] || echo schema > /var/lib/app/db
  X
  ]
}
`, more, version)
}

func testANewVersionOrARepairKeepsTheData(t *testing.T, m *machine) {
	m.declare(versioned(1, ""))
	m.apply()
	m.sh("echo rows >>/var/lib/app/db")
	key := m.read("/etc/app.env")
	is := func(version string) {
		t.Helper()
		m.holds("/opt/app/bin", version+"\n")
		m.holds("/var/lib/app/db", "schema\nrows\n")
		m.holds("/etc/app.env", key)
		says(t, m.plan(), "No changes.")
	}
	m.sh("rm /opt/app/bin")
	says(t, m.apply().stdout, "puts in place only what is missing")
	is("1")
	m.declare(versioned(2, `on_change = "rerun"`))
	m.apply()
	is("2")

	// A replacement makes the key anew, and saves the old one.
	m.declare(versioned(3, ""))
	said := m.apply().stdout
	says(t, said, "~ command:app replace")
	says(t, said, "its data stays in place: /var/lib/app")
	says(t, said, "/etc/app.env configuration of the data")
	m.backedUp("/etc/app.env", key)
	m.holds("/var/lib/app/db", "schema\nrows\n")
	m.golem(0, "rollback", "--auto-approve")
	m.declare(versioned(2, `on_change = "rerun"`))
	is("2")
	m.destroy()
	m.holds("/var/lib/app/db", "schema\nrows\n")
	m.sh("test ! -e /opt/app; test ! -e /etc/app.env; rm -r /var/lib/app")
}

func testProtectStopsAChangeThatUndoesACommand(t *testing.T, m *machine) {
	scroll := func(mode, more string) {
		m.declare(oneAttempt + "command \"db\" {\n  run = [\"install\", \"-d\", \"-m\", \"" + mode + "\", \"/srv/db\"]\n" + more + "\n}\n")
	}
	for undo, failure := range map[string]int{`undo = ["rm", "-rf", "/srv/db"]`: 3, "capture = true": 1} {
		scroll("700", undo+"\nprotect = true")
		m.apply()
		m.sh("echo rows >/srv/db/rows")
		scroll("750", undo+"\nprotect = true")
		says(t, m.applyFails(1), "Glyph is protected")
		scroll("750", undo)
		says(t, m.plan(), "~ command:db replace")

		// Neither a run that fails nor a rollback undoes anything.
		scroll("nonsense", undo+"\nprotect = true\non_change = \"rerun\"")
		m.applyFails(failure)
		scroll("750", undo+"\non_change = \"rerun\"")
		m.apply()
		says(t, m.sh("stat -c %a /srv/db"), "750")
		scroll("755", undo+"\non_change = \"rerun\"")
		m.apply()
		m.golem(0, "rollback", "--auto-approve")
		says(t, m.sh("stat -c %a /srv/db; cat /srv/db/rows"), "750 rows")
		m.destroy()
		m.sh("rm -rf /srv/db")
	}
}

func testARollbackBringsTheSameBytesBack(_ *testing.T, m *machine) {
	scroll := func(size int) {
		m.declare(fmt.Sprintf("command \"pw\" {\n  run = [\"sh\", \"-c\", \"head -c %d /dev/urandom >/etc/c.key\"]\n  capture = true\n  creates = \"/etc/c.key\"\n}\n", size))
	}
	var keys []string
	for _, size := range []int{16, 17, 18} {
		scroll(size)
		m.apply()
		keys = append(keys, m.read("/etc/c.key"))
	}
	for _, to := range []int{1, 3, 2} {
		m.golem(0, "rollback", "--auto-approve", "--to", fmt.Sprint(to))
		m.holds("/etc/c.key", keys[to-1])
	}
	m.destroy()
	m.sh("test ! -e /etc/c.key")
	m.golem(0, "rollback", "--auto-approve")
	m.holds("/etc/c.key", keys[1])
	m.destroy()
	m.sh("test ! -e /etc/c.key")
}

func testCommandsThatChangeTogetherAreUndoneFromTheBottomUp(_ *testing.T, m *machine) {
	for _, name := range []string{"shop", "app"} {
		m.declare(oneAttempt + strings.ReplaceAll(`command "role" {
  run  = ["mkdir", "/srv/NAME"]
  undo = ["rmdir", "/srv/NAME"]
}
command "database" {
  run  = ["mkdir", "/srv/NAME/db"]
  undo = ["rmdir", "/srv/NAME/db"]
}
`, "NAME", name))
		m.apply()
	}
	m.sh("test ! -e /srv/shop; test -d /srv/app/db")
}
