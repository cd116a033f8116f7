package main

import "fmt"

// servicesTable measures a change of eight services in eight leaves, and its rollback.
func servicesTable() (string, error) {
	said, err := goTool("test", "golem/e2e/units", "-vet=off", "-run", "^$", "-bench", "^BenchmarkEightServices$", "-benchtime", "1x", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	return servicesText(said), nil
}

// servicesText makes the table of the benchmark's output.
func servicesText(said string) string {
	const mostOfReleased = 0.25
	seconds := func(tool, job string) float64 { return medianOf(said, "EightServices", tool+"-ms/"+job) / 1000 }
	if seconds("golem", "workers-change") == 0 {
		return "Eight services are not measured: that needs git's history, and " + needsHost + ".\n"
	}
	text := "| eight services in eight leaves, s | golem | the watch in that | 1.4.0 (914d66eb) | bare commands | Ansible | Puppet | golem / 1.4.0 | reached |\n" +
		"|---|---:|---:|---:|---:|---:|---:|---:|---|\n"
	for _, kind := range []string{"workers", "servers"} {
		bare, ansible, puppet := seconds("bare", kind+"-change"), seconds("ansible", kind+"-change"), seconds("puppet", kind+"-change")
		for _, run := range []string{"change", "rollback"} {
			job := kind + "-" + run
			golem, released := seconds("golem", job), seconds("released", job)
			isReached := golem <= mostOfReleased*released && golem < min(ansible, puppet)
			text += fmt.Sprintf("| %s: %s | %.1f | %.1f | %.1f | %.2f | %.1f | %.1f | %.2f | %s |\n",
				kind, run, golem, watchOf(golem, seconds("unwatched", job)), released, bare, ansible, puppet, golem/released, yesNo(isReached))
		}
	}
	return text + fmt.Sprintf("\nThe goal is at most %g of the time of 1.4.0, and less than Ansible's and Puppet's. "+
		"The other tools have no rollback, so its rows repeat their change.\n", mostOfReleased)
}
