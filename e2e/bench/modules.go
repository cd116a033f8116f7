package main

import "fmt"

// modulesTable compares the daily runs on a server of eight modules with those of golem 1.2.0.
func modulesTable() (string, error) {
	const benchmark, most = "ServerOfModules", 0.6
	said, err := goTool("test", "golem/e2e/modules", "-vet=off", "-run", "^$", "-bench", "^Benchmark"+benchmark+"$", "-benchtime", "1x")
	if err != nil {
		return "", err
	}
	table := "| a server of eight modules | 1.2.0 (30cfcca3), ms | golem, ms | golem / 1.2.0 | goal | reached |\n|---|---:|---:|---:|---:|---|\n"
	for _, row := range []struct{ run, title string }{{"idle", "nothing to do"}, {"change", "one file changed"}, {"status", "`status`"}} {
		released, today := medianOf(said, benchmark, "released-ms/"+row.run), medianOf(said, benchmark, "today-ms/"+row.run)
		if released == 0 {
			return "The server of eight modules is not measured: that needs git's history, and " + needsHost + ".\n", nil
		}
		table += fmt.Sprintf("| %s | %.0f | %.0f | %.2f | ≤ %g | %s |\n", row.title, released, today, today/released, most, yesNo(today/released <= most))
	}
	return table, nil
}
