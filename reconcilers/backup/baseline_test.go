package backup

import (
	"os"
	"testing"
	"time"

	"golem/reconcilers/system/stopped"
)

func TestLostDataMakesTheSnapshotPartialUntilItIsAccepted(t *testing.T) {
	r := newShop(t)
	r.refuses("no backup yet", "check")
	r.run("run")
	r.must(os.RemoveAll(r.root + "/srv/shop"))
	r.refuses("/srv/shop had data, and has none", "run")
	r.refuses("golem-restic accept shop", "check")
	r.refuses("It has: postgresql-shop shop", "accept", "other")
	r.run("accept", "shop")
	r.says(r.run("run"), "Backup 3 is whole")
	r.refuses("The data shop names /srv/shop, which does not exist", "check")
}

func TestOnlyASQLiteFileThatWasSoundOrIsInUseMakesTheSnapshotPartial(t *testing.T) {
	const file = "/srv/uploads/17"
	for name, c := range map[string]struct {
		last                 baseline
		isMalformed, isFault bool
	}{
		"never sound":                  {baseline{ListsSound: true}, true, false},
		"sound in the last backup":     {baseline{ListsSound: true, Sound: []string{file}}, true, true},
		"locked":                       {baseline{ListsSound: true}, false, true},
		"unknown to an older baseline": {baseline{}, true, true},
	} {
		sys, exit := newRig(t).newSystem()
		one := &itemCopy{item: &item{name: "uploads"}, uncopied: map[string]string{file: "a reason"}}
		if c.isMalformed {
			one.malformed = []string{file}
		}
		if one.reportLosses(c.last, nil, sys.out); (len(one.Faults) > 0) != c.isFault {
			t.Errorf("%s: the faults are %q", name, one.Faults)
		}
		exit()
	}
}

func TestTheCheckNamesUncoveredDataUntilAnItemHasIt(t *testing.T) {
	r := newShop(t)
	r.declare("search", "search ROOT/srv/other")
	r.write("/srv/other/rows", "a row")
	r.settings.ignore = append(r.settings.ignore, r.root+"/srv/unneeded")
	r.write("/srv/unneeded/rows", "a row")
	r.run("run")
	r.says(r.run("uncovered"), "/srv/other\n")
	r.refuses("No backup covers /srv/other", "check")
	r.declare("other", "path ROOT/srv/other")
	r.run("run")
	r.run("check")
	old := time.Now().Add(-27 * time.Hour)
	r.must(os.Chtimes(r.root+stopped.BackupStateDir+"/"+succeededFile, old, old))
	r.refuses("27 hours old", "check")
}
