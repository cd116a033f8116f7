package upgrade

import (
	"strings"
	"testing"
	"time"
)

var failedUpgrade = Record{
	Packages: []Package{{"fix", "1", "2"}, {"linux-image-2", "", "2"}, {"web", "1", "2"}},
	Suspects: map[string][]string{"web.service": {"web"}, "config:web": {"web"}, "kernel": {"linux-image-2"}},
}

func TestAFailedUpgradeBlocksOnlyTheVersionsThatProbablyCausedIt(t *testing.T) {
	for failure, want := range map[string]string{
		"unit:web.service: it has failed":              "web",
		"config:web: unknown directive":                "web",
		"kernel 2 did not boot, and the host booted 1": "linux-image-2",
		"unit:myweb.service: the kernel killed it":     "fix web",
	} {
		if got := strings.Join(failedUpgrade.Block(1, []string{failure}, nil, nil).Names(), " "); got != want {
			t.Errorf("%q blocks %q, want %q", failure, got, want)
		}
	}
}

func TestVersionsAreBlockedOnlyAfterTheirUpgradeTimesOutTwice(t *testing.T) {
	first := failedUpgrade.Block(1, nil, &aptFailure{suspects: []string{"fix"}, timeout: time.Minute}, nil)
	second := failedUpgrade.Block(2, nil, &aptFailure{suspects: []string{"web"}, timeout: time.Minute}, []Block{first})
	if first.IsActive(time.Minute) || !second.IsActive(time.Minute) || second.IsActive(time.Hour) {
		t.Errorf("the blocks are %+v and %+v", first, second)
	}
}
