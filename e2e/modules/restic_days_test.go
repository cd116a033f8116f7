package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const damageLargePacks = "for pack in $(find /mnt/store/prod/data -size +1M); do dd if=/dev/zero of=$pack seek=999 count=1 conv=notrunc 2>&1; done"

// declareWikiIn is declareWiki with another repository.
func declareWikiIn(m *machine.Machine, repository string, inputs ...string) {
	m.T.Helper()
	m.Declare(hurried + wiki + use(m, "backup", "restic", append(inputs, `repository = "`+repository+`"`, withPassword, wikiPaths)...))
}

func TestANewScheduleOrRepositoryAppliesAndMakesABackupDue(t *testing.T) {
	t.Parallel()
	m := bootWiki(t, t.TempDir(), "schedule = null")
	m.Sh("golem-restic run; touch --date='5 hours ago' /var/lib/golem-restic/succeeded; golem-restic check")
	declareWiki(m, `schedule = "`+strings.TrimSpace(m.Must("date", "--date=4 hours ago", "+%R"))+`"`)
	m.Apply()
	statusFails(m, "5 hours old")

	m.Sh("touch /var/lib/golem-restic/succeeded; mv /mnt/store/prod /mnt/store/away")
	declareWiki(m, `env = { GOGC = "50" }`)
	harness.Says(t, oneLine(m.ApplyFails(3)), "If its disk is not mounted")
	wantOutput(m, "ls /mnt/store", "away\n")

	declareWikiIn(m, "/mnt/store/other")
	m.Apply()
	statusFails(m, "no backup yet in this repository")
}

func TestARepositoryAmongTheDataNeitherMovesNorHidesData(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	m.Write("/srv/files/page", "saved\n")
	m.Declare(hurried + use(m, "backup", "restic", `repository = "/srv/files/store"`, withPassword, `paths = ["/srv/files"]`))
	m.Apply()
	m.Sh("golem-restic run; golem-restic restore latest paths")
	wantOutput(m, "ls /srv/files", "page\nstore\n")

	m.Write("/srv/files/store/photos/one", "a photo\n")
	m.Write("/etc/golem-restic.d/photos", "path /srv/files/store/photos\n")
	resticRefuses(m, "lies in the repository", "run")
}

func TestBackupsGoOnAfterABrokenUnitOrSnapshotAndARestoreFetchesAllFirst(t *testing.T) {
	t.Parallel()
	m := bootWiki(t, t.TempDir())
	m.Sh("mkdir /srv/photos; head -c 3M /dev/urandom >/srv/photos/large")
	m.Write("/etc/golem-restic.d/photos", "list-paths echo; echo /srv/photos\nstop gone\npath /srv/albums") // no line break at the end
	// A transient unit cannot start again.
	m.Must("systemd-run", "--unit=gone", "sleep", "infinity")
	resticRefuses(m, "gone.service", "run")
	harness.Says(t, m.Must("golem-restic", "run"), "Backup 2 is whole")
	harness.Says(t, m.Must("golem-restic", "restic", "ls", "latest"), "/srv/photos/large")

	damaged := "/mnt/store/prod/snapshots/" + snapshotFiles(m)[0]
	m.Sh(": >" + damaged + "; rm -r /var/cache/golem-restic")
	resticRefuses(m, "is damaged", "run")
	wantOutput(m, "rm "+damaged+" /var/lib/golem-restic/damaged; golem-restic list | grep -c whole", "2\n")

	m.Sh("echo live >/srv/wiki/page; " + damageLargePacks)
	resticRefuses(m, "Nothing of photos was restored", "restore", "latest", "paths", "photos")
	wantOutput(m, "cat /srv/wiki/page; find /srv /etc -maxdepth 2 -name '*restor*'", "live\n")
	resticRefuses(m, "is damaged", "run")
}

func TestARestoreAfterAnApplyWithAMistypedRepositoryIsNotIgnored(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	old := bootWiki(t, store)
	old.Must("golem-restic", "run")

	m := bootWithStore(t, store)
	declareWikiIn(m, "/mnt/store/mistyped")
	m.Apply()
	declareWiki(m, takingOver)
	harness.Says(t, oneLine(m.ApplyFails(3)), "run: golem-restic restore latest --all")
	resticRefuses(m, "The snapshot has: paths", "restore", "latest")
	m.Must("golem-restic", "restore", "latest", "--all")
	m.Apply()
	wantOutput(m, listWiki, old.Sh(listWiki))
	wantOutput(m, "golem secret wiki", old.Sh("golem secret wiki"))
	harness.Says(t, m.Must("golem-restic", "run"), "Backup 2 is whole")
}

func TestPathsBehindALinkAndBelowAMountComeBack(t *testing.T) {
	t.Parallel()
	const leaves = `scroll "disk" {
  mount "/data" {
    source = "tmpfs"
    type   = "tmpfs"
  }
}
scroll "files" {
  link "/srv/files" { target = "/data/files" }
  command "read" {
    run  = ["sh", "-c", "mkdir -p /data/files; cp -r /srv/files/. /root/found"]
    undo = ["true"]
  }
}
`
	store := t.TempDir()
	boot := func(inputs ...string) *machine.Machine {
		m := bootWithStore(t, store)
		m.Declare(hurried + leaves + use(m, "backup", "restic", append(inputs, inDirectory, withPassword, `paths = ["/srv/files"]`)...))
		return m
	}
	old := boot()
	old.Apply()
	old.Sh("echo saved >/srv/files/page; golem-restic run")

	m := boot(takingOver)
	fetchKey(m)
	m.Apply()
	wantOutput(m, "cat /data/files/page /root/found/page", "saved\nsaved\n")
	m.Settled()
}

// leafWithData is a leaf that names its data, as the modules do.
func leafWithData(name, lines string) string {
	return strings.ReplaceAll(`scroll "NAME" {
  file "/etc/golem-restic.d/NAME" { content = "`+lines+`" }
  command "fill-NAME" {
    run    = ["golem-restic", "fill", "NAME"]
    onlyif = ["test", "-e", "/var/lib/golem-restic/pending/NAME"]
    undo   = ["golem-restic", "unfill", "NAME"]
    retry  = false
  }
}
`, "NAME", name)
}

func TestAnApplicationWaitsForADamagedDatabaseUntilAnOlderSnapshotFillsIt(t *testing.T) {
	t.Parallel()
	leaves := leafWithData("rows", `dump cat /root/rows\nload cat >/root/rows\n`) + leafWithData("shop", `unit shop\n`)
	declare := func(m *machine.Machine, inputs ...string) {
		m.Declare(hurried + leaves + use(m, "backup", "restic", append(inputs, inDirectory, withPassword, `paths = ["/srv/none"]`)...))
	}
	store := t.TempDir()
	old := bootWithStore(t, store)
	declare(old)
	old.Apply()
	old.Sh("echo older >/root/rows; golem-restic run")
	older := snapshotFiles(old)[0]
	old.Sh("head -c 3M /dev/urandom >/root/rows; golem-restic run; " + damageLargePacks)

	m := bootWithStore(t, store)
	declare(m, takingOver)
	m.ApplyFails(3)
	harness.SaysAll(t, oneLine(m.ApplyFails(3)), "Nothing of rows was restored", "shop waits for rows")
	declare(m, `restore = "`+older+`"`, "take_over = true")
	harness.Says(t, oneLine(m.ApplyFails(3)), "golem-restic restore "+older+" paths")
	m.Apply()
	m.Holds("/root/rows", "older\n")
}
