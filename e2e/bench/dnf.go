package main

import "fmt"

// dnfGoal is how many times dnf install an apply may take, apart from one resolution for its plan.
const dnfGoal = 1.5

// dnfTable measures the kind dnf beside dnf install.
func dnfTable() (string, error) {
	said, err := goTool("test", "golem/e2e/rpm", "-vet=off", "-run", "^$", "-bench", "^BenchmarkDnfInstall$", "-benchtime", "7x")
	if err != nil {
		return "", err
	}
	ms := func(name string) float64 { return medianOf(said, "DnfInstall", name+"-ms") }
	if ms("golem") == 0 {
		return "The kind dnf is not measured: it needs " + needsHost + ".\n", nil
	}
	goal := dnfGoal*ms("dnf") + ms("resolve")
	return fmt.Sprintf("| four toy RPMs, ms | golem | `dnf install` | one resolution | goal: %g × install + resolution | reached | golem with nothing to do |\n", dnfGoal) +
		"|---|---:|---:|---:|---:|---|---:|\n" +
		fmt.Sprintf("| first apply | %.0f | %.0f | %.0f | ≤ %.0f | %s | %.0f |\n",
			ms("golem"), ms("dnf"), ms("resolve"), goal, yesNo(ms("golem") <= goal), ms("idle")), nil
}
