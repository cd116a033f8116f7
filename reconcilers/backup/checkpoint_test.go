package backup

import (
	"strings"
	"testing"
)

func TestNoBackupHasACheckpoint(t *testing.T) {
	r := newRig(t)
	r.declare("all", "path ROOT/srv", "path ROOT/var/lib/golem")
	for _, file := range []string{"/srv/data/rows", "/srv/.golem-checkpoints/c1/0/rows", "/var/lib/golem/planroom.db.golem-checkpoints/c2/0/rows"} {
		r.write(file, "rows")
	}
	r.run("run")
	var saved []string
	for file := range r.restic.snapshots[0].nodes {
		if strings.HasSuffix(file, "/rows") {
			saved = append(saved, strings.TrimPrefix(file, r.root))
		}
	}
	if len(saved) != 1 || saved[0] != "/srv/data/rows" {
		t.Errorf("the snapshot has %q", saved)
	}
}

func TestABackupRefusesHalfMovedData(t *testing.T) {
	r := newShop(t)
	r.write("/var/lib/golem/planroom.db.golem-checkpoints/pending.json", `{"move": {"scroll": "shop", "phase": "filling"}}`)
	r.refuses("has not finished moving the data of shop", "run")
}
