package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// FAT needs this order. The test reads system calls, because the kernels that run the tests need not have vfat.
func TestAFileIsSyncedAgainAfterItHasGotItsName(t *testing.T) {
	t.Parallel()
	x := tracer(t, 2, 0)
	harness.NoError(t, os.Mkdir(x.root+"/data/d0", 0o755))
	harness.NoError(t, os.WriteFile(x.root+"/data/d0/f0", []byte("original"), 0o644))
	for _, run := range [][]string{{"apply", "f0", "f1"}, {"destroy", "f0"}} {
		x.trace("renameat2,"+syncCalls, run[0], x.dir+"/scroll", "--auto-approve")
		for _, name := range run[1:] {
			order := ""
			for _, c := range x.calls() {
				switch {
				case c.name == "renameat2" && strings.Contains(c.text, `"`+name+`"`):
					order += " rename"
				case c.name == "fsync" && strings.Contains(c.text, "/d0/"+name+">"):
					order += " file"
				case c.name == "fsync" && strings.Contains(c.text, "/d0>"):
					order += " directory"
				case syncsJournal(c):
					order += " journal"
				}
			}
			harness.Says(t, order, "rename file directory journal")
		}
	}
}

func TestARunOnATreeSyncsOnlyThatTreeAndOnlyForChanges(t *testing.T) {
	t.Parallel()
	x := tracer(t, 0, 0)
	harness.NoError(t, os.WriteFile(x.dir+"/scroll/b.hcl", []byte("access \"/data\" {\n user = \"77\"\n perms = \"r\"\n}\n"), 0o644))
	x.trace("sync,syncfs", "apply", x.dir+"/scroll", "--auto-approve")
	if calls := x.calls(); len(calls) != 1 || !strings.Contains(calls[0].text, "<"+x.root+">") {
		t.Errorf("want one sync, of the tree's file system: %v", calls)
	}
	x.bounded(round{"no-op apply", []string{"apply", x.dir + "/scroll", "--auto-approve", "--no-cache"}, 0})
}

// TestTheJournalMeetsBadInput has one host for a journal on a small disk, and for backups of it.
func TestTheJournalMeetsBadInput(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	for _, r := range []machine.Rule{
		{Name: "ARestoreDoesNotMeetAnOldWAL", Test: testRestoreBesideOldLog},
		{Name: "AJournalCopiedBesideAnOldWALIsRefused", Test: testCopyBesideOldLog},
		{Name: "ADiskTooFullForALargeFileStopsOnlyItsLeaf", Test: tooFullForFiles(1, 5000)},
		{Name: "ADiskTooFullForSeveralFilesStopsOnlyTheirLeaf", Test: tooFullForFiles(70, 68)},
		{Name: "ADiskTooFullForSmallFilesStopsOnlyTheirLeaf", Test: tooFullForFiles(100, 48)},
		{Name: "ADiskTooFullForTheUndoOfACapturedCommandStopsOnlyItsLeaf", Test: testTooFullForCapturedUndo},
	} {
		t.Run(r.Name, func(t *testing.T) {
			own := *m
			own.T = t
			own.Sh("rm -rf /srv/own; mkdir -p /srv/own /var/lib/golem; mount -t tmpfs -o size=4m,mode=700 journal /var/lib/golem")
			r.Test(t, &own)
		})
	}
}

// leaveOldLog backs up revision 1 in both ways, applies more, and kills a run. It returns that run's log.
func leaveOldLog(m *machine.Machine) string {
	m.Declare(`file "/srv/own/a" { content = "1" }`)
	m.Apply()
	m.Sh("golem state backup /root/backup.tar; cp /var/lib/golem/planroom.db /root/backup.db")
	m.Declare(fmt.Sprintf(`file "/srv/own/a" { content = %q }`, strings.Repeat("2", 30_000)))
	m.Apply()
	m.Declare("command \"kill\" {\n run = [\"sh\", \"-c\", \"kill -9 $PPID\"]\n undo = [\"true\"]\n}")
	m.Run("golem", "apply", "--auto-approve", machine.Site)
	return m.Read("/var/lib/golem/planroom.db-wal")
}

func goesOnFromRevisionOne(m *machine.Machine) {
	m.T.Helper()
	m.Golem(0, "state", "check")
	harness.Says(m.T, m.Destroy().Stdout, "revision 2")
}

func testRestoreBesideOldLog(t *testing.T, m *machine.Machine) {
	log := leaveOldLog(m)
	m.Sh("mv /var/lib/golem/planroom.db /root/moved.db")
	const aside = "/var/lib/golem/planroom.db.old-1-wal"
	harness.Says(t, m.Golem(0, "state", "restore", "/root/backup.tar").Stdout, aside)
	if m.Read(aside) != log {
		t.Error("the old log has changed")
	}
	goesOnFromRevisionOne(m)
}

func testCopyBesideOldLog(t *testing.T, m *machine.Machine) {
	log := leaveOldLog(m)
	m.Sh("cp /root/backup.db /var/lib/golem/planroom.db")
	for _, args := range [][]string{{"plan", machine.Site}, {"history"}, {"state", "check"}, {"recover"}, machine.DestroySite} {
		harness.SaysAll(t, m.Golem(1, args...).Stderr, "belongs to another version of the journal", "move /var/lib/golem/planroom.db-wal away")
	}
	if m.Read("/var/lib/golem/planroom.db-wal") != log || m.Read("/var/lib/golem/planroom.db") != m.Read("/root/backup.db") {
		t.Error("the journal or the log has changed")
	}
	m.Sh("mv /var/lib/golem/planroom.db-wal /root/")
	goesOnFromRevisionOne(m)
}

// stopsAtFullLeaf applies glyphs whose backups do not fit, and another leaf whose backup does. Then it follows the hint. It
// returns the report of the failure.
func stopsAtFullLeaf(m *machine.Machine, glyphs string) string {
	m.T.Helper()
	m.Sh("head -c 200k /dev/urandom >/srv/own/other")
	m.Declare("scroll \"full\" {\n" + glyphs + "}\nscroll \"other\" {\n file \"/srv/own/other\" { content = \"applied\" }\n}\n")
	before, err := harness.Fingerprint(m.Inside("/srv/own/full"))
	m.Check(err)
	a := m.Golem(3, machine.ApplySite...)
	harness.SaysAll(m.T, a.Stdout+a.Stderr, "/srv/own/full/", "no space left", "free some space")
	after, err := harness.Fingerprint(m.Inside("/srv/own/full"))
	m.Check(err)
	if diff := harness.Difference(before, after); diff != "" {
		m.T.Errorf("the leaf that failed has changed files:\n%s", diff)
	}
	if m.Read("/srv/own/other") != "applied" {
		m.T.Error("the other leaf was not applied")
	}
	m.Golem(0, "state", "check")
	m.Sh("mount -o remount,size=64m /var/lib/golem")
	m.Apply()
	return a.Stdout
}

func tooFullForFiles(count, kibibytes int) func(*testing.T, *machine.Machine) {
	return func(t *testing.T, m *machine.Machine) {
		m.Sh(fmt.Sprintf("mkdir /srv/own/full; head -c %dk /dev/urandom | split -d -b %dk -a 3 - /srv/own/full/", count*kibibytes, kibibytes))
		var glyphs strings.Builder
		for i := range count {
			fmt.Fprintf(&glyphs, "file \"/srv/own/full/%03d\" { content = \"new\" }\n", i)
		}
		report := stopsAtFullLeaf(m, glyphs.String())
		harness.Says(t, report, "failed file:"+strings.TrimPrefix(regexp.MustCompile(`keep /srv/own/full/\d+`).FindString(report), "keep "))
	}
}

func testTooFullForCapturedUndo(t *testing.T, m *machine.Machine) {
	const stays = "file \"/srv/own/stays\" { content = \"\" }\n"
	m.Sh("mkdir /srv/own/full; echo original >/srv/own/full/m")
	m.Declare("scroll \"full\" {\n" + stays + `command "install" {
  run     = ["sh", "-ec", "cd /srv/own/full; for f in a m z; do echo installed >$f; done; chmod +x m"]
  capture = true
}
}`)
	m.Apply()
	m.Sh("head -c 5m /dev/urandom >/srv/own/full/m") // a program, so no data: it needs a backup
	stopsAtFullLeaf(m, stays)
	harness.Says(t, m.Golem(0, "backups", "list").Stdout, "/srv/own/full/m")
}
