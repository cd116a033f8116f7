package backup

import (
	"slices"
	"testing"
	"time"
)

func TestTheFirstPassGoesUnlessTheRepositoryKeepsAllSnapshots(t *testing.T) {
	r := newShop(t)
	r.run("run")
	if len(r.restic.firstPasses) != 1 || len(r.restic.snapshots) != 1 || len(r.restic.snapshots[0].running) != 0 {
		t.Fatalf("the first passes are %v, and the backups %v", r.restic.firstPasses, r.restic.snapshots)
	}
	r.settings.keep = []string{"--keep-last=5"}
	if r.run("run"); len(r.restic.firstPasses) != 0 || len(r.restic.whole()) != 2 {
		t.Errorf("the first passes are %v, and the backups %v", r.restic.firstPasses, r.restic.snapshots)
	}
}

func TestTheFilesThatAServiceWritesAsItStopsAreCounted(t *testing.T) {
	r := newShop(t)
	r.onStep = func() {
		if !r.units.isRunning["shop"] {
			r.write("/srv/shop/at-exit", "saved")
		}
	}
	r.run("run")
	r.says(r.restic.snapshots[0].nodes[dirsBelow(r.root).manifestOf("shop")+"/"+detailsFile].content, `"files":3`)
}

func TestAfterTheStopLimitNoSnapshotIsEverTaggedWhole(t *testing.T) {
	r := newShop(t)
	r.settings.stopLimit = time.Nanosecond
	r.restic.fails = map[string]error{"MarkPartial": resticError(1, "the repository is append-only")}
	r.refuses(`Write stop_limit = "1m"`, "run")
	if all := r.restic.snapshots; len(all) != 1 || all[0].IsWhole || !slices.Contains(all[0].running, "shop") {
		t.Errorf("the snapshots are %v", all)
	}
}

func TestAUnitThatRanDuringItsStopMakesTheSnapshotPartial(t *testing.T) {
	r := newShop(t)
	r.restic.beforeReading = func() { r.units.isRunning["shop"] = true }
	if r.refuses("shop ran during the backup", "run"); len(r.restic.whole()) != 0 {
		t.Error("the snapshot is whole")
	}
}

func TestASnapshotIsPartialIfAnAppendOnlyRepositoryHasKeptItsOldTag(t *testing.T) {
	r := newShop(t)
	r.run("run")
	retagged := *r.restic.snapshots[0]
	retagged.ID, retagged.IsWhole = "0badc0de", false
	r.restic.snapshots = append(r.restic.snapshots, &retagged)
	r.refuses("no whole snapshot", "restore", "latest", "shop")
}

func TestADurationIsWrittenAsInAScroll(t *testing.T) {
	for _, text := range []string{"1s", "10s", "1m30s", "10m", "1h", "1h10m", "10h"} {
		if d, err := time.ParseDuration(text); err != nil || lasting(d) != text {
			t.Errorf("%s is written as %s: %v", text, lasting(d), err)
		}
	}
}
