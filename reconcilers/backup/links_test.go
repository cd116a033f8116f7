package backup

import (
	"cmp"
	"errors"
	"os"
	"testing"

	"golem/reconcilers/port"
	"golem/reconcilers/testkit/linktest"
	"golem/scrolls"
	"golem/state"
)

// newPhotos returns a host that backs up linktest.Link, and other data.
func newPhotos(t *testing.T) *rig {
	r := newRig(t)
	r.declare("library", "path ROOT"+linktest.Link)
	r.declare("other", "path ROOT/srv/other")
	r.write("/srv/other/page", "other")
	return r
}

func (r *rig) createLink(t *testing.T, row linktest.Row) {
	row.Create(t, r.root, r.root+linktest.Dir)
	r.write(row.Target+"/found", "found")
	if row.IsDeclared {
		key := scrolls.MakeKey("link", r.root+linktest.Link)
		glyph := &scrolls.Glyph{Kind: "link", Version: 1, Key: key, Attrs: scrolls.Attrs{"path": r.root + linktest.Link, "target": row.Text()}}
		r.journalRecords([]*state.Record{{
			Sort: port.PathSort, Resource: r.root + linktest.Link, Found: []byte("{}"), After: []byte("{}"),
			Layers: []state.Layer{{Key: key, Lineage: "run", Glyph: glyph}},
		}})
	}
}

// hasSaved reports whether the newest snapshot has a file.
func (r *rig) hasSaved(file string) bool {
	_, isSaved := r.restic.snapshots[len(r.restic.snapshots)-1].nodes[r.root+file]
	return isSaved
}

func TestABackupFollowsTheSameLinksAsEachFeature(t *testing.T) {
	linktest.Each(t, func(t *testing.T, row linktest.Row) {
		r, refusal := newPhotos(t), cmp.Or(row.RefusalOfData, row.Refusal)
		r.createLink(t, row)
		for range 2 { // a refusal does not count as an earlier snapshot
			if refusal == "" {
				r.says(r.run("run"), "is whole")
			} else {
				row.Check(t, r.refuses("The backup is not whole", "run"), refusal)
			}
			if r.hasSaved(row.Target+"/found") != (refusal == "") || !r.hasSaved("/srv/other/page") {
				t.Errorf("the snapshot has the target: %t, and the other data: %t", r.hasSaved(row.Target+"/found"), r.hasSaved("/srv/other/page"))
			}
		}
	})
}

func TestARestoreFollowsTheSameLinksAsEachFeature(t *testing.T) {
	linktest.Each(t, func(t *testing.T, row linktest.Row) {
		r, refusal := newPhotos(t), cmp.Or(row.RefusalOfData, row.Refusal)
		r.write(linktest.Link+"/photo", "photo")
		r.run("run")
		r.must(os.RemoveAll(r.root + linktest.Link))
		r.createLink(t, row)
		before := r.tree("/data")
		switch {
		case refusal != "":
			row.Check(t, r.refuses("Nothing of library was restored", "restore", "latest", "library"), refusal)
			r.same("after a refusal", r.tree("/data"), before)
			return
		case row.MayBeContainers:
			r.refuses("a container may have changed the link "+linktest.Link, "restore", "latest", "library")
			r.same("after a refusal", r.tree("/data"), before)
			r.run("accept", "library")
		}
		r.run("restore", "latest", "library")
		r.holds(row.Target+"/photo", "photo")
	})
}

// The snapshot has no mounts of containers, like those of golem 1.5.
func TestALinkThatAnEarlierSnapshotFollowedStaysOpenUntilItChanges(t *testing.T) {
	r := newPhotos(t)
	r.createLink(t, linktest.Row{Target: linktest.Outside})
	r.run("run")
	linktest.Mount(t, r.root, r.root+linktest.Dir)
	r.says(r.run("run"), "is whole")
	r.write(linktest.Outside+"/found", "changed")
	r.run("restore", "latest", "library")
	r.holds(linktest.Outside+"/found", "found")

	r.write("/data/other/found", "other")
	r.must(errors.Join(os.Remove(r.root+linktest.Link), os.Symlink("../other", r.root+linktest.Link)))
	r.refuses("a container may have made the link", "run")
	r.refuses("a container may have made the link", "restore", "latest", "library")

	r.must(os.Remove(r.root + linktest.Link)) // the container would get the target's files
	r.must(os.RemoveAll(r.root + "/var/lib/docker"))
	r.refuses("a container may have changed the link", "restore", "latest", "library")
	if found := r.glob(linktest.Link); len(found) > 0 {
		t.Errorf("the restore has created %s", found)
	}
}
