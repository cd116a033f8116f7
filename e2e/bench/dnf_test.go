package main

import (
	"strings"
	"testing"
)

func TestDnfMissesItsGoalsIfSlowerThanTheReleaseOrBusyWithNothingToDo(t *testing.T) {
	figures := map[string]float64{"golem-ms": 440, "dnf-ms": 200, "resolve-ms": 160, "released-ms": 400, "golem-idle-ms": 30, "idle-processes": 1}
	text := dnfText(func(unit string) float64 { return figures[unit] })
	for _, want := range []string{
		"| 440 | 200 | 2.20 | ≤ 2.30 | " + yesNo(true), "| 440 | 400 | 1.10 | ≤ 1.05 | " + yesNo(false), "| nothing to do | 30 | 1 | 0 | " + yesNo(false),
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the table lacks %q:\n%s", want, text)
		}
	}
}
