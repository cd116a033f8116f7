package main

import (
	"strings"
	"testing"
)

func TestOneSettingMustBeThreeTimesAsFastAsPuppet(t *testing.T) {
	text := settingsText("BenchmarkOneSetting-2 5 200 golem-ms/sshd 2000 puppet-ms/sshd 1000 golem-ms/postgresql 2000 puppet-ms/postgresql\n")
	for _, row := range []string{"| sshd | 0.20 | 2.0 | 10.0 | ≥ 3 | yes |", "| PostgreSQL | 1.00 | 2.0 | 2.0 | ≥ 3 | no |"} {
		if !strings.Contains(text, row) {
			t.Errorf("the table has no row %s:\n%s", row, text)
		}
	}
}
