package e2e

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// FAT needs this order. The test reads system calls, because the kernels that run the tests need not have vfat.
func TestAFileIsSyncedAgainAfterItHasGotItsName(t *testing.T) {
	t.Parallel()
	x := tracer(t, 2, 0)
	noError(t, os.Mkdir(x.root+"/data/d0", 0o755))
	noError(t, os.WriteFile(x.root+"/data/d0/f0", []byte("original"), 0o644))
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
			says(t, order, "rename file directory journal")
		}
	}
}

func TestARunOnATreeSyncsOnlyThatTreeAndOnlyForChanges(t *testing.T) {
	t.Parallel()
	x := tracer(t, 0, 0)
	noError(t, os.WriteFile(x.dir+"/scroll/b.hcl", []byte("access \"/data\" {\n user = \"77\"\n perms = \"r\"\n}\n"), 0o644))
	x.trace("sync,syncfs", "apply", x.dir+"/scroll", "--auto-approve")
	if calls := x.calls(); len(calls) != 1 || !strings.Contains(calls[0].text, "<"+x.root+">") {
		t.Errorf("want one sync, of the tree's file system: %v", calls)
	}
	x.bounded(round{"no-op apply", []string{"apply", x.dir + "/scroll", "--auto-approve", "--no-cache"}, 0})
}

// TestTheJournalMeetsBadInput has one host for a journal on a small disk, and for backups of it.
func TestTheJournalMeetsBadInput(t *testing.T) {
	t.Parallel()
	m := boot(t)
	for _, r := range []rule{
		{"ARestoreDoesNotMeetAnOldWAL", testRestoreBesideOldLog},
		{"AJournalCopiedBesideAnOldWALIsRefused", testCopyBesideOldLog},
		{"ADiskTooFullForALargeFileStopsOnlyItsLeaf", tooFullForFiles(1, 5000)},
		{"ADiskTooFullForSeveralFilesStopsOnlyTheirLeaf", tooFullForFiles(70, 68)},
		{"ADiskTooFullForSmallFilesStopsOnlyTheirLeaf", tooFullForFiles(100, 48)},
		{"ADiskTooFullForTheUndoOfACapturedCommandStopsOnlyItsLeaf", testTooFullForCapturedUndo},
	} {
		t.Run(r.name, func(t *testing.T) {
			own := *m
			own.t = t
			own.sh("rm -rf /srv/own; mkdir -p /srv/own /var/lib/golem; mount -t tmpfs -o size=4m,mode=700 journal /var/lib/golem")
			r.test(t, &own)
		})
	}
}

// leaveOldLog backs up revision 1 in both ways, applies more, and kills a run. It returns that run's log.
func (m *machine) leaveOldLog() string {
	m.declare(`file "/srv/own/a" { content = "1" }`)
	m.apply()
	m.sh("golem state backup /root/backup.tar; cp /var/lib/golem/planroom.db /root/backup.db")
	m.declare(fmt.Sprintf(`file "/srv/own/a" { content = %q }`, strings.Repeat("2", 30_000)))
	m.apply()
	m.declare("command \"kill\" {\n run = [\"sh\", \"-c\", \"kill -9 $PPID\"]\n undo = [\"true\"]\n}")
	m.run("golem", "apply", "--auto-approve", site)
	return m.read("/var/lib/golem/planroom.db-wal")
}

func (m *machine) goesOnFromRevisionOne() {
	m.t.Helper()
	m.golem(0, "state", "check")
	says(m.t, m.destroy().stdout, "revision 2")
}

func testRestoreBesideOldLog(t *testing.T, m *machine) {
	log := m.leaveOldLog()
	m.sh("mv /var/lib/golem/planroom.db /root/moved.db")
	const aside = "/var/lib/golem/planroom.db.old-1-wal"
	says(t, m.golem(0, "state", "restore", "/root/backup.tar").stdout, aside)
	if m.read(aside) != log {
		t.Error("the old log has changed")
	}
	m.goesOnFromRevisionOne()
}

func testCopyBesideOldLog(t *testing.T, m *machine) {
	log := m.leaveOldLog()
	m.sh("cp /root/backup.db /var/lib/golem/planroom.db")
	for _, args := range [][]string{{"plan", site}, {"history"}, {"state", "check"}, {"recover"}, destroySite} {
		saysAll(t, m.golem(1, args...).stderr, "belongs to another version of the journal", "move /var/lib/golem/planroom.db-wal away")
	}
	if m.read("/var/lib/golem/planroom.db-wal") != log || m.read("/var/lib/golem/planroom.db") != m.read("/root/backup.db") {
		t.Error("the journal or the log has changed")
	}
	m.sh("mv /var/lib/golem/planroom.db-wal /root/")
	m.goesOnFromRevisionOne()
}

// stopsAtFullLeaf applies glyphs whose backups do not fit, and another leaf whose backup does. Then it follows the hint. It
// returns the report of the failure.
func (m *machine) stopsAtFullLeaf(glyphs string) string {
	m.t.Helper()
	m.sh("head -c 200k /dev/urandom >/srv/own/other")
	m.declare("scroll \"full\" {\n" + glyphs + "}\nscroll \"other\" {\n file \"/srv/own/other\" { content = \"applied\" }\n}\n")
	before, err := fingerprint(m.inside("/srv/own/full"))
	m.check(err)
	a := m.golem(3, applySite...)
	saysAll(m.t, a.stdout+a.stderr, "/srv/own/full/", "no space left", "free some space")
	after, err := fingerprint(m.inside("/srv/own/full"))
	m.check(err)
	if diff := difference(before, after); diff != "" {
		m.t.Errorf("the leaf that failed has changed files:\n%s", diff)
	}
	if m.read("/srv/own/other") != "applied" {
		m.t.Error("the other leaf was not applied")
	}
	m.golem(0, "state", "check")
	m.sh("mount -o remount,size=64m /var/lib/golem")
	m.apply()
	return a.stdout
}

func tooFullForFiles(count, kibibytes int) func(*testing.T, *machine) {
	return func(t *testing.T, m *machine) {
		m.sh(fmt.Sprintf("mkdir /srv/own/full; head -c %dk /dev/urandom | split -d -b %dk -a 3 - /srv/own/full/", count*kibibytes, kibibytes))
		var glyphs strings.Builder
		for i := range count {
			fmt.Fprintf(&glyphs, "file \"/srv/own/full/%03d\" { content = \"new\" }\n", i)
		}
		report := m.stopsAtFullLeaf(glyphs.String())
		says(t, report, "failed file:"+strings.TrimPrefix(regexp.MustCompile(`keep /srv/own/full/\d+`).FindString(report), "keep "))
	}
}

func testTooFullForCapturedUndo(t *testing.T, m *machine) {
	const stays = "file \"/srv/own/stays\" { content = \"\" }\n"
	m.sh("mkdir /srv/own/full; echo original >/srv/own/full/m")
	m.declare("scroll \"full\" {\n" + stays + `command "install" {
  run     = ["sh", "-ec", "cd /srv/own/full; for f in a m z; do echo installed >$f; done; chmod +x m"]
  capture = true
}
}`)
	m.apply()
	m.sh("head -c 5m /dev/urandom >/srv/own/full/m") // a program, so no data: it needs a backup
	m.stopsAtFullLeaf(stays)
	says(t, m.golem(0, "backups", "list").stdout, "/srv/own/full/m")
}
