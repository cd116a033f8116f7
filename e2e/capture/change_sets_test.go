package capture

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestChangeSets has one host for the rules of how golem undoes what a program changed.
func TestChangeSets(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AClashInOneLineCostsNoOtherLine", Test: testAClashInOneLineCostsNoOtherLine},
		machine.Rule{Name: "OthersLinesStayInATextThatTheCommandCreated", Test: testOthersLinesStayInATextThatTheCommandCreated},
		machine.Rule{Name: "AServiceStopsBeforeItsFilesAreLookedAt", Test: testAServiceStopsBeforeItsFilesAreLookedAt},
		machine.Rule{Name: "DataStaysWholeWithItsOwner", Test: testDataStaysWholeWithItsOwner},
		machine.Rule{Name: "APlanPromisesNoDataThatAnUndoMayDelete", Test: testAPlanPromisesNoDataThatAnUndoMayDelete},
		machine.Rule{Name: "TwoTriesOnOnePathComeBackInAnyOrder", Test: testTwoTriesOnOnePathComeBackInAnyOrder},
		machine.Rule{Name: "AFileThatOnlyGotAModeMayBeGone", Test: testAFileThatOnlyGotAModeMayBeGone},
		machine.Rule{Name: "InstancesAndLinkedUnitsStopWithTheirFiles", Test: testInstancesAndLinkedUnitsStopWithTheirFiles},
		machine.Rule{Name: "DataOfAFailedLeafGoesToTheBackups", Test: testDataOfAFailedLeafGoesToTheBackups},
		machine.Rule{Name: "AGeneratedKeyGoesToTheBackups", Test: testAGeneratedKeyGoesToTheBackups},
		machine.Rule{Name: "AKeyInACacheStaysWithItsOwner", Test: testAKeyInACacheStaysWithItsOwner},
		machine.Rule{Name: "ManyFilesOfDataAreOneBackup", Test: testManyFilesOfDataAreOneBackup},
		machine.Rule{Name: "ANewVersionOrARepairKeepsTheData", Test: testANewVersionOrARepairKeepsTheData},
		machine.Rule{Name: "ProtectStopsAChangeThatUndoesACommand", Test: testProtectStopsAChangeThatUndoesACommand},
		machine.Rule{Name: "ARollbackBringsTheSameBytesBack", Test: testARollbackBringsTheSameBytesBack},
		machine.Rule{Name: "CommandsThatChangeTogetherAreUndoneFromTheBottomUp", Test: testCommandsThatChangeTogetherAreUndoneFromTheBottomUp},
	)
}

func testAClashInOneLineCostsNoOtherLine(t *testing.T, m *machine.Machine) {
	m.Sh("useradd -m -s /bin/bash ann; printf 'Port 22\nPasswordAuthentication yes\nX11 yes\n' >/etc/s.conf")
	m.Try("d", "chsh -s /bin/sh ann; echo root:one | chpasswd; sed -i 's/22/2/; s/X11 yes/X11 no/' /etc/s.conf")
	m.Sh("usermod -c Ann ann; useradd -m dora; echo root:two | chpasswd; sed -i 's/Port 2/Port 3/; s/tion yes/tion no/' /etc/s.conf")
	shadow := m.Read("/etc/shadow")
	said := m.Untry("d")
	harness.Says(t, said, "line 1 of /etc/s.conf stays")
	harness.Says(t, said, "the entry of root of /etc/shadow stays")
	harness.Says(t, m.Must("getent", "passwd", "ann", "dora"), ":Ann:/home/ann:/bin/bash dora:")
	m.Holds("/etc/shadow", shadow)
	m.Holds("/etc/s.conf", "Port 3\nPasswordAuthentication no\nX11 yes\n")
}

func testOthersLinesStayInATextThatTheCommandCreated(_ *testing.T, m *machine.Machine) {
	m.Try("k", "mkdir -p ~/.ssh; echo vendor >>~/.ssh/authorized_keys; echo vendor >~/.zshrc")
	m.Sh("echo mine >>~/.ssh/authorized_keys; sed -i '1i mine' ~/.zshrc")
	m.Untry("k")
	m.Holds("/root/.ssh/authorized_keys", "mine\n")
	m.Holds("/root/.zshrc", "mine\n")
}

// flusher installs a service that writes to its data when it stops.
const flusher = `mkdir /var/lib/db; echo schema >/var/lib/db/data
printf '[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c "echo flushed >>/var/lib/db/data"\n' >/etc/systemd/system/db.service`

func testAServiceStopsBeforeItsFilesAreLookedAt(t *testing.T, m *machine.Machine) {
	m.Try("db", flusher)
	m.Sh("systemctl start db")
	harness.Says(t, m.Golem(0, "plan", "--destroy", "--verbose", "--name", "db").Stdout,
		"if a service writes data into /var/lib/db as it stops, that directory stays")
	harness.Says(t, m.Untry("db"), "its data stays: /var/lib/db")
	m.Holds("/var/lib/db/data", "schema\nflushed\n")
	m.Is("db inactive")

	// The rollback of a failed leaf leaves the data alone, and starts the service on it.
	m.Sh("rm -r /var/lib/db")
	m.Declare(fmt.Sprintf("command \"db\" {\n  run = [\"sh\", \"-ec\", %q]\n  capture = true\n}\n", flusher))
	m.Apply()
	m.Sh("systemctl start db")
	m.Declare(machine.OneAttempt + "command \"fails\" { run = [\"false\"] }\n")
	m.ApplyFails(3)
	m.Holds("/var/lib/db/data", "schema\nflushed\n")
	m.Is("db active")
}

func testDataStaysWholeWithItsOwner(t *testing.T, m *machine.Machine) {
	m.Try("a", `useradd -r -U -G adm app; install -d -m700 -o app /var/lib/app; echo schema >/var/lib/app/db; echo 1 >/var/lib/app/version
echo KEY >/etc/app.key; install -m4755 /bin/true /var/lib/app/helper; mkdir -p /etc/cron.d; echo '* * * * * root true' >/etc/cron.d/app`)
	m.Sh("echo rows >>/var/lib/app/db; setpriv --reuid=app sh -c 'echo secret >/var/lib/app/upload'")
	plan := m.Golem(0, "plan", "--destroy", "--name", "a").Stdout
	harness.Says(t, machine.KeptData(plan), "/var/lib/app (")
	harness.Says(t, plan, "user app stays, because it owns /var/lib/app")
	harness.Says(t, plan, "Saved to golem backups first /etc/app.key")
	m.Untry("a")
	m.Holds("/var/lib/app/db", "schema\nrows\n")
	m.Holds("/var/lib/app/version", "1\n")
	m.BackedUp("/etc/app.key", "KEY")
	m.Sh("useradd -r next; test ! -e /etc/cron.d/app; test ! -u /var/lib/app/helper")
	harness.Says(t, m.Sh("stat -c %U /var/lib/app/upload; id -nG app; echo end"), "app app end")
	m.Sh("userdel app; rm -r /var/lib/app")
}

func testAPlanPromisesNoDataThatAnUndoMayDelete(t *testing.T, m *machine.Machine) {
	m.Declare(`command "kit" {
  run     = ["sh", "-c", "mkdir /opt/kit; echo 1 >/opt/kit/version"]
  undo    = ["rm", "/opt/kit/goes"]
  capture = true
}`)
	m.Apply()
	m.Sh("echo rows | tee /opt/kit/goes /opt/kit/stays")
	said := m.Destroy().Stdout
	harness.Says(t, said, "its undo may delete data in /opt/kit (")
	if strings.Contains(said, "data stays") || strings.Contains(said, "Data that stays") {
		t.Errorf("the plan promises the data:\n%s", said)
	}
	harness.Says(t, m.Sh("cd /opt/kit; echo has *; rm -r /opt/kit"), "has stays version")
}

func testTwoTriesOnOnePathComeBackInAnyOrder(t *testing.T, m *machine.Machine) {
	m.Sh("echo port=1 >/etc/p.conf")
	found := m.Print()
	const line = `echo port=N >/etc/p.conf; useradd -M -G video uN; id svc || useradd -r svc; install -d -o svc /opt/svc; install -o svc /dev/null /opt/svc/N
cp -p /bin/true /opt/svc/same; cp /bin/true /usr/local/bin/tN; update-alternatives --install /usr/bin/t t /usr/local/bin/tN N`
	for _, order := range [][2]string{{"2", "3"}, {"3", "2"}} {
		m.Try("t2", strings.ReplaceAll(line, "N", "2"))
		m.Try("t3", strings.ReplaceAll(line, "N", "3"))
		m.Untry("t" + order[0])
		m.Holds("/etc/p.conf", "port="+order[1]+"\n")
		harness.Says(t, m.Sh("getent group video; id -nu svc; /opt/svc/same; readlink -e /usr/bin/t"), "video:x:44:u"+order[1]+" svc /usr/local/bin/t"+order[1])
		m.Untry("t" + order[1])
		m.Sh("rm -f /var/log/alternatives.log")
		m.Same("undone in the order "+order[0]+order[1], withoutPath(found, "/var/log/alternatives.log"))
		m.Golem(0, "state", "check")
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

func testAFileThatOnlyGotAModeMayBeGone(t *testing.T, m *machine.Machine) {
	m.Sh("echo a >/srv/f; echo b >/srv/g")
	m.Try("m", "chmod 600 /srv/f /srv/g")
	m.Sh("rm /srv/f")
	m.Untry("m")
	harness.Says(t, m.Sh("test ! -e /srv/f; stat -c %a /srv/g"), "644")
}

func testInstancesAndLinkedUnitsStopWithTheirFiles(t *testing.T, m *machine.Machine) {
	m.Try("u", `printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n' | tee /opt/l.service >/etc/systemd/system/w@.service`)
	m.Sh("systemctl enable --now /opt/l.service w@1")
	said := m.Untry("u")
	harness.Says(t, said, "stop l.service")
	harness.Says(t, said, "stop w@1.service")
	m.Is("l inactive", "w@1 inactive")
	if left := m.Sh("find /etc/systemd/system -xtype l"); left != "" {
		t.Errorf("links lead nowhere: %s", left)
	}
}

func testDataOfAFailedLeafGoesToTheBackups(_ *testing.T, m *machine.Machine) {
	found := m.Print()
	m.Declare(machine.OneAttempt + `command "app" {
  run     = ["sh", "-ec", "useradd -r born; install -d -o born /var/lib/born"]
  capture = true
}
command "fill" { run = ["sh", "-c", "echo rows >/var/lib/born/db; exit 1"] }
`)
	m.ApplyFails(3)
	m.Same("after the failed leaf", found)
	m.BackedUp("/var/lib/born/db", "rows")
}

func testManyFilesOfDataAreOneBackup(t *testing.T, m *machine.Machine) {
	found := m.Print()
	m.Declare(machine.OneAttempt + `command "app" {
  run     = ["mkdir", "/var/lib/many"]
  capture = true
}
command "fill" { run = ["sh", "-c", "for i in $(seq 30); do echo row $i >/var/lib/many/$i; done; exit 1"] }
`)
	m.ApplyFails(3)
	m.Same("after the failed leaf", found)
	if list := m.Golem(0, "backups", "list").Stdout; strings.Count(list, "/var/lib/many") != 1 {
		t.Errorf("the data is not one entry:\n%s", list)
	}
	m.Golem(0, "backups", "restore", m.BackupOf("/var/lib/many"))
	m.Holds("/var/lib/many/30", "row 30\n")
	m.Sh("rm -r /var/lib/many")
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

func testANewVersionOrARepairKeepsTheData(t *testing.T, m *machine.Machine) {
	m.Declare(versioned(1, ""))
	m.Apply()
	m.Sh("echo rows >>/var/lib/app/db")
	key := m.Read("/etc/app.env")
	is := func(version string) {
		t.Helper()
		m.Holds("/opt/app/bin", version+"\n")
		m.Holds("/var/lib/app/db", "schema\nrows\n")
		m.Holds("/etc/app.env", key)
		harness.Says(t, m.Plan(), "No changes.")
	}
	m.Sh("rm /opt/app/bin")
	harness.Says(t, m.Apply().Stdout, "puts in place only what is missing")
	is("1")
	m.Declare(versioned(2, `on_change = "rerun"`))
	m.Apply()
	is("2")

	// A replacement makes the key anew, and saves the old one.
	m.Declare(versioned(3, ""))
	said := m.Apply().Stdout
	harness.Says(t, said, "~ command:app replace")
	harness.Says(t, said, "its data stays in place: /var/lib/app")
	harness.Says(t, said, "/etc/app.env configuration of the data")
	m.BackedUp("/etc/app.env", key)
	m.Holds("/var/lib/app/db", "schema\nrows\n")
	m.Golem(0, "rollback", "--auto-approve")
	m.Declare(versioned(2, `on_change = "rerun"`))
	is("2")
	m.Destroy()
	m.Holds("/var/lib/app/db", "schema\nrows\n")
	m.Sh("test ! -e /opt/app; test ! -e /etc/app.env; rm -r /var/lib/app")
}

func testProtectStopsAChangeThatUndoesACommand(t *testing.T, m *machine.Machine) {
	scroll := func(mode, more string) {
		m.Declare(machine.OneAttempt + "command \"db\" {\n  run = [\"install\", \"-d\", \"-m\", \"" + mode + "\", \"/srv/db\"]\n" + more + "\n}\n")
	}
	for undo, failure := range map[string]int{`undo = ["rm", "-rf", "/srv/db"]`: 3, "capture = true": 1} {
		scroll("700", undo+"\nprotect = true")
		m.Apply()
		m.Sh("echo rows >/srv/db/rows")
		scroll("750", undo+"\nprotect = true")
		harness.Says(t, m.ApplyFails(1), "Glyph is protected")
		scroll("750", undo+"\non_change = \"replace\"")
		harness.Says(t, m.Plan(), "~ command:db replace")

		// Neither a run that fails nor a rollback undoes anything.
		scroll("nonsense", undo+"\nprotect = true\non_change = \"rerun\"")
		m.ApplyFails(failure)
		scroll("750", undo+"\non_change = \"rerun\"")
		m.Apply()
		harness.Says(t, m.Sh("stat -c %a /srv/db"), "750")
		scroll("755", undo+"\non_change = \"rerun\"")
		m.Apply()
		m.Golem(0, "rollback", "--auto-approve")
		harness.Says(t, m.Sh("stat -c %a /srv/db; cat /srv/db/rows"), "750 rows")
		m.Destroy()
		m.Sh("rm -rf /srv/db")
	}
}

func testARollbackBringsTheSameBytesBack(_ *testing.T, m *machine.Machine) {
	scroll := func(size int) {
		m.Declare(fmt.Sprintf("command \"pw\" {\n  run = [\"sh\", \"-c\", \"head -c %d /dev/urandom >/etc/c.key\"]\n  capture = true\n  creates = \"/etc/c.key\"\n}\n", size))
	}
	var keys []string
	for _, size := range []int{16, 17, 18} {
		scroll(size)
		m.Apply()
		keys = append(keys, m.Read("/etc/c.key"))
	}
	for _, to := range []int{1, 3, 2} {
		m.Golem(0, "rollback", "--auto-approve", "--to", fmt.Sprint(to))
		m.Holds("/etc/c.key", keys[to-1])
	}
	m.Destroy()
	m.Sh("test ! -e /etc/c.key")
	m.Golem(0, "rollback", "--auto-approve")
	m.Holds("/etc/c.key", keys[1])
	m.Destroy()
	m.Sh("test ! -e /etc/c.key")
}

func testCommandsThatChangeTogetherAreUndoneFromTheBottomUp(_ *testing.T, m *machine.Machine) {
	for _, name := range []string{"shop", "app"} {
		m.Declare(machine.OneAttempt + strings.ReplaceAll(`command "role" {
  run  = ["mkdir", "/srv/NAME"]
  undo = ["rmdir", "/srv/NAME"]
}
command "database" {
  run  = ["mkdir", "/srv/NAME/db"]
  undo = ["rmdir", "/srv/NAME/db"]
}
`, "NAME", name))
		m.Apply()
	}
	m.Sh("test ! -e /srv/shop; test -d /srv/app/db")
}

func TestARollbackRestoresAFileThatTwoCommandsWrite(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	apply := func(first, second string) {
		const block = "command %q {\nrun = [\"sh\", \"-c\", \"echo %s /etc/staff\"]\ncapture = true\n}\n"
		m.Declare(fmt.Sprintf(block, "first", first+" >") + fmt.Sprintf(block, "second", second+" >>"))
		m.Apply()
	}
	apply("anna:1", "bob:1")
	for _, next := range [][2]string{{"anna:2", "bob:1"}, {"anna:1", "bob:2"}, {"anna:2", "bob:2"}} {
		apply(next[0], next[1])
		harness.Says(t, m.Golem(0, "backups", "list").Stdout, "/etc/staff") // the first round overwrites bob's line
		m.Golem(0, "rollback", "--auto-approve")
		m.Holds("/etc/staff", "anna:1\nbob:1\n")
	}
	m.Destroy()
	harness.Says(t, m.Golem(0, "rollback", "--auto-approve").Stdout, "+ command:first add restores the files")
	m.Holds("/etc/staff", "anna:1\nbob:1\n")
}

func TestANewVersionBacksUpTheLinesOfAnotherCommandInAnyFile(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	const block = "command %q {\nrun = [\"sh\", \"-c\", %q]\ncapture = true\n}\n"
	for _, mode := range []string{"644", "664"} {
		create := fmt.Sprintf(block, "create", "install -m "+mode+" /dev/null /etc/staff; echo guest >/opt/staff")
		m.Declare(create + fmt.Sprintf(block, "add", "echo anna | tee -a /etc/staff /opt/staff"))
		m.Apply()
	}
	harness.SaysAll(t, m.Golem(0, "backups", "list").Stdout, "/etc/staff", "/opt/staff")
}

func testAGeneratedKeyGoesToTheBackups(t *testing.T, m *machine.Machine) {
	declare := func(comment string) {
		m.Declare(fmt.Sprintf(`command "dkim" {
  run     = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", %q, "-f", "/etc/dkim"]
  capture = true
}`, comment))
		m.Apply()
	}
	declare("first")
	first := m.Read("/etc/dkim")
	declare("second")
	m.BackedUp("/etc/dkim", first)
	second := m.Read("/etc/dkim")
	harness.Says(t, m.Plan("--destroy"), "/etc/dkim a private key")
	m.Destroy()
	m.BackedUp("/etc/dkim", second)
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	m.Holds("/etc/dkim", second)
	m.Destroy()
}

func testAKeyInACacheStaysWithItsOwner(t *testing.T, m *machine.Machine) {
	m.Try("signer", "useradd --system signer; install -d -o signer /var/cache/signer")
	m.Sh("runuser -u signer -- ssh-keygen -q -t ed25519 -N '' -f /var/cache/signer/identity")
	harness.Says(t, machine.KeptData(m.Untry("signer")), "/var/cache/signer")
	harness.Says(t, m.Must("stat", "-c", "%U", "/var/cache/signer/identity"), "signer")
	m.Sh("rm -r /var/cache/signer; userdel signer")
}
