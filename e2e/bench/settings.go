package main

import "fmt"

// settingsTable measures a change of one setting of a known server, beside Puppet.
func settingsTable() (string, error) {
	said, err := goTool("test", "golem/e2e/units", "-vet=off", "-run", "^$", "-bench", "^BenchmarkOneSetting$", "-benchtime", "5x", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	return settingsText(said), nil
}

// settingsText makes the table of the benchmark's output.
func settingsText(said string) string {
	const leastTimes = 3
	seconds := func(tool, job string) float64 { return medianOf(said, "OneSetting", tool+"-ms/"+job) / 1000 }
	if seconds("golem", "sshd") == 0 {
		return "A change of one setting is not measured: that needs " + needsHost + ".\n"
	}
	text := "| one setting and a reload, s | golem | Puppet | times as fast | goal | reached |\n|---|---:|---:|---:|---:|---|\n"
	for _, row := range [][2]string{{"sshd", "sshd"}, {"PostgreSQL", "postgresql"}, {"nginx under traffic", "traffic"}} {
		golem, puppet := seconds("golem", row[1]), seconds("puppet", row[1])
		text += fmt.Sprintf("| %s | %.2f | %s\n", row[0], golem, besidePuppet(golem, puppet, leastTimes))
	}
	return text
}

// besidePuppet returns the last cells of a row: Puppet's seconds, how many times as fast golem is, the goal for that, and the result.
func besidePuppet(golem, puppet, leastTimes float64) string {
	return fmt.Sprintf("%.1f | %.1f | ≥ %g | %s |", puppet, puppet/golem, leastTimes, yesNo(puppet/golem >= leastTimes))
}
