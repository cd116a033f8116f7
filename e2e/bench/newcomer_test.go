package main

import (
	"path/filepath"
	"slices"
	"testing"
)

func TestTheNewcomersPartRunsOnlyIfSelected(t *testing.T) {
	for selection, want := range map[string]bool{"": false, "newcomer": true} {
		parts, err := selectParts("golem", selection)
		if got := slices.ContainsFunc(parts, func(p part) bool { return p.name == "newcomer" }); err != nil || got != want {
			t.Errorf("BENCH=%s selects %v, %v", selection, parts, err)
		}
	}
}

func TestAFirstRunIsReusedOnlyInTheSameSetting(t *testing.T) {
	file := filepath.Join(t.TempDir(), "times.json")
	for i, step := range []struct {
		measured firstRun
		wantTry  float64
	}{
		{firstRun{Setting: "another machine", Try: 1}, 1},
		{firstRun{Setting: currentSetting(), Try: 2}, 2},
		{firstRun{Setting: currentSetting(), Try: 3}, 2},
	} {
		got, isReused, err := reuseOrMeasure(file, func() (firstRun, error) { return step.measured, nil })
		if err != nil || got.Try != step.wantTry || isReused != (got != step.measured) {
			t.Errorf("run %d gives %v, reused: %v, %v", i, got, isReused, err)
		}
	}
}
