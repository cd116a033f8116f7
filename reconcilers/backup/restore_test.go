package backup

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/data/series"
	"golem/reconcilers/kinds/compose"
)

func TestRestoreWithoutNamesOnlyListsExceptOnAReadOnlyCopy(t *testing.T) {
	r := newShop(t)
	r.run("run")
	const list = "or write --all. The snapshot has: postgresql-shop shop"
	r.refuses(list, "restore", "latest")

	for _, isCopy := range []bool{false, true} {
		r.rebuild(inputs{restore: series.Latest, takeOver: !isCopy, readOnly: isCopy})
		r.setUpShop()
		r.apply()
		r.write("/srv/shop/page", "live")
		if !isCopy {
			r.refuses(list, "restore", "latest")
			r.apply()
			r.holds("/srv/shop/page", "live")
			r.says(r.run("restore", "latest", "--all"), "The next golem apply replaces")
		} else {
			r.says(r.run("restore", "latest"), "The next golem apply replaces")
		}
		r.apply()
		r.holds("/srv/shop/page", "saved")
	}
}

func TestRestoreAllReplacesEachDeclaredItemOfAHostInUseAtOnce(t *testing.T) {
	r := newShop(t)
	r.declare("old", "path ROOT/srv/old")
	r.write("/srv/old/file", "old")
	r.run("run")
	saved := r.tree("/srv/shop")
	r.must(errors.Join(os.Remove(r.root+pending.ItemsDir+"/old"), os.RemoveAll(r.root+"/srv")))
	r.server.rows["shop"] = "live"
	r.says(r.run("restore", "latest", "--all"), "old stays in the snapshot")
	r.wantShop(saved, "saved")
	r.says(r.run("run"), "Backup 2 is whole")
}

func TestARestoreKeepsTheCertificatesThatItsSnapshotLacks(t *testing.T) {
	r := newRig(t)
	r.declare("certificates", "path ROOT/etc/certificates", "path ROOT/etc/letsencrypt/renewal")
	r.write("/etc/certificates/old.example/key", "saved")
	r.write("/etc/letsencrypt/renewal/old.conf", "saved")
	r.run("run")
	saved := r.tree("/etc/certificates/old.example")
	for _, file := range []string{"old.example/key", "old.example/later", "new.example/key", "../letsencrypt/renewal/new.conf"} {
		r.write("/etc/certificates/"+file, "live")
	}
	r.run("restore", "latest", "certificates")
	r.same("the saved certificate", r.tree("/etc/certificates/old.example"), saved)
	r.holds("/etc/certificates/new.example/key", "live")
	r.holds("/etc/letsencrypt/renewal/new.conf", "live")
}

func TestARestoreThatCannotFitIsRefusedBeforeItFetches(t *testing.T) {
	for item, field := range map[string]string{"shop": `"allocated":{"ROOT/srv/shop":1000000000000000000}`, "postgresql-shop": `"counts":{"postgresql-shop":{"bytes":1000000000000000000}}`} {
		r := newShop(t)
		r.run("run")
		nodes, details := r.restic.whole()[0].nodes, dirsBelow(r.root).manifestOf(item)+"/"+detailsFile
		n := nodes[details]
		n.content = strings.TrimSuffix(n.content, "}\n") + "," + strings.ReplaceAll(field, "ROOT", r.root) + "}"
		nodes[details] = n
		r.restic.fails = map[string]error{"Restore": errors.New("restic has run")}
		r.says(r.refuses("Nothing of "+item+" was restored: a disk is full (there is no room in /", "restore", "latest", item), "Free some room")
		r.wantNoScratchData()
	}
}

func TestACopyOfASnapshotRestoresAndOneThatHasLostDataDoesNot(t *testing.T) {
	r := newRig(t)
	r.declare("cache", "path ROOT/srv/cache")
	r.write("/srv/cache/rows", "many rows")
	r.restic.beforeReading = func() { // its server saves between the count and restic's reading
		r.write("/srv/cache/rows", "few rows")
		r.must(os.Chtimes(r.root+"/srv/cache/rows", time.Time{}, time.Now().Add(time.Second)))
	}
	r.run("run")
	r.restic.whole()[0].IsRewritten = true
	r.run("restore", "latest", "cache")
	r.restic.whole()[0].IsAbridged = true
	r.refuses("the snapshot has only 1 file, 8 bytes of 1 file, 9 bytes", "restore", "latest", "cache")

	r.restic.beforeReading = nil
	r.write("/srv/cache/more", "more")
	r.must(os.Chtimes(r.root+"/srv/cache/rows", time.Time{}, time.Now().Add(-time.Hour)))
	r.run("run")
	rewritten := r.restic.whole()[1]
	rewritten.IsRewritten = true
	delete(rewritten.nodes, r.root+"/srv/cache/more")
	r.refuses("the snapshot has only 1 file", "restore", "latest", "cache")
	r.run("accept", "cache")
	r.run("restore", "latest", "cache")
}

func TestAnItemsOwnCommandsDumpAndLoadAndTheEarlierDataIsKept(t *testing.T) {
	r := newRig(t)
	r.declare("rows", "dump cat ROOT/run/rows", "load cat >ROOT/run/rows", "list-tables cat ROOT/run/rows")
	r.write("/run/rows", "saved")
	r.run("run")
	r.write("/run/rows", "live")
	r.says(r.run("restore", "latest", "rows"), "A dump of the earlier data is in /var/backups/golem-restic/rows")
	r.holds("/run/rows", "saved")
	r.holds(r.glob("/var/backups/golem-restic/*")[0], "live")
}

func TestAnUndoneLeafIsFilledAgainOnlyWhereItsDataIsGone(t *testing.T) {
	r := newShop(t)
	r.run("run")
	r.rebuild(inputs{restore: series.Latest, takeOver: true})
	r.setUpShop()
	r.refuses("This data is not restored yet: postgresql-shop shop", "run")
	r.apply()
	r.write("/srv/shop/page", "live")
	r.run("unfill", "shop")
	r.run("unfill", "postgresql-shop")
	r.server.rows["shop"] = ""
	r.apply()
	r.holds("/srv/shop/page", "live")
	if r.server.rows["shop"] != "saved" {
		t.Errorf("the database has %q", r.server.rows["shop"])
	}
}

func TestANewHostMustChooseAndTakesOverOnlyFromAServerThatRests(t *testing.T) {
	r := newShop(t)
	r.run("run")
	r.loseHost()
	r.refuses(`apply with restore = "latest"`, "join")
	r.refuses("has not joined", "run")
	r.inputs.restore = series.Latest
	r.refuses("needs a role", "join")

	r.rebuild(inputs{restore: series.Latest, takeOver: true})
	r.run("has-joined")
	r.run("skip", "shop")
	r.run("skip", "postgresql-shop")
	later := *r.restic.whole()[0]
	later.ID, later.Serial, later.Mark = "1a2b3c4d", 2, "later"
	r.restic.snapshots = append(r.restic.snapshots, &later)
	r.refuses(`run "golem-restic restore latest --all" and apply`, "has-joined")
	r.refuses("The old server has made a newer snapshot", "run")
	r.run("take-over")
	r.says(r.run("run"), "Backup 3 is whole")
	r.says(r.run("key"), "key of "+r.inputs.fingerprint)
}

func TestADumpThatDoesNotLoadMakesTheNewHostsBackupsPartialUntilItIsSkipped(t *testing.T) {
	r := newShop(t)
	r.server.rows["audit"] = "saved"
	r.run("run")
	saved := r.restic.whole()[0].ID
	r.rebuild(inputs{restore: series.Latest, takeOver: true})
	r.setUpShop()
	r.server.unloadable = "audit"
	r.run("fill", "shop")
	r.refuses("golem-restic restic dump "+saved+" /var/lib/golem-restic/stage/postgresql-audit.dump", "fill", "undeclared")
	r.run("unfill", "undeclared") // as the undo of the failed step does

	r.write("/srv/shop/page", "new")
	for _, command := range []string{"run", "check"} {
		said := r.refuses("The dump of postgresql-audit did not load: syntax error.", command)
		r.says(said, "golem-restic skip postgresql-audit")
		r.hides(said, "postgresql-shop")
	}
	if partial := r.restic.snapshots[1]; partial.IsWhole || partial.nodes[r.root+"/srv/shop/page"].content != "new" {
		t.Errorf("want a partial snapshot with the new page: %v", partial.Snapshot)
	}
	r.run("skip", "postgresql-audit")
	r.says(r.run("run"), "Backup 3 is whole")
	r.run("check")
}

func TestAnAnonymousVolumeComesBackByItsServiceAndMountPoint(t *testing.T) {
	r := newRig(t)
	volume := func(service, target, name string) compose.AnonymousVolume {
		r.must(os.MkdirAll(r.root+"/srv/volumes/"+name, 0o755))
		return compose.AnonymousVolume{Service: service, Number: "1", Target: target, Dir: r.root + "/srv/volumes/" + name}
	}
	r.declare("compose-shop", "unit compose:shop")
	r.units.volumes = []compose.AnonymousVolume{volume("db", "/store", "a"), volume("web", "/store", "b"), volume("web", "/tmp", "c")}
	for _, name := range []string{"a", "b", "c"} {
		r.write("/srv/volumes/"+name+"/file", name)
	}
	r.run("run")
	r.must(os.Remove(r.root + "/srv/volumes/c/file"))
	r.says(r.run("run"), " is whole")
	r.run("check")

	r.rebuild(inputs{restore: series.Latest, takeOver: true})
	r.declare("compose-shop", "unit compose:shop")
	r.units.volumes = []compose.AnonymousVolume{volume("web", "/store", "x"), volume("db", "/store", "y")}
	r.says(r.run("fill", "compose-shop"), "not restored, since the service web has no anonymous volume at /tmp")
	r.holds("/srv/volumes/y/file", "a")
	r.holds("/srv/volumes/x/file", "b")
}

// useVolume gives the project shop one anonymous volume, with a file of its image.
func (r *rig) useVolume(name string) {
	r.declare("compose-shop", "unit compose:shop")
	r.write("/srv/volumes/"+name+"/README", "of the image")
	r.units.volumes = []compose.AnonymousVolume{{Service: "db", Number: "1", Target: "/store", Dir: r.root + "/srv/volumes/" + name}}
}

func TestARepeatedRebuildFillsANewAnonymousVolumeAndSparesAFilledOne(t *testing.T) {
	r := newRig(t)
	r.useVolume("a")
	r.write("/srv/volumes/a/file", "saved")
	r.run("run")
	r.rebuild(inputs{restore: series.Latest, takeOver: true})
	fillAndUndo := func(volume string) {
		r.useVolume(volume)
		r.run("fill", "compose-shop")
		r.run("unfill", "compose-shop")
	}
	fillAndUndo("x")
	fillAndUndo("y")
	r.holds("/srv/volumes/y/file", "saved")
	r.write("/srv/volumes/y/file", "live")
	fillAndUndo("y")
	r.holds("/srv/volumes/y/file", "live")
}

func TestAnAnonymousVolumeThatIsReplacedByAnEmptyOneCountsAsLost(t *testing.T) {
	r := newRig(t)
	r.useVolume("a")
	r.run("run")
	r.useVolume("b")
	r.must(os.Remove(r.root + "/srv/volumes/b/README"))
	for range 2 {
		r.refuses("golem-restic accept compose-shop", "run")
	}
	r.run("accept", "compose-shop")
	r.says(r.run("run"), " is whole")
}

func TestACertificateThatARestoreKeepsRenewsWithTheRestoredAccount(t *testing.T) {
	const accounts, renewal = "/etc/letsencrypt/accounts/acme.example/directory/", "[renewalparams]\naccount = %s\nserver = https://acme.example/directory\n"
	r := newRig(t)
	r.declare("certificates", "path ROOT/etc/certificates", "path ROOT/etc/letsencrypt/accounts", "path ROOT/etc/letsencrypt/renewal")
	r.write("/etc/certificates/old.example/key", "saved")
	r.write(accounts+"1a2b/private_key.json", "saved")
	r.write("/etc/letsencrypt/renewal/old.conf", fmt.Sprintf(renewal, "1a2b"))
	r.run("run")
	r.must(os.Rename(r.root+accounts+"1a2b", r.root+accounts+"3c4d"))
	r.write("/etc/letsencrypt/renewal/new.conf", fmt.Sprintf(renewal, "3c4d"))
	r.must(os.Chmod(r.root+"/etc/letsencrypt/renewal/new.conf", 0o600))

	r.run("restore", "latest", "certificates")
	r.holds(accounts+"1a2b/private_key.json", "saved")
	r.holds("/etc/letsencrypt/renewal/new.conf", fmt.Sprintf(renewal, "1a2b"))
	r.holds(r.glob("/etc/letsencrypt/renewal.before-restore-*")[0]+"/new.conf", fmt.Sprintf(renewal, "3c4d"))
	if info, err := os.Stat(r.root + "/etc/letsencrypt/renewal/new.conf"); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is no longer private: %v, %v", info, err)
	}
}

func TestARestoreNoneThatStaysInTheScrollEmptiesNoLaterRebuild(t *testing.T) {
	r := newShop(t)
	r.run("run")
	startEmpty := func() {
		r.loseHost()
		r.inputs.restore, r.inputs.takeOver = restoreNone, true
	}
	startEmpty()
	r.run("join")
	r.inputs.restore = "" // it was given with --var
	r.run("join")
	r.run("run")

	startEmpty()
	r.run("join")
	r.setUpShop()
	r.write("/srv/shop/page", "new")
	r.run("run")
	startEmpty()
	r.refuses(`write restore = "latest"`, "join")
	r.rebuild(inputs{restore: "latest", takeOver: true})
	r.setUpShop()
	r.apply()
	r.holds("/srv/shop/page", "new")
}
