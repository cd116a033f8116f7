package main

import "fmt"

// releaseTable measures a release by the modules python-app and app, beside the same steps by hand.
func releaseTable() (string, error) {
	const most = 1.5
	table := "| a release, without `stays_up` | golem, ms | by hand, ms | ratio | goal | reached |\n|---|---:|---:|---:|---:|---|\n"
	for _, row := range []struct{ benchmark, title string }{
		{"Release", "python-app: Django"},
		{"ExpressRelease", "app: Express, with a spare port"},
	} {
		said, err := goTool("test", "golem/e2e/modules", "-vet=off", "-run", "^$", "-bench", "^Benchmark"+row.benchmark+"$", "-benchtime", "7x")
		if err != nil {
			return "", err
		}
		golem, hand := medianOf(said, row.benchmark, "golem-ms"), medianOf(said, row.benchmark, "hand-ms")
		if hand == 0 {
			return "A release is not measured: that needs " + needsHost + ".\n", nil
		}
		table += fmt.Sprintf("| %s | %.0f | %.0f | %.2f | ≤ %g | %s |\n", row.title, golem, hand, golem/hand, most, yesNo(golem/hand <= most))
	}
	return table, nil
}
