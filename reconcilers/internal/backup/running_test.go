package backup

import (
	"strings"
	"testing"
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
	if strings.Count(said, "Warning") != 2 || !strings.Contains(said, " is whole") {
		t.Errorf("want two warnings and a whole backup:\n%s", said)
	}

	r.declare("compose-shop", "path ROOT/srv/volume", "unit compose:shop", "stop compose:shop")
	r.hides(r.run("run"), "/srv/volume")
}
