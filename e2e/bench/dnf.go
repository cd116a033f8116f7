package main

import "fmt"

const (
	// dnfGoal is how many times dnf install an apply may take, apart from one resolution for its plan.
	dnfGoal = 1.5
	// dnfReleasedGoal is how many times the time of golem 1.6.0 an apply may take. The excess over 1 allows for noise.
	dnfReleasedGoal = 1.05
)

// dnfTable measures the kind dnf beside dnf install, and beside golem 1.6.0.
func dnfTable() (string, error) {
	said, err := goTool("test", "golem/e2e/rpm", "-vet=off", "-run", "^$", "-bench", "^BenchmarkDnfInstall$", "-benchtime", "11x")
	if err != nil {
		return "", err
	}
	return dnfText(func(unit string) float64 { return medianOf(said, "DnfInstall", unit) }), nil
}

// dnfText lays out the benchmark's figures, each of which is 0 unless it was measured.
func dnfText(figure func(unit string) float64) string {
	golem, install, resolve := figure("golem-ms"), figure("dnf-ms"), figure("resolve-ms")
	if golem == 0 {
		return "The kind dnf is not measured: it needs " + needsHost + ".\n"
	}
	row := func(limit string, ms, most float64) string {
		return fmt.Sprintf("| %s | %.0f | %.0f | %.2f | ≤ %.2f | %s |\n", limit, golem, ms, golem/ms, most, yesNo(golem/ms <= most))
	}
	text := "| install four toy RPMs, beside | golem, ms | the other, ms | ratio | goal | reached |\n|---|---:|---:|---:|---:|---|\n" +
		row(fmt.Sprintf("`dnf install`; the goal is %g × that, and one resolution", dnfGoal), install, dnfGoal+resolve/install)
	if released := figure("released-ms"); released > 0 {
		text += row("golem 1.6.0 (0f131158)", released, dnfReleasedGoal)
	} else {
		text += "\ngolem 1.6.0 is not measured: that needs git's history.\n"
	}
	idle := figure("idle-processes")
	return text + "\n| run | golem, ms | dnf processes | goal | reached |\n|---|---:|---:|---:|---|\n" +
		fmt.Sprintf("| install | %.0f | %.0f | | |\n", golem, figure("install-processes")) +
		fmt.Sprintf("| nothing to do | %.0f | %.0f | 0 | %s |\n", figure("golem-idle-ms"), idle, yesNo(idle == 0))
}
