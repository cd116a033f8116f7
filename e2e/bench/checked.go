package main

import "fmt"

// checkedTable measures a good change with a reload and a check, beside the last golem whose check did not wait for the new server.
func checkedTable() (string, error) {
	said, err := goTool("test", "golem/e2e/defaults", "-vet=off", "-run", "^$", "-bench", "^BenchmarkCheckedReload$", "-benchtime", "5x")
	if err != nil {
		return "", err
	}
	golem, released := medianOf(said, "CheckedReload", "golem-ms"), medianOf(said, "CheckedReload", "released-ms")
	if golem == 0 {
		return "A checked reload is not measured: that needs git's history, and " + needsHost + ".\n", nil
	}
	const most = 1.02 // the noise between two runs of one golem
	return "| | golem, ms | 1.6.0, ms | ratio | goal | reached |\n|---|---:|---:|---:|---:|---|\n" +
		fmt.Sprintf("| a good change with a reload and a check | %.0f | %.0f | %.2f | ≤ %g | %s |\n",
			golem, released, golem/released, most, yesNo(golem/released <= most)), nil
}
