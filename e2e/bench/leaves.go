package main

import "fmt"

// leavesTable measures ten leaves that install one package each, beside golem 1.4.0.
func leavesTable() (string, error) {
	const mostRuns = 32
	said, err := goTool("test", "golem/e2e/packages", "-vet=off", "-run", "^$", "-bench", "^BenchmarkTenLeaves$", "-benchtime", "3x")
	if err != nil {
		return "", err
	}
	figure := func(unit string) float64 { return medianOf(said, "TenLeaves", unit) }
	runs := figure("today-runs")
	if runs == 0 {
		return "Ten leaves are not measured: that needs git's history, and " + needsHost + ".\n", nil
	}
	return "| ten packages in ten leaves | golem | 1.4.0 (914d66eb) | goal | reached |\n|---|---:|---:|---:|---|\n" +
		fmt.Sprintf("| runs of `apt-get` | %.0f | %.0f | ≤ %d | %s |\n", runs, figure("released-runs"), mostRuns, yesNo(runs <= mostRuns)) +
		fmt.Sprintf("| ms | %.0f | %.0f | | |\n", figure("today-ms"), figure("released-ms")), nil
}
