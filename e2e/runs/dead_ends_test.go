package runs

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestNothingGetsStuck(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AnImportantPackageThatGolemInstalledGoes", Test: testAnImportantPackageGoes},
		machine.Rule{Name: "DataComesBackIfAptRefusesAPurge", Test: testDataComesBackIfAptRefuses},
		machine.Rule{Name: "AMaskIsJudgedAfterItsPackageIsInstalled", Test: testAMaskIsJudgedAfterItsPackage},
		machine.Rule{Name: "AFileWithoutContentLetsACommandRewriteIt", Test: testAFileWithoutContentLetsACommandRewriteIt},
		machine.Rule{Name: "ACapturedCommandIsUndoneWithoutItsBrokenUndo", Test: testACapturedCommandWithABrokenUndo},
		machine.Rule{Name: "ACommandThatCanNeitherGoNorRunAgainGetsANewUndo", Test: testACommandThatCannotGo},
		machine.Rule{Name: "ADeclaredPathIsNoSecret", Test: testADeclaredPathIsNoSecret},
		machine.Rule{Name: "ThePlanWarnsThatAClosedUsersCronJobStops", Test: testThePlanWarnsOfAStoppedCronJob},
	)
}

// writesAndFails is a command that writes a file, and fails.
func writesAndFails(file string) string {
	return "command \"load\" { run = [\"sh\", \"-c\", \"echo rows >" + file + "; exit 1\"] }\n"
}

// storePackage keeps its data in /var/lib/NAME. Its purge deletes the data, and then fails if /run/refuse exists.
func storePackage(name string) machine.Package {
	return machine.Package{
		Name: name, Postinst: "mkdir -p /var/lib/" + name + "\n",
		Postrm: "if [ \"$1\" = purge ]; then rm -rf /var/lib/" + name + "; [ ! -e /run/refuse ] || exit 1; fi\n",
	}
}

func testAnImportantPackageGoes(_ *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "fsprogs", Important: true}, machine.Package{Name: "server", Depends: "fsprogs"}, machine.Package{Name: "later"})
	m.Declare(machine.OneAttempt + "apt \"server\" {}\n" + writesAndFails("/dev/null"))
	m.ApplyFails(3)
	m.Has("server-", "fsprogs-")
	for _, name := range []string{"server", "fsprogs"} {
		m.Declare(machine.OneAttempt + "apt \"" + name + "\" {}\n")
		m.Apply()
		m.Destroy()
		m.Has("fsprogs-")
	}
	m.Try("tools", "apt-get install -qy fsprogs")
	m.Sh("apt-get install -qy later")
	m.Untry("tools")
	m.Has("fsprogs-")
}

func testDataComesBackIfAptRefuses(_ *testing.T, m *machine.Machine) {
	const rows, scroll = "/var/lib/store/rows", machine.OneAttempt + "apt \"store\" { purge = true }\n"
	m.Repo(storePackage("store"))
	m.Write("/run/refuse", "")
	m.Declare(scroll + writesAndFails(rows))
	m.ApplyFails(3)
	m.Holds(rows, "rows\n")

	m.Sh("rm /run/refuse")
	m.Declare(scroll)
	m.Apply()
	m.Settled()
	m.BackedUp("/var/lib/store", "rows")

	m.Sh("touch /run/refuse; echo more >" + rows)
	m.Golem(3, machine.DestroySite...)
	m.Holds(rows, "more\n")
	m.Sh("rm /run/refuse")
}

func testAMaskIsJudgedAfterItsPackage(t *testing.T, m *machine.Machine) {
	p := machine.UnitPackage("proxy")
	p.Postrm = "if [ \"$1\" = remove ]; then deb-systemd-helper mask proxy.service; fi\n" + p.Postrm
	m.Repo(p)
	const service = noWaiting + "service \"proxy\" {\nstate = \"running\"\nenabled = true\n}\n"
	const scroll = "apt \"proxy\" { purge = false }\n" + service
	m.Declare(scroll)
	m.Apply()
	for _, again := range [][]string{machine.ApplySite, {"rollback", "--auto-approve", "--name", "web"}} {
		m.Destroy()
		m.Declare(service)
		harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "proxy.service is masked")
		m.Declare(scroll)
		m.Golem(0, again...)
		m.Is("proxy.service active")
		m.Settled()
	}
	m.Destroy()
	m.Sh("rm /var/lib/systemd/deb-systemd-helper-masked/proxy.service") // now the mask is a person's
	harness.Says(t, m.ApplyFails(3), "systemctl unmask proxy.service")
}

func testAFileWithoutContentLetsACommandRewriteIt(t *testing.T, m *machine.Machine) {
	const scroll = `command "password" {
  run     = ["sh", "-c", "echo WORD >/etc/broker.passwd"]
  capture = true
}
file "/etc/broker.passwd" {
  owner = "daemon"
  mode  = "0640"
}
`
	has := func(word string) {
		t.Helper()
		m.Holds("/etc/broker.passwd", word+"\n")
		harness.Says(t, m.Must("stat", "-c", "%U %a", "/etc/broker.passwd"), "daemon 640")
	}
	found := m.Print()
	for _, word := range []string{"first", "second"} {
		m.Declare(strings.ReplaceAll(scroll, "WORD", word))
		m.Apply()
		has(word)
		m.Settled()
	}
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	has("first")
	m.Destroy()
	m.Same("after destroy", found)
}

func testACapturedCommandWithABrokenUndo(t *testing.T, m *machine.Machine) {
	const scroll = machine.OneAttempt + `command "tool" {
  run     = ["sh", "-c", "mkdir /opt/tool && echo tool >>/etc/issue"]
  undo    = ["false"]
  creates = "/opt/tool"
  capture = true
}
`
	found := m.Print()
	m.Declare(scroll + writesAndFails("/dev/null"))
	m.ApplyFails(3)
	m.Declare(strings.Replace(scroll, "false", "true", 1))
	harness.Says(t, m.Plan(), "+ command:tool run")
	harness.SaysAll(t, m.Apply().Stdout, "its undo (false) failed again", "+ command:tool run")
	m.Settled()
	m.Destroy()
	m.Same("after destroy", found)
}

func testACommandThatCannotGo(_ *testing.T, m *machine.Machine) {
	const scroll = machine.OneAttempt + "command \"dir\" {\nrun = [\"mkdir\", \"/opt/dir\"]\nundo = [\"false\", \"/opt/dir\"]\n}\n"
	found := m.Print()
	m.Declare(scroll)
	m.Apply()
	m.Golem(3, machine.DestroySite...)
	m.Declare(strings.Replace(scroll, "false", "rmdir", 1))
	m.Apply()
	m.Destroy()
	m.Same("after destroy", found)
}

func testADeclaredPathIsNoSecret(t *testing.T, m *machine.Machine) {
	m.Sh("umask 077; printf correct-horse >/dev/shm/word")
	m.Declare(`file "/etc/broker/passwd" { content = "" }
data "file" "word" { path = "/dev/shm/word" }
command "password" {
  run     = ["sh", "-c", "echo $1 >$0", "/etc/broker/passwd", data.file.word.content]
  capture = true
}
`)
	said := m.ApplyFails(3)
	harness.Says(t, said, "it changes /etc/broker/passwd, which file:/etc/broker/passwd manages")
	if strings.Contains(said, "correct-horse") {
		t.Errorf("the run shows the password:\n%s", said)
	}
}

func testThePlanWarnsOfAStoppedCronJob(t *testing.T, m *machine.Machine) {
	m.Declare("user \"report\" { system = true }\n")
	m.Apply()
	m.Write("/etc/cron.d/r", "17 * * * * report /bin/true\n")
	a := m.Destroy()
	harness.Says(t, a.Stdout+a.Stderr, "The job of report in /etc/cron.d/r will stop")
}

func TestAJournalThatAnOlderGolemLeftStuckGoesOn(t *testing.T) {
	machine.NeedReleased(t)
	t.Parallel()
	m := machine.Boot(t)
	m.CopyIn(machine.ReleasedGolem(t, "3ab9d3d7"), "/root/old-golem")
	m.Must("chmod", "755", "/root/old-golem")
	m.Repo(machine.Package{Name: "fsprogs", Important: true})
	m.Declare("link \"/srv/current\" { target = \"old\" }\n")
	oldApply := append([]string{"/root/old-golem"}, machine.ApplySite...)
	m.Must(oldApply...)
	const scroll = machine.OneAttempt + "apt \"fsprogs\" {}\ndirectory \"/srv/up\" {}\ndirectory \"/srv/current\" {}\n"
	m.Declare(scroll + writesAndFails("/srv/up/f; cp /srv/up/f /srv/current"))
	harness.Says(t, m.Run(oldApply...).Stdout, "the directory is not empty")
	m.Declare(scroll)
	harness.Says(t, m.Run(oldApply...).Stdout, "state forget")
	m.Apply()
	m.Settled()
	m.Holds("/srv/up/f", "rows\n")
	m.Holds("/srv/.golem-kept-current/f", "rows\n")
}
