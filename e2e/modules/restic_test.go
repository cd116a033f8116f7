package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestARestoreFillsANewHostBeforeItsServerStartsAndOnlyOnce(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	old := bootWiki(t, store)
	statusFails(old, "no backup yet")
	old.Write("/var/lib/forgotten/rows", "a row\n")
	old.Write("/var/cache/signer/zone.private", "a key\n")
	old.Write("/var/cache/pages/index", "a page\n")
	old.Must("systemctl", "start", "golem-restic")
	statusFails(old, "No backup covers /var/cache/signer, /var/lib/forgotten.")

	m := bootWithStore(t, store)
	m.Sh("useradd --system --uid " + strings.TrimSpace(old.Must("id", "-u", "wiki")) + " stranger")
	declareWiki(m)
	harness.Says(t, oneLine(m.ApplyFails(3)), `apply with restore = "latest"`)
	resticRefuses(m, "has not joined", "run")
	declareWiki(m, takingOver)
	restoreByTwoApplies(m)
	wantOutput(m, listWiki, old.Sh(listWiki))
	m.Until("the wiki has started", func() bool { return m.Run("test", "-s", "/tmp/starts").Code == 0 })
	m.Holds("/tmp/starts", "saved "+strings.TrimSpace(old.Golem(0, "secret", "wiki").Stdout)+"\n")

	m.Write("/srv/wiki/page", "live\n")
	m.Destroy()
	m.Apply()
	m.Holds("/srv/wiki/page", "live\n")
	harness.Says(t, m.Must("golem-restic", "run"), "Backup 2 is whole")
	m.Golem(0, "status")
	resticRefuses(old, "Another machine wrote the newest", "run")
	m.Must("touch", "--date=27 hours ago", "/var/lib/golem-restic/succeeded")
	statusFails(m, "27 hours old")
}

func TestNoOtherHostReplacesOrExpiresAGoodSnapshot(t *testing.T) {
	t.Parallel()
	const keepOne = "keep_snapshots = 1"
	store := t.TempDir()
	old := bootWiki(t, store, keepOne)
	old.Sh("golem-restic run; golem-restic run")
	good := snapshotFiles(old)
	wantSnapshots := func(when string, count int) {
		t.Helper()
		if now := snapshotFiles(old); len(now) != count || len(harness.Without(good, now)) > 0 {
			t.Fatalf("%s, the snapshots are %v; want %d, with %v", when, now, count, good)
		}
	}
	wantSnapshots("after an expiry", 1)

	empty := bootWithStore(t, store)
	declareWiki(empty, keepOne, `restore = "latest"`)
	harness.SaysAll(t, oneLine(empty.ApplyFails(3)), "take_over = true", "read_only = true")
	declareWiki(empty, keepOne, `restore = "none"`)
	empty.Apply()
	resticRefuses(empty, "belongs to another machine", "run")

	staging := bootWithStore(t, store)
	declareWiki(staging, keepOne, takingOver, "read_only = true")
	restoreByTwoApplies(staging)
	resticRefuses(staging, "only reads", "run")
	staging.Golem(0, "status")

	id := old.Read("/etc/machine-id")
	old.NewMachineID() // as on a clone
	old.Golem(0, "state", "rebind")
	old.Write("/srv/wiki/page", "live\n")
	declareWiki(old, takingOver)
	old.Apply()
	old.Holds("/srv/wiki/page", "live\n")
	resticRefuses(old, "belongs to another machine", "run")
	old.Write("/etc/machine-id", id)
	old.Golem(0, "state", "rebind")
	wantSnapshots("after an empty host, a copy and a clone", 1)

	heir := bootWithStore(t, store)
	declareWiki(heir, keepOne, takingOver)
	restoreByTwoApplies(heir)
	old.Must("golem-restic", "run") // the old host returns before its heir's first backup
	resticRefuses(heir, "The old server has made a newer snapshot", "run")
	heir.Sh("golem-restic take-over; golem-restic run; golem-restic run")
	old.Apply()
	resticRefuses(old, "Another machine", "run")
	statusFails(old, "Another machine")
	wantSnapshots("after a take-over", 3)
	declareWiki(staging, keepOne, takingOver)
	harness.Says(t, oneLine(staging.ApplyFails(3)), "older than the latest snapshot")

	heir.Sh("touch --date='31 days ago' /var/lib/golem-restic/writer; golem-restic run")
	good = snapshotFiles(heir)
	wantSnapshots("a month after the take-over", 1)
	empty.Sh("golem-restic take-over; touch --date='31 days ago' /var/lib/golem-restic/writer; golem-restic run; golem-restic run")
	wantSnapshots("after an empty host was told to take over", 2)
}

func TestABadBackupOrRestoreGivesOneMessageAndReplacesNoData(t *testing.T) {
	t.Parallel()
	m := bootWiki(t, t.TempDir())
	m.Sh("head -c 3M /dev/urandom >/srv/wiki/large; golem-restic run; echo live >/srv/wiki/page")
	live := m.Sh(listWiki)
	restoreFails := func(want string) {
		t.Helper()
		resticRefuses(m, want, "restore", "latest", "paths")
		wantOutput(m, listWiki, live)
		wantOutput(m, "find /srv /etc -maxdepth 2 -name '*restor*'", "")
		m.Settled()
	}

	m.Declare(hurried + wiki + use(m, "backup", "restic", inDirectory, wikiPaths, `password = "a mistyped secret"`))
	said := m.ApplyFails(3)
	harness.Says(t, oneLine(said), "wrong password")
	harness.Hides(t, "a mistyped secret", said)
	harness.Hides(t, resticPassword, said)
	declareWiki(m)
	m.Apply()

	m.Sh("mv /mnt/store/prod /mnt/store/away")
	resticRefuses(m, "does not open", "run")
	statusFails(m, "does not open")
	restoreFails("does not open")
	m.Sh("mv -T /mnt/store/away /mnt/store/prod")

	// "key passwd" waits for its input while it holds a lock.
	m.Sh("mkfifo /run/never; systemd-run --unit=locker golem-restic restic key passwd --new-password-file /run/never 2>&1")
	m.Until("the repository is locked", func() bool { return m.Sh("ls /mnt/store/prod/locks") != "" })
	harness.Hides(t, resticPassword, m.Must("ps", "axww"))
	resticRefuses(m, "already locked", "run")
	m.Must("systemctl", "kill", "--signal=KILL", "locker") // its lock is stale now

	m.Write("/etc/golem-restic.d/rows", "\ufeffdump echo half; echo the server is down >&2; false\r\nload true\r\n")
	resticRefuses(m, "The dump of rows failed: the server is down", "run")
	m.Sh("rm /etc/golem-restic.d/rows; mount -t tmpfs -o size=1M none /srv/wiki")
	resticRefuses(m, "/srv/wiki had data, and has none", "run")
	resticRefuses(m, "is full", "restore", "latest", "paths")
	wantOutput(m, "ls -A /srv/wiki; umount /srv/wiki", "")

	m.Sh("cp -a /mnt/store/prod /mnt/store/sound; for pack in $(find /mnt/store/prod/data -size +1M); do dd if=/dev/zero of=$pack seek=999 count=1 conv=notrunc 2>&1; done")
	restoreFails("Nothing of paths was restored")
	m.Sh("find /mnt/store/prod/data -size +1M -delete")
	resticRefuses(m, "is damaged", "run")
	m.Sh("rm -r /mnt/store/prod; mv /mnt/store/sound /mnt/store/prod")

	harness.Says(t, m.Must("golem-restic", "restore", "latest", "paths"), "/srv/wiki.before-restore-")
	wantOutput(m, "cat /srv/wiki/page /srv/wiki.before-restore-*/page", "saved\nlive\n") // the partial snapshots are newer
	m.Write("/etc/golem-restic.d/rows", "dump echo a row\nload echo the server refuses >&2; false\n")
	m.Must("systemctl", "start", "golem-restic")
	resticRefuses(m, "the server refuses", "restore", "latest", "rows")
	wantOutput(m, "find /var/lib/golem-restic -name dump", "")
	m.Golem(0, "status")
	harness.Hides(t, resticPassword, m.Must("journalctl"))

	secret := m.Golem(0, "secret", "wiki").Stdout
	m.Sh("rm -r /var/lib/golem")
	harness.Says(t, oneLine(m.ApplyFails(1)), "golem-restic key")
	m.Sh("golem-restic key | golem state key import -")
	m.Apply()
	wantOutput(m, "golem secret wiki", secret)
}

func TestAComposeProjectsVolumeComesBack(t *testing.T) {
	t.Parallel()
	const list = `cd /var/lib/docker/volumes/shop_rows/_data; stat -c '%n %u %a' . row; cat row /srv/shop/bound/file`
	boot := func(word string, inputs ...string) *machine.Machine {
		m := bootCompose(t)
		m.NewMachineID()
		m.Declare(hurried + use(m, "shop", "compose", `project = "shop"`, "stop_for_backup = true", composeFile(8080, `serve, "80", `+word)) +
			use(m, "backup", "restic", append(inputs, inDirectory, withPassword)...))
		return m
	}
	old := boot("old")
	old.Apply()
	old.Write("/srv/shop/bound/file", "bound\n")
	old.Sh("useradd --uid 4321 bystander; cd /var/lib/docker/volumes/shop_rows/_data; echo a row >row; chown -R 4321 .; chmod 700 .")
	_, before := database(old, "shop")
	old.Must("systemctl", "start", "golem-restic")
	if _, after := database(old, "shop"); after == before {
		t.Error("the project ran during its backup")
	}

	m := boot("new", takingOver)
	m.Sh("useradd --uid 1234 bystander")
	const image = "/srv/repo/image.tar" // each host has imported an image of its own, and a registry would give both the same
	old.Must("docker", "save", "--output", image, machine.PodImage)
	m.CopyIn(old.Inside(image), image)
	m.Must("docker", "load", "--input", image)
	copyStore(old, m)
	restoreByTwoApplies(m)
	wantOutput(m, list, old.Sh(list))
	m.Sh("rm /var/lib/docker/volumes/shop_rows/_data/row; golem-restic restore latest compose-shop")
	wantOutput(m, list, old.Sh(list))
	m.Sh("rm /var/lib/docker/volumes/shop_rows/_data/row; golem-restic restore latest --all")
	harness.Says(t, oneLine(m.Apply().Stdout), "all its services stop meanwhile")
	wantOutput(m, list, old.Sh(list))
	m.Settled()
}
