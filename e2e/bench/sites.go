package main

import "fmt"

// sitesTable measures changes of twelve sites that each have a leaf, and that all reload nginx.
func sitesTable() (string, error) {
	said, err := goTool("test", "golem/e2e/units", "-vet=off", "-run", "^$", "-bench", "^BenchmarkTwelveSites$", "-benchtime", "3x", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	return sitesText(said), nil
}

// sitesText makes the table of the benchmark's output.
func sitesText(said string) string {
	leastTimes := map[string]float64{"all": 3, "one": 5, "rollback": 3}
	seconds := func(tool, job string) float64 { return medianOf(said, "TwelveSites", tool+"-ms/"+job) / 1000 }
	if seconds("golem", "all") == 0 {
		return "Twelve sites are not measured: that needs " + needsHost + ".\n"
	}
	text := "| twelve sites in twelve leaves, s | golem | bare commands | Puppet | times as fast | goal | reached |\n" +
		"|---|---:|---:|---:|---:|---:|---|\n"
	for _, form := range [][2]string{{"files", ""}, {"the module `site`", "-modules"}} {
		for _, row := range [][3]string{{"all change", "all", "all"}, {"one changes", "one", "one"}, {"the rollback of all", "rollback", "all"}} {
			golem, puppet := seconds("golem"+form[1], row[1]), seconds("puppet", row[2])
			text += fmt.Sprintf("| %s: %s | %.2f | %.2f | %s\n", form[0], row[0],
				golem, seconds("bare", row[2]), besidePuppet(golem, puppet, leastTimes[row[1]]))
		}
	}
	return text + "\nThe other tools only write the files, and have no rollback.\n"
}
