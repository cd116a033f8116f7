package main

import (
	"strings"
	"testing"
)

func TestEightServicesMustBeatTheReleaseAndBothOtherTools(t *testing.T) {
	text := servicesText("BenchmarkEightServices-2 1 250 bare-ms/workers-change 24000 ansible-ms/workers-change 7500 puppet-ms/workers-change " +
		"4000 golem-ms/workers-change 900 unwatched-ms/workers-change 25000 released-ms/workers-change " +
		"7000 golem-ms/workers-rollback 1000 unwatched-ms/workers-rollback 25000 released-ms/workers-rollback " +
		"250 bare-ms/servers-change 24000 ansible-ms/servers-change 3000 puppet-ms/servers-change " +
		"4000 golem-ms/servers-change 4100 unwatched-ms/servers-change 25000 released-ms/servers-change\n")
	for _, row := range []string{
		"| workers: change | 4.0 | 3.1 | 25.0 | 0.25 | 24.0 | 7.5 | 0.16 | yes |",
		"| workers: rollback | 7.0 | 6.0 | 25.0 | 0.25 | 24.0 | 7.5 | 0.28 | no |",
		"| servers: change | 4.0 | 0.0 | 25.0 | 0.25 | 24.0 | 3.0 | 0.16 | no |",
	} {
		if !strings.Contains(text, row) {
			t.Errorf("the table has no row %s:\n%s", row, text)
		}
	}
}
