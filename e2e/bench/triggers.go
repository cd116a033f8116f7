package main

import "fmt"

// triggersTable compares the processor time of a first plan with triggers by path, and with the same triggers by keys.
func triggersTable() (string, error) {
	const most = 1.1
	said, err := goTool("test", "golem/e2e/units", "-vet=off", "-run", "^$", "-bench", "^BenchmarkTriggers$", "-benchtime", "7x")
	if err != nil {
		return "", err
	}
	paths, keys := medianOf(said, "Triggers", "paths-ms"), medianOf(said, "Triggers", "keys-ms")
	if keys == 0 {
		return "Triggers are not measured: that needs " + needsHost + ".\n", nil
	}
	what := fmt.Sprintf("a plan of 10,000 files with 100 triggers, by path / by keys (%.0f ms / %.0f ms)", paths, keys)
	return goalsText([]goal{{what: what, is: paths / keys, most: most}}), nil
}
