package main

import "fmt"

// purgeGoal is how many times the bare commands a destroy may take, with or without data to save.
const purgeGoal = 2.0

// purgeTable measures a destroy that saves a package's data, beside a copy and apt-get purge.
func purgeTable() (string, error) {
	said, err := goTool("test", "golem/e2e/packages", "-vet=off", "-run", "^$", "-bench", "^Benchmark(PurgeWithData|DestroyBeside.*)$", "-benchtime", "3x")
	if err != nil {
		return "", err
	}
	ratio := medianOf(said, "PurgeWithData", "golem/bare")
	if ratio == 0 {
		return "A destroy with data is not measured: it needs " + needsHost + ".\n", nil
	}
	return "| `purge = true` | `cp -a` and `apt-get purge`, ms | golem / bare | goal | reached |\n|---|---:|---:|---:|---|\n" +
		fmt.Sprintf("| destroy of nginx with 200 MB of data | %.0f | %.1f | ≤ %g | %s |\n",
			medianOf(said, "PurgeWithData", "bare-ms"), ratio, purgeGoal, yesNo(ratio <= purgeGoal)) + "\n" + earlierTable(said) + "\n" + releasedTable(said), nil
}

// earlierTable compares a destroy with that of a golem whose removals could not be rolled back. Today's may cost more only by
// the copy of what it saves. Without data that is nothing, so noise has a margin.
func earlierTable(said string) string {
	const noise = 1.1
	ms := func(name string) float64 { return medianOf(said, "DestroyBesideEarlier", name+"-ms") }
	if ms("earlier-unused") == 0 {
		return "The destroy of an earlier golem is not measured: it needs git's history.\n"
	}
	row := func(what, use string, copied float64) string {
		ratio := ms("today-"+use) / (ms("earlier-"+use) + copied)
		return fmt.Sprintf("| %s | %.0f | %.0f | %.0f | %.2f | ≤ %g | %s |\n",
			what, ms("today-"+use), ms("earlier-"+use), copied, ratio, noise, yesNo(ratio <= noise))
	}
	return "| processor time, ms | today | earlier golem | `cp -a` | today / the other two | goal | reached |\n" +
		"|---|---:|---:|---:|---:|---:|---|\n" +
		row("destroy of nginx", "unused", 0) + row("the same with 200 MB of data", "data", ms("copy"))
}

// releasedTable compares a destroy with that of the last golem that did not ask who uses a package.
func releasedTable(said string) string {
	const goal = 1.2
	ms := func(name string) float64 { return medianOf(said, "DestroyBesideReleased", name+"-ms") }
	if ms("released-package") == 0 {
		return "The destroy of 245d7e80 is not measured: it needs git's history.\n"
	}
	row := func(what, name string) string {
		today, released := ms("today-"+name), ms("released-"+name)
		return fmt.Sprintf("| %s | %.0f | %.0f | %.2f | ≤ %g | %s |\n", what, today, released, today/released, goal, yesNo(today <= goal*released))
	}
	return "| processor time, ms | today | 245d7e80 | ratio | goal | reached |\n|---|---:|---:|---:|---:|---|\n" +
		row("destroy of nginx", "package") + row("the same with a user", "account")
}
