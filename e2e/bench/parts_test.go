package main

import (
	"errors"
	"strings"
	"testing"
)

func TestASelectionMeasuresOnlyOnePart(t *testing.T) {
	for selection, want := range map[string]string{"1000": "files", "big": "files", "compose": "compose", "services": "services"} {
		parts, err := selectParts("golem", selection)
		if err != nil || len(parts) != 1 || parts[0].name != want {
			t.Errorf("BENCH=%s selects %v, %v; want only %s", selection, parts, err, want)
		}
	}
}

func TestAMisspelledPartIsRefusedWithTheNamesOfAll(t *testing.T) {
	if _, err := selectParts("golem", "sever"); err == nil || !strings.Contains(err.Error(), "server, modules") {
		t.Errorf("BENCH=sever gives the error %v", err)
	}
}

func TestAFailedPartFailsTheRunAndDoesNotStopTheOthers(t *testing.T) {
	var out strings.Builder
	err := measureParts(&out, []part{
		{"first", func() (string, error) { return "", errors.New("no mirror") }},
		{"second", func() (string, error) { return "a table", nil }},
	})
	if err == nil || !strings.Contains(err.Error(), "measure first") {
		t.Errorf("the run's error is %v", err)
	}
	for _, want := range []string{"no mirror", "a table"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, &out)
		}
	}
}
