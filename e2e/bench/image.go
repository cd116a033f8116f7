package main

import "fmt"

// imageTable measures the README's scroll in a Dockerfile, beside the same work in bare commands.
func imageTable() (string, error) {
	said, err := goTool("test", "golem/e2e/images", "-vet=off", "-run", "^$", "-bench", "^BenchmarkDockerfile$", "-benchtime", "5x")
	if err != nil {
		return "", err
	}
	figure := func(unit string) float64 { return medianOf(said, "Dockerfile", unit) }
	golem, bare := figure("golem-ms"), figure("bare-ms")
	if bare == 0 {
		return "A Dockerfile is not measured: that needs " + needsHost + ".\n", nil
	}
	const most = 1.5
	return "| the README's scroll in a Dockerfile | golem, ms | `apt-get install` and the copies, ms | ratio | goal | reached |\n|---|---:|---:|---:|---:|---|\n" +
		fmt.Sprintf("| `docker build` | %.0f | %.0f | %.2f | ≤ %g | %s |\n", golem, bare, golem/bare, most, yesNo(golem/bare <= most)) +
		fmt.Sprintf("| the same, if a watch lasted a minute | %.0f | | | no sleep | %s |\n", figure("long-watch-ms"), yesNo(figure("long-watch-ms") < golem+30_000)), nil
}
