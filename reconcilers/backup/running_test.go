package backup

import (
	"os"
	"strings"
	"testing"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/system/stopped"
)

func TestABackupWarnsOfADatabaseThatRunsWhileItsFilesAreCopied(t *testing.T) {
	r := newRig(t)
	for _, file := range []string{"PG_VERSION", "base/1/PG_VERSION"} {
		r.write("/srv/volume/"+file, "15")
		r.write("/srv/cluster/"+file, "15")
	}
	r.declare("compose-shop", "path ROOT/srv/volume", "unit compose:shop")
	r.declare("cluster", "path ROOT/srv/cluster")
	r.hides(r.run("run"), "Warning")

	r.units.isRunning["compose:shop"] = true
	r.write("/srv/cluster/postmaster.pid", "17")
	said := r.run("run")
	r.says(said, "files in /srv/volume are copied, so the copy may be old or broken. Write stop_for_backup = true in the project shop.")
	r.says(said, `Write stop = ["UNIT"] in the dataset cluster.`)
	if strings.Count(said, "Warning") != 2 || strings.Contains(said, "whole") || len(r.restic.whole()) != 2 {
		t.Errorf("want two warnings, and a backup that restores but is not called whole:\n%s", said)
	}
	r.says(r.run("list"), "but it has a copy of a running database")
	r.holds(stopped.BackupStateDir+"/"+pending.ProjectDatabasesFile, "shop\ttrue\n")

	r.declare("compose-shop", "path ROOT/srv/volume", "unit compose:shop", "stop compose:shop")
	r.hides(r.run("run"), "/srv/volume")
	r.must(os.Remove(r.root + "/srv/cluster/postmaster.pid"))
	r.says(r.run("run"), "Backup 4 is whole")
}

func TestALinkWhoseTargetResticWouldChangeIsNamed(t *testing.T) {
	r := newShop(t)
	r.must(os.Symlink("caf\xe9", r.root+"/srv/shop/menu"))
	r.hides(r.run("run"), "/srv/shop/menu")
	r.restic.isOld = true
	r.says(r.run("run"), "Warning: The target of the link /srv/shop/menu is not UTF-8")
}
