package upgrade

import (
	"os"
	"slices"
	"testing"

	"golem/state"
)

func TestAnUndoFindsUpgradeLogsThatAnOlderGolemRenamed(t *testing.T) {
	logs := state.LogsBeside(t.TempDir() + "/journal")
	for _, name := range []state.LogName{"step-7", "step-7.dropped-3", "step-70.dropped-4"} {
		if err := os.WriteFile(logs.File(name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if name, err := new(Record).logToUndo(logs, 7); err != nil || name != "step-7" {
		t.Errorf("the undo reads %s: %v", name, err)
	}
	if names, err := logs.Names(); err != nil || !slices.Equal(names, []state.LogName{"step-7", "step-70.dropped-4", "upgrade-3"}) {
		t.Errorf("the logs are %v: %v", names, err)
	}
}
