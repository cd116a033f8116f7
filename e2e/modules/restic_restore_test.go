package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const shareLeaf = `scroll "share" {
  file "/srv/closed/share/app.conf" { content = "VERSION" }
  dataset "share" {
    paths = ["/srv/closed/share", "/srv/links"]
    dump  = ["printf", "it's\na dump"]
    load  = ["sh", "-c", "cp \"$0\" /run/loaded"]
  }
}
`

const grantsByHand = `name = "by-hand"
access "/srv/closed/share/private" {
  user  = "bob"
  perms = "rw"
}
access "/srv/closed/share/team" {
  user    = "bob"
  perms   = "rx"
  default = true
}
`

func TestARestoreBringsACLsAndHardLinksByNameAndOpensNoFile(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	old := bootWithStore(t, store)
	declareWithBackup(old, strings.Replace(shareLeaf, "VERSION", "old", 1))
	old.Apply()
	old.Write("/tmp/grants/main.hcl", grantsByHand)
	old.Sh(`useradd -u 2001 -G staff ada; useradd -u 2002 -G staff bob; cd /srv/closed/share; chgrp staff ..; chmod 750 ..; mkdir team /srv/links
echo x | tee private open tool; chgrp staff private; chmod 600 private; chown ada tool; chmod 4750 tool; ln tool /srv/links/tool; mkfifo pipe
truncate -s 20M holes; golem apply --auto-approve --state /tmp/grants.db /tmp/grants; golem-restic run`)

	m := bootWithStore(t, store)
	m.Sh("useradd -u 2002 -G staff ada; useradd -u 2001 -G staff bob")
	declareWithBackup(m, strings.Replace(shareLeaf, "VERSION", "new", 1), takingOver)
	fetchKey(m)
	harness.SaysAll(t, oneLine(m.Plan()), "dataset:share change restores 7 files, 2", " from snapshot "+snapshotFiles(m)[0][:8], " old (")
	m.Apply()
	m.Settled()
	const rights = `find /srv/closed /srv/links -printf '%p %y %m %u %g %n\n' | sort; cd /srv/closed/share; : >team/new; chmod o= team/new
for user in ada bob nobody; do for file in private open team/new; do ! runuser -u $user -- test -r $PWD/$file || echo $user reads $file; done; done`
	want := old.Sh(rights)
	harness.Says(t, want, "\nada reads open\nbob reads private\nbob reads open\nbob reads team/new\n")
	wantOutput(m, rights, want)
	wantOutput(m, "cat /srv/closed/share/app.conf /run/loaded", "newit's\na dump")
	wantOutput(m, "! restic restore --help | grep -q sparse || test $(du -k /srv/closed/share/holes | cut -f1) -lt 1000", "")

	m.Sh("mkdir /etc/other; cd /srv/closed/share; rm -r team; ln -s /etc/other team; chown -h ada team; golem-restic restore latest share")
	wantOutput(m, "stat -c %F /srv/closed/share/team /srv/closed/share.before-restore-*/team; cat /srv/closed/share/app.conf", "directory\nsymbolic link\nnew")
}

func TestARestoreThatLacksADirectoryFailsAndReplacesNothing(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	m.Sh("mkdir -p /srv/d/m; cd /srv/d/m; seq 3 | split -l 1")
	declareWithBackup(m, datasetLeaf("d"))
	m.Apply()
	// The packs of a first snapshot have the directory m, and nothing else that golem's snapshot needs.
	m.Sh(`golem-restic restic backup /srv/d/m; find /mnt/store/prod/data -type f >/tmp/packs
cd /srv/d; mkdir a z; seq 4 6 | split -l 1 - a/; seq 7 9 | split -l 1 - z/; golem-restic run; echo live >z/aa`)

	// This restic loses files without a word, as "restic dump" did.
	m.Write("/run/bin/restic", `#!/bin/sh
/usr/bin/restic "$@" && rm -rf /srv/*.golem-restoring/tree/srv/d/[mz]`)
	harness.Says(t, m.Sh("chmod +x /run/bin/restic; ! PATH=/run/bin:$PATH golem-restic restore latest d 2>&1"), "only 3 of 9 files came back")

	// A copy of the snapshot without z, like the one that restic's repair writes. restic 0.14 has no such command.
	m.Sh(`golem-restic restic restore latest --include /var/lib/golem-restic/stage --target /
golem-restic restic backup --exclude /srv/d/z /srv/d /var/lib/golem-restic/stage
golem-restic restic tag --set whole,epoch-1,serial-2-x,series-$(cat /var/lib/golem-restic/series) latest`)
	resticRefuses(m, "the snapshot has only 6 files", "restore", "latest", "d")
	m.Sh("golem-restic accept d; golem-restic restore latest d; mv /srv/d.before-restore-*/z /srv/d; rm -r /srv/d.*")

	m.Sh("xargs rm </tmp/packs; rm -r /var/cache/golem-restic")
	resticRefuses(m, "Nothing of d was restored", "restore", "latest", "d")
	wantOutput(m, "cat /srv/d/z/aa; find /srv/d* -type f | wc -l", "live\n9\n")
}

func TestAHostTakesOverOnlyIfTheOldServerMadeNoSnapshotSinceItsChoice(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	old := bootWiki(t, store)
	old.Must("golem-restic", "run")
	m := bootWithStore(t, store)
	declareWiki(m, takingOver)
	fetchKey(m)

	old.Sh("echo last >/srv/wiki/page; golem-restic run")
	harness.SaysAll(t, oneLine(m.ApplyFails(3)), "The old server has made a newer snapshot", "golem-restic restore latest --all")
	m.Must("golem-restic", "restore", "latest", "--all")
	m.Apply()
	m.Holds("/srv/wiki/page", "last\n")
	backUpWhole(m)
}

func TestThePlanNamesANewerPartialSnapshotAndAnItemCanComeFromIt(t *testing.T) {
	t.Parallel()
	// No step restores the data of a file without a command "fill".
	leaves := datasetLeaf("mail") + "scroll \"photos\" {\nfile \"/etc/golem-restic.d/photos\" { content = \"path /srv/photos\" }\n}\n"
	store := t.TempDir()
	old := bootWithStore(t, store)
	declareWithBackup(old, leaves)
	old.Apply()
	old.Sh("cd /srv; mkdir mail photos; echo older | tee mail/one photos/one; golem-restic run; echo newer >mail/one; rm photos/one; ! golem-restic run 2>&1")
	partial := strings.TrimSpace(old.Sh("golem-restic list | awk '/partial/ { print $1 }'"))

	m := bootWithStore(t, store)
	declareWithBackup(m, leaves, takingOver)
	fetchKey(m)
	harness.SaysAll(t, oneLine(m.Plan()), "run: golem-restic restore "+partial+" mail", "photos: 1 file")
	m.Must("golem-restic", "restore", partial, "mail")
	m.Apply()
	wantOutput(m, "cat /srv/mail/one /srv/photos/one", "newer\nolder\n")
	backUpWhole(m)
}

func TestAnOldSnapshotAfterRestoreNoneIsRefusedWithTheWayBack(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	old := bootWiki(t, store)
	old.Must("golem-restic", "run")
	id := snapshotFiles(old)[0][:8]

	m := bootWithStore(t, store)
	declareWiki(m)
	harness.Says(t, oneLine(m.ApplyFails(3)), "a repository of its own")
	wantHeldBack(m)
	declareWiki(m, `restore = "none"`, "take_over = true")
	m.Apply()
	m.Must("golem-restic", "run")
	declareWiki(m, `restore = "`+id+`"`, "take_over = true")
	harness.Says(t, oneLine(m.ApplyFails(3)), "run: golem-restic restore "+id+" --all")
	m.Must("golem-restic", "restore", id, "--all")
	m.Apply()
	wantOutput(m, listWiki, old.Sh(listWiki))
}

// wantHeldBack wants a pending restore to hold back the leaf with data of another scroll.
func wantHeldBack(m *machine.Machine) {
	m.T.Helper()
	m.Write("/root/other/main.hcl", datasetLeaf("shop"))
	a := m.Run("golem", "apply", "--auto-approve", "--name", "other", "/root/other")
	if harness.Says(m.T, oneLine(a.Stdout+a.Stderr), "First apply the scroll that has the module restic"); a.Code == 0 || m.Exists("/etc/golem-restic.d/shop") {
		m.T.Errorf("the other scroll's leaf ran: exit %d", a.Code)
	}
}
