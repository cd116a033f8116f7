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

// destroyTable compares the destroy of that server with the one of golem 1.4.0.
func destroyTable() (string, error) {
	const benchmark, most = "DestroyOfModules", 0.85
	said, err := goTool("test", "golem/e2e/modules", "-vet=off", "-run", "^$", "-bench", "^Benchmark"+benchmark+"$", "-benchtime", "1x", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	seconds := func(unit string) float64 { return medianOf(said, benchmark, unit) / 1000 }
	today, released := seconds("today-ms"), seconds("released-ms")
	if released == 0 {
		return "The destroy of eight modules is not measured: that needs git's history, and " + needsHost + ".\n", nil
	}
	busy, busyReleased := seconds("today-cpu-ms"), seconds("released-cpu-ms")
	return "| destroy of a server of eight modules, s | golem | the watch in that | 1.4.0 (914d66eb) | golem / 1.4.0 | goal | reached |\n" +
		"|---|---:|---:|---:|---:|---:|---|\n" +
		fmt.Sprintf("| wall time | %.1f | %.1f | %.1f | %.2f | ≤ %g | %s |\n",
			today, watchOf(today, seconds("unwatched-ms")), released, today/released, most, yesNo(today/released <= most)) +
		fmt.Sprintf("| processor time | %.1f | | %.1f | %.2f | | |\n", busy, busyReleased, busy/busyReleased), nil
}

// memoryTable has the peak memory of golem's own process in each command on that server.
func memoryTable() (string, error) {
	const benchmark, most = "MemoryOfModules", 128
	said, err := goTool("test", "golem/e2e/modules", "-vet=off", "-run", "^$", "-bench", "^Benchmark"+benchmark+"$", "-benchtime", "1x", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	table := "| peak memory on a server of eight modules | golem, MiB | goal | reached |\n|---|---:|---:|---|\n"
	for _, command := range []string{"apply", "backup", "verify", "plan", "status", "release", "rollback", "destroy"} {
		peak := medianOf(said, benchmark, "MiB/"+command)
		if peak == 0 {
			return "The memory on a server of eight modules is not measured: that needs " + needsHost + ".\n", nil
		}
		table += fmt.Sprintf("| %s | %.0f | ≤ %d | %s |\n", command, peak, most, yesNo(peak <= most))
	}
	return table, nil
}
