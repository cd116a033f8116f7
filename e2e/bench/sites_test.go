package main

import (
	"strings"
	"testing"
)

func TestTwelveSitesMustTakeOneWatchAndTwoSecondsAndBeatPuppet(t *testing.T) {
	text := sitesText("BenchmarkTwelveSites-2 1 100 bare-ms/all 100 bare-ms/one 5600 puppet-ms/all 3000 puppet-ms/one " +
		"4000 golem-ms/all 3500 golem-ms/one 5200 golem-ms/rollback 73000 released-ms/all 38000 released-ms/one 70000 released-ms/rollback\n")
	for _, row := range []string{
		"| files: all change | 4.0 | 73.0 | 0.10 | 5.6 | 0.71 | yes |",
		"| files: one changes | 3.5 | 38.0 | 0.10 | 3.0 | 1.17 | no |",
		"| files: the rollback of all | 5.2 | 70.0 | 0.10 | 5.6 | 0.93 | no |",
	} {
		if !strings.Contains(text, row) {
			t.Errorf("the table has no row %s:\n%s", row, text)
		}
	}
}
