package main

import "fmt"

// undoLookTable compares a thousand files with golem 1.5.0, the last one that did not read an undo back.
func undoLookTable(golem string) (string, error) {
	return filesBesideRelease(golem, "552d565e", undoLookText)
}

func undoLookText(today, released map[string]runs) string {
	const withUndo, withoutUndo = 1.10, 1.03 // the latter is the noise of the measurement
	text := "| a thousand files | golem, ms | time / 1.5.0 (552d565e) | goal | reached |\n|---|---:|---:|---:|---|\n"
	for _, row := range []struct {
		workload string
		most     float64
	}{{"destroy", withUndo}, {"rollback of that destroy", withUndo}, {"fresh apply", withoutUndo}, {"one of N changed", withoutUndo}} {
		now, was := today[row.workload].cpu(), released[row.workload].cpu()
		text += fmt.Sprintf("| %s | %.0f | %.2f | ≤ %g | %s |\n", row.workload, now, now/was, row.most, yesNo(now/was <= row.most))
	}
	return text
}
