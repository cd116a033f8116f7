package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
)

func TestAnItemThatLostAMountOrMostFilesMakesTheSnapshotPartialUntilItIsAccepted(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	m.Sh(`mkdir -p /srv/d/photos /srv/d/cache /srv/mail/cache; mount -t tmpfs none /srv/d/photos; cd /srv
echo x | tee d/readme d/photos/one mail/cache/kept mail/gone.tmp $(seq -f d/cache/%g 300) $(seq -f mail/%g 120)`)
	declareWithBackup(m, datasetLeaf("d", `exclude = ["cache"]`)+datasetLeaf("mail"), "keep_snapshots = 1", `exclude = ["*.tmp"]`)
	m.Apply()
	backUpWhole(m)
	wantOutput(m, "golem-restic restic ls latest | grep -E 'cache/|tmp$'", "/srv/mail/cache/kept\n")
	m.Sh("rm /srv/d/cache/*")
	backUpWhole(m) // an emptied cache is no alarm

	m.Sh("echo new >/srv/d/photos/one; golem-restic restore latest d")
	wantOutput(m, "cat /srv/d/photos/one /srv/d/photos/.before-restore-*/one", "x\nnew\n")
	m.Sh("umount /srv/d/photos; echo a line >/srv/d/photos/log")
	if m.Run("systemctl", "start", "golem-restic").Code == 0 {
		t.Error("the timer's backup succeeded without the disk")
	}
	resticRefuses(m, "the mount /srv/d/photos", "run")
	statusFails(m, "golem-restic accept d")
	harness.Says(t, m.Must("golem-restic", "restic", "ls", "--tag", "whole", "latest"), "/srv/d/photos/one")

	resticRefuses(m, "It has: d mail", "accept", "photos")
	m.Sh("golem restic accept d; rm /srv/mail/?? /srv/mail/1??")
	resticRefuses(m, "expired. mail had 121 files, and has 10.", "run")
	m.Must("golem-restic", "accept", "mail")
	backUpWhole(m) // which also clears the failure of the timer's unit
}

func TestStatusNamesDataOnAnyLocalFileSystemUntilItIsCoveredOrIgnored(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	const declared = "scroll \"page\" {\nfile \"/srv/www/index.html\" { content = \"declared\" }\n}\n"
	m.Sh("mkdir /mnt/volume-1; mount -t tmpfs none /mnt/volume-1")
	for _, dir := range strings.Fields("/mnt/volume-1 /var/opt/x /root/compose/data /storage /home/git/.local/share /usr/local/wiki /home/ada/.cache /var/log/x") {
		m.Write(dir+"/rows", "a row\n")
	}
	m.Write("/srv/line\nbreak/rows", "a row\n")
	declareWithBackup(m, declared)
	m.Apply()
	m.Must("golem-restic", "run")
	statusFails(m, `No backup covers /home/git, /mnt/volume-1, /root/compose, "/srv/line\nbreak", /storage, /usr/local/wiki, /var/opt/x.`)

	m.Declare(hurried + declared + use(m, "backup", "restic", inDirectory, withPassword,
		`paths = ["/home", "/root/compose/data", "/storage", "/usr/local/wiki"]`, `ignore = ["/srv", "/var/opt/x"]`))
	m.Apply()
	statusFails(m, "No backup covers /mnt/volume-1.")
	m.Sh("mount --bind /mnt/volume-1 /storage")
	m.Golem(0, "status")
}

func TestAFaultOfOneItemGivesOneMessageAndTheOthersAreSaved(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir(), "--bind=/dev/fuse")
	m.Sh("mkdir -p /srv/bad/far /srv/good /mnt/far; echo x >/srv/bad/file")
	declareWithBackup(m, datasetLeaf("bad")+datasetLeaf("good"))
	m.Apply()
	const deadMount = "exec 7<>/dev/fuse; mount -ic -t fuse.sshfs -o fd=7,rootmode=40000,user_id=0,group_id=0 server: "
	m.Sh(deadMount + "/mnt/far; golem-restic run 7>&-; umount -cl /mnt/far") // the search does not wait for it
	for _, fault := range []struct{ cause, mend, want string }{
		{deadMount + "/srv/bad/far", "umount -cl /srv/bad/far", "the mount /srv/bad/far does not answer"},
		{"mv /srv/bad /tmp; ln -s /etc /srv/bad; chown -h nobody /srv/bad", "rm /srv/bad; mv /tmp/bad /srv", "the link /srv/bad is not root's"},
		{
			`db="/srv/bad/$(printf 'a\nb').db"; cp /var/lib/golem/planroom.db "$db"; golem-restic run >/dev/null; printf 'SQLite format 3\0%0999d' 1 >"$db"`,
			"rm /srv/bad/*.db", `SQLite cannot copy "/srv/bad/a\nb.db"`,
		},
		{
			`cd /var/lib; cp -a golem-restic /tmp; mount -t tmpfs -o size=1M none golem-restic; cp -a /tmp/golem-restic .
echo dump head -c 2M /dev/zero >/etc/golem-restic.d/large`, "true", "The dump of large failed: a disk is full",
		},
	} {
		m.Write("/srv/good/file", fault.want)
		said := m.Sh(fault.cause + "\ngolem-restic run 2>&1 >/dev/null 7>&- || echo exit $?\n" + fault.mend)
		if harness.SaysAll(t, said, fault.want, "\nexit 1\n"); strings.Count(said, "\n") != 2 {
			t.Errorf("the message has several lines: %s", said)
		}
		wantOutput(m, "golem-restic restic dump --tag partial latest /srv/good/file", fault.want)
	}
	wantOutput(m, "golem-restic restic find shadow", "")
}

func TestAFullRepositoryTakesBackupsAgainWithALowerKeepSnapshots(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	const newData = "head -c 3M /dev/urandom >/srv/d/large"
	m.Sh("mount -t tmpfs -o size=8M none /mnt/store; mkdir /srv/d")
	declareWithBackup(m, datasetLeaf("d"))
	m.Apply()
	m.Sh(strings.Repeat(newData+"; golem-restic run; ", 2) + newData)
	resticRefuses(m, "lower keep_snapshots", "run")
	// If golem's kill comes while restic writes, the unfinished pack has the rest of the disk.
	m.Sh("! cat /dev/zero >/mnt/store/prod/data/00/$(printf %064d 0)-tmp-1")
	harness.Says(t, m.Must("golem-restic", "expire"), "0 snapshots expired. The repository has 2.")
	declareWithBackup(m, datasetLeaf("d"), "keep_snapshots = 1")
	m.Apply()
	backUpWhole(m)
}

func TestMailThatIsRenamedAllTheTimeIsWhole(t *testing.T) {
	t.Parallel()
	m := bootWithStore(t, t.TempDir())
	m.Sh("mkdir /srv/mail; cd /srv/mail; seq 1000 | split -l 1 -a 3; ln -s /usr/bin/perl /opt/dovecot")
	backUp := func(program string, arguments ...string) {
		t.Helper()
		declareWithBackup(m, datasetLeaf("mail", arguments...)+`scroll "flags" {
  process "flags" { command = ["`+program+`", "-e", "while (1) { for (</srv/mail/x*>) { rename $_, /S$/ ? s/S$//r : $_ . 'S'; select undef, undef, undef, 0.002 } }"] }
}
`)
		m.Apply()
		for range 2 {
			wantOutput(m, "golem-restic run >/dev/null; golem-restic restic ls latest | grep -c ^/srv/mail/x", "1000\n")
		}
	}
	m.Write("/srv/mail/dovecot-uidlist", "3 V1\n")
	backUp("/opt/dovecot")
	m.Must("rm", "/srv/mail/dovecot-uidlist")
	backUp("/usr/bin/perl", `stop = ["flags"]`)
	wantOutput(m, "golem-restic restore latest mail >/dev/null; systemctl is-active flags; systemctl stop flags; ls /srv/mail | wc -l", "active\n1000\n")
}

func TestBackupsGoOnAfterANewPasswordARenamedBlockARemovedPathAndAMovedRepository(t *testing.T) {
	t.Parallel()
	m := bootWiki(t, t.TempDir())
	backUpWhole(m)
	m.Sh("echo other >/run/new; golem-restic restic key add --new-password-file /run/new; mv /mnt/store/prod /mnt/store/moved")
	m.Declare(hurried + wiki + use(m, "saving", "restic", `repository = "/mnt/store/moved"`, `password = "other"`, `paths = ["/srv/wiki"]`, `ignore = ["/srv/repo"]`))
	m.Apply()
	backUpWhole(m)
	m.Destroy()
	m.Golem(0, "rollback", "--auto-approve", "--name", "web")
	harness.Says(t, m.Must("golem-restic", "run"), "Backup 3 is whole")
}
