package checkpoint

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestCheckpointsCanBeTrusted(t *testing.T) {
	t.Parallel()
	machine.GitRules(t,
		machine.Rule{Name: "ExtraCheckpointsGoBeforeAnythingLacksRoom", Test: makesRoom},
		machine.Rule{Name: "ExtraCheckpointsGoBeforeAnUpgradeLacksRoom", Test: makesRoomForAnUpgrade},
		machine.Rule{Name: "OneApplicationGoesBackAloneAndTheTimerLeavesItsCommitOut", Test: rollsBackOneApplication},
		machine.Rule{Name: "ACheckpointRestoresAfterAPruneAndAfterARestoredJournal", Test: outlivesTheJournal},
	)
}

func ids(m *machine.Machine) string {
	var all []string
	for _, c := range checkpoints(m) {
		all = append(all, c.ID)
	}
	return strings.Join(all, " ")
}

// release applies a migration that writes its version to dir/schema, and returns all output.
func release(m *machine.Machine, dir string, version int) string {
	m.T.Helper()
	m.Declare(fmt.Sprintf(`file "/srv/app-version" { content = "%[2]d" }
command "migrate" {
  run          = ["cp", "/srv/app-version", "%[1]s/schema"]
  triggered_by = ["file:/srv/app-version"]
  checkpoint   = ["%[1]s"]
}`, dir, version))
	a := m.Apply()
	return a.Stdout + a.Stderr
}

// leaveFree fills the disk of a directory with the file "other".
func leaveFree(m *machine.Machine, dir string, mebibytes int) {
	m.Sh(fmt.Sprintf("cd %s; rm -f other; head -c $(($(df --output=avail -k . | tail -1) - %d))K /dev/zero >other", dir, mebibytes<<10))
}

// makesRoom has a disk of 100 MiB, of which golem leaves 20 free.
func makesRoom(t *testing.T, m *machine.Machine) {
	const dir = "/srv/disk/data"
	m.Sh("mkdir /srv/disk; mount -t tmpfs -o size=100m,mode=755 disk /srv/disk; mkdir " + dir)
	defer m.Run("umount", "/srv/disk")
	version := 0
	next := func() string {
		version++
		return release(m, dir, version)
	}
	setData := func(size string) { m.Sh("head -c " + size + " /dev/zero >" + dir + "/rows") }
	setData("4M")
	for range 4 {
		next()
	}
	same(t, "two checkpoints, and two extra ones", ids(m), "c1 c2 c3 c4")
	harness.SaysAll(t, next(), "Deleted the checkpoint c1 of command:migrate", "only a tenth of their disk")

	leaveFree(m, "/srv/disk", 23)
	harness.SaysAll(t, m.Apply("--quiet").Stderr, "Deleted the checkpoint c2", "less than a quarter")
	same(t, "a second idle run", m.Apply("--quiet").Stderr, "")
	same(t, "the checkpoints with a quarter free", ids(m), "c3 c4 c5")

	setData("10M")
	leaveFree(m, "/srv/disk", 28)
	harness.SaysAll(t, next(), "Deleted the checkpoint c3", "golem needed the room")

	m.Sh("rm /srv/disk/other")
	next()
	same(t, "the checkpoints before the rollback", ids(m), "c5 c6 c7")
	leaveFree(m, "/srv/disk", 28)
	harness.SaysAll(t, rollBack(m, 0, "--data"), "To make room, golem first deletes the checkpoint c5", "Deleted the checkpoint c5")
	m.Holds(dir+"/schema", "6")
}

// makesRoomForAnUpgrade has the journal on a disk of 40 MiB. The upgrade needs 13 MiB there, which is more than a quarter.
func makesRoomForAnUpgrade(t *testing.T, m *machine.Machine) {
	const dir = "/var/lib/golem/data"
	large := func(version string) machine.Package {
		return machine.Package{Name: "large", Version: version, Files: map[string]string{"/usr/share/large": strings.Repeat(version, 9<<20)}}
	}
	m.Repo(large("1"))
	m.Sh("apt-get install -y -qq large; mkdir /var/lib/golem; mount -t tmpfs -o size=40m,mode=700 disk /var/lib/golem")
	defer m.Run("umount", "/var/lib/golem")
	m.Sh("mkdir " + dir + "; head -c 3M /dev/zero >" + dir + "/rows")
	for version := range 3 {
		release(m, dir, version)
	}
	m.Repo(large("2"))
	leaveFree(m, "/var/lib/golem", 12)
	harness.SaysAll(t, m.Golem(0, "upgrade", "--auto-approve", "--target", "large").Stdout, "Deleted the checkpoint c1", "golem needed the room")
	m.Has("large=2")
}

const twoApplications = machine.OneAttempt + `
scroll "shop" {
  git "/srv/app" { source = "/srv/up" }
  file "/srv/app-level" { content = "LEVEL" }
  command "shop" {
    description  = "migrate the shop"
    run          = ["sh", "-c", "grep -qs half /srv/app-data/schema || cp /srv/app/f /srv/app-data/schema; ! grep -q half /srv/app/f"]
    triggered_by = ["git:/srv/app"]
    retry        = false
    checkpoint   = ["/srv/app-data"]
  }
  check "command" { run = ["sh", "-c", "! grep -q half /srv/app-data/schema"] }
}
scroll "wiki" {
  file "/srv/app-wiki-version" { content = "WIKI" }
  command "wiki" {
    run          = ["cp", "/srv/app-wiki-version", "/srv/app-wiki/schema"]
    triggered_by = ["file:/srv/app-wiki-version"]
    checkpoint   = ["/srv/app-wiki"]
  }
}
`

func rollsBackOneApplication(t *testing.T, m *machine.Machine) {
	const wayBack = "golem rollback --data --target shop"
	declare := func(level, wiki string) {
		m.Declare(strings.NewReplacer("LEVEL", level, "WIKI", wiki).Replace(twoApplications))
	}
	timer := func(code int) string {
		return m.Golem(code, "apply", "--auto-approve", "--no-repeat", machine.Site).Stdout
	}
	m.Sh("mkdir /srv/app-data /srv/app-wiki")
	declare("info", "1")
	timer(0)
	m.Push("echo half >f")
	declare("info", "2")
	failure := timer(3)
	t.Log(failure)
	harness.SaysAll(t, failure, "migrate the shop (golem rollback --data undoes it)", wayBack)
	status := m.Golem(3, "status").Stdout
	t.Log(status)
	harness.Says(t, status, wayBack)
	harness.Says(t, rollBack(m, 1, "--data", "--target", "command:shop"), "takes a whole leaf: shop or wiki")

	harness.Says(t, rollBack(m, 0, "--data", "--target", "shop"), "golem rollback --data-from 3 --target shop")
	m.Holds("/srv/app-data/schema", "1\n")
	m.Holds("/srv/app-wiki/schema", "2")
	for _, level := range []string{"info", "debug"} {
		declare(level, "3")
		harness.Says(t, timer(3), "rolled this version of shop back with its data")
		m.Holds("/srv/app-data/schema", "1\n")
	}
	m.Holds("/srv/app-wiki/schema", "3")
	m.Push("echo 2 >f")
	timer(0)
	m.Holds("/srv/app-data/schema", "2\n")
}

func outlivesTheJournal(t *testing.T, m *machine.Machine) {
	const dir = "/srv/app-data"
	m.Must("mkdir", dir)
	release(m, dir, 1)
	release(m, dir, 2)
	rollBack(m, 0, "--data")
	m.Golem(0, "state", "backup", "/root/journal.tar")
	release(m, dir, 3)
	harness.Says(t, m.Golem(0, "state", "prune", "--keep", "0s").Stdout, "The history since web@1 stays")
	rollBack(m, 0, "--data-from", "3")
	m.Holds("/srv/app-version", "2")

	m.Must("rm", "/var/lib/golem/planroom.db")
	m.Golem(0, "state", "restore", "/root/journal.tar")
	release(m, dir, 4)
	list := m.Golem(0, "backups", "list").Stdout
	t.Log(list)
	harness.SaysAll(t, list, "--data-from c4", "--data-from c5")
	harness.Says(t, rollBack(m, 0, "--data-from", "4"), "1 checkpoint to restore")
	rollBack(m, 0, "--data-from", "5")
	m.Holds(dir+"/schema", "4")
	harness.Says(t, rollBack(m, 0, "--data-from", "c5"), "only the data is restored")
	m.Holds(dir+"/schema", "3")
}
