package main

import "fmt"

// noise is the difference in milliseconds up to which two runs cost the same.
const noise = 3

// healthTable measures what the built-in checks add to a run.
func healthTable() (string, error) {
	said, err := goTool("test", "golem/e2e/health", "-vet=off", "-run", "^$", "-bench", "^BenchmarkHealth$", "-benchtime", "1x")
	if err != nil {
		return "", err
	}
	if medianOf(said, "Health", "0-reload-ms") == 0 {
		return "The built-in checks are not measured: that needs " + needsHost + ".\n", nil
	}
	row := func(what, work string, units int, most float64) string {
		unit := fmt.Sprintf("%d-%s-", units, work)
		added := medianOf(said, "Health", unit+"added-ms")
		return fmt.Sprintf("| %s | %d | %.0f | %+.0f | ≤ %g | %s |\n", what, units, medianOf(said, "Health", unit+"ms"), added, most, yesNo(added <= most))
	}
	text := "| built-in checks | more services | `on_worse = \"ignore\"`, without the watch, ms | added, ms | goal | reached |\n|---|---:|---:|---:|---:|---|\n"
	for _, units := range []int{0, 500} {
		text += row("nothing to do", "nothing", units, noise) + row("one file with a reload", "reload", units, 100)
	}
	ms := func(unit string) float64 { return medianOf(said, "Health", unit) }
	watched := ms("0-default-ms")
	return text + fmt.Sprintf("\nWith the default policy, the reload takes %.0f ms, of which %.0f are the watch. With 500 more services, it takes %.0f ms.\n",
		watched, watchOf(watched, ms("0-reload-ms")+ms("0-reload-added-ms")), ms("500-default-ms")), nil
}
