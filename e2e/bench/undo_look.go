package main

import (
	"errors"
	"fmt"
	"os"
)

// undoLookTable compares a thousand files with golem 1.5.0, the last one that did not read an undo back.
func undoLookTable(golem string) (string, error) {
	released, err := releasedGolem("552d565e")
	if err != nil {
		return "", err
	}
	if released == "" {
		return "Not measured: that needs git's history.\n", nil
	}
	dir, err := os.MkdirTemp("", "golem-bench-")
	if err != nil {
		return "", err
	}
	took, err := measureFilesInTurns(dir, golem, released)
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		return "", err
	}
	const withUndo, withoutUndo = 1.10, 1.03 // the latter is the noise of the measurement
	text := "| a thousand files | golem, ms | time / 1.5.0 (552d565e) | goal | reached |\n|---|---:|---:|---:|---|\n"
	for _, row := range []struct {
		workload string
		most     float64
	}{{"destroy", withUndo}, {"rollback of that destroy", withUndo}, {"fresh apply", withoutUndo}, {"one of N changed", withoutUndo}} {
		now, was := took[0][row.workload].cpu(), took[1][row.workload].cpu()
		text += fmt.Sprintf("| %s | %.0f | %.2f | ≤ %g | %s |\n", row.workload, now, now/was, row.most, yesNo(now/was <= row.most))
	}
	return text, nil
}
