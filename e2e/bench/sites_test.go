package main

import (
	"strings"
	"testing"
)

func TestOneSiteMustBeFiveTimesAsFastAsPuppetAndTwelveThreeTimes(t *testing.T) {
	text := sitesText("BenchmarkTwelveSites-2 1 100 bare-ms/all 100 bare-ms/one 5600 puppet-ms/all 3000 puppet-ms/one " +
		"1400 golem-ms/all 750 golem-ms/one 2800 golem-ms/rollback\n")
	for _, row := range []string{
		"| files: all change | 1.40 | 0.10 | 5.6 | 4.0 | ≥ 3 | yes |",
		"| files: one changes | 0.75 | 0.10 | 3.0 | 4.0 | ≥ 5 | no |",
		"| files: the rollback of all | 2.80 | 0.10 | 5.6 | 2.0 | ≥ 3 | no |",
	} {
		if !strings.Contains(text, row) {
			t.Errorf("the table has no row %s:\n%s", row, text)
		}
	}
}
