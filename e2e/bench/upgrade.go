package main

import "fmt"

// upgradeTable measures golem upgrade and its way back beside apt-get.
func upgradeTable() (string, error) {
	said, err := goTool("test", "golem/e2e/packages", "-vet=off", "-run", "^$", "-bench", "^BenchmarkUpgrade$", "-benchtime", "1x", "-count", "3", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	if medianOf(said, "Upgrade", "apt-s") == 0 {
		return "An upgrade is not measured: it needs " + needsHost + ".\n", nil
	}
	row := func(what, part, unit string, most float64) string {
		ratio := medianOf(said, "Upgrade/"+part, unit)
		return fmt.Sprintf("| %s | %.2f | ≤ %g | %s |\n", what, ratio, most, yesNo(ratio <= most))
	}
	times := func(part, how string) string {
		apt := fmt.Sprintf(" / apt-get's %.0f s, %s", medianOf(said, "Upgrade/"+part, "apt-s"), how)
		return row("`golem upgrade --full`"+apt, part, "upgrade/apt", 1.3) + row("`golem rollback --upgrade`"+apt, part, "back/apt", 0.5)
	}
	return "| Debian 12 to 13 | ratio | goal | reached |\n|---|---:|---:|---|\n" +
		times("Synced", "with syncs") + times("Unsynced", "without syncs") + times("Unwatched", "without syncs and the watch") +
		row("memory of both, for a package of 200 MB / 20 MB", "Memory", "200MB/20MB", 1.2), nil
}
