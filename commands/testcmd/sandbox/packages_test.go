package sandbox

import (
	"slices"
	"testing"
	"time"
)

func TestAPackageIsLookedUpAgainAWeekAfterItsLastDownload(t *testing.T) {
	log := "100 install old\n100 install again\n5000 install again\n5000 install pinned=1\ncut sho"
	requests := []Request{PackageRequest("old", ""), PackageRequest("again", ""), PackageRequest("pinned", "2")}
	missing, outdated := dueRequests(requests, log, time.Unix(200, 0).Add(refreshAfter))
	if !slices.Equal(missing, []string{"install pinned=2"}) || !slices.Equal(outdated, []string{"install old"}) {
		t.Errorf("missing: %q, outdated: %q", missing, outdated)
	}
}
