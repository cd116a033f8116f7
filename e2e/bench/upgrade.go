package main

import "fmt"

// upgradeTable measures golem upgrade and its way back beside apt-get.
func upgradeTable() (string, error) {
	said, err := goTool("test", "golem/e2e/packages", "-vet=off", "-run", "^$", "-bench", "^BenchmarkUpgrade$", "-benchtime", "1x", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	seconds := medianOf(said, "Upgrade", "apt-s")
	if seconds == 0 {
		return "An upgrade is not measured: it needs " + needsHost + ".\n", nil
	}
	row := func(what, unit string, most float64) string {
		ratio := medianOf(said, "Upgrade", unit)
		return fmt.Sprintf("| %s | %.2f | ≤ %g | %s |\n", what, ratio, most, yesNo(ratio <= most))
	}
	return fmt.Sprintf("| Debian 12 to 13, which takes apt-get %.0f s | ratio | goal | reached |\n|---|---:|---:|---|\n", seconds) +
		row("`golem upgrade --full` / apt-get", "upgrade/apt", 1.3) + row("`golem rollback --upgrade` / apt-get", "back/apt", 0.5) +
		row("memory of both, for a package of 200 MB / 20 MB", "200MB/20MB", 1.2), nil
}
