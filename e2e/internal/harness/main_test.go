package harness

import (
	"os/exec"
	"testing"
)

func TestARoomThatASignalKilledHasFailed(t *testing.T) {
	for script, want := range map[string]int{"exit 0": 0, "exit 2": 2, "kill -KILL $$": 1} {
		if code, started := exitCodeOf(exec.Command("sh", "-c", script)); code != want || !started {
			t.Errorf("%s: code %d, started %t; want code %d", script, code, started, want)
		}
	}
}
