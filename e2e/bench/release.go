package main

import "fmt"

// releaseTable measures a release of the module python-app with unchanged requirements, beside the same steps by hand.
func releaseTable() (string, error) {
	said, err := goTool("test", "golem/e2e/modules", "-vet=off", "-run", "^$", "-bench", "^BenchmarkRelease$", "-benchtime", "7x")
	if err != nil {
		return "", err
	}
	golem, hand := medianOf(said, "Release", "golem-ms"), medianOf(said, "Release", "hand-ms")
	if hand == 0 {
		return "A release is not measured: that needs " + needsHost + ".\n", nil
	}
	const most = 1.5
	return "| python-app | golem, ms | by hand, ms | ratio | goal | reached |\n|---|---:|---:|---:|---:|---|\n" +
		fmt.Sprintf("| a release of a Django site, without `stays_up` | %.0f | %.0f | %.2f | ≤ %g | %s |\n", golem, hand, golem/hand, most, yesNo(golem/hand <= most)), nil
}
