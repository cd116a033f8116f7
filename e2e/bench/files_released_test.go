package main

import (
	"strings"
	"testing"
	"time"
)

func TestAThousandFilesMissTheirGoalByTimeOrByMemory(t *testing.T) {
	took := func(ms time.Duration, mebibytes int64) runs {
		return runs{{cpu: ms * time.Millisecond, memory: mebibytes << 20}}
	}
	text := releasedFilesText(
		map[string]runs{"fresh apply": took(104, 90), "one of N changed": took(110, 90), "destroy": took(90, 110)},
		map[string]runs{"fresh apply": took(100, 100), "one of N changed": took(100, 100), "destroy": took(100, 100)},
	)
	for _, row := range []string{
		"| fresh apply | 104 | 1.04 | 0.90 | ≤ 1.05 | yes |",
		"| one of N changed | 110 | 1.10 | 0.90 | ≤ 1.05 | no |",
		"| destroy | 90 | 0.90 | 1.10 | ≤ 1.05 | no |",
	} {
		if !strings.Contains(text, row) {
			t.Errorf("the table has no row %s:\n%s", row, text)
		}
	}
}
