package main

import (
	"fmt"
	"strings"
)

// dailyTable compares the runs of the real server with those of golem 1.1.0 and 1.3.0, and --on with a bare login.
func dailyTable() (string, error) {
	server, err := goTool("test", "golem/e2e/packages", "-vet=off", "-run", "^$", "-bench", "^BenchmarkAgainstRelease$", "-benchtime", "1x", "-count", "5")
	if err != nil {
		return "", err
	}
	fleet, err := goTool("test", "golem/e2e/fleet", "-vet=off", "-run", "^$", "-bench", "^BenchmarkOnAHost$", "-benchtime", "41x")
	return dailyText(server + fleet), err
}

// dailyText makes the tables of the benchmarks' output.
func dailyText(said string) string {
	on := goalsText([]goal{{
		what: "`--on`, ten files, nothing to do / `ssh HOST true`", is: medianOf(said, "OnAHost", "on/ssh-true"), most: 1.5, needs: needsHost,
	}, {
		what: "the same: Ansible / golem", is: medianOf(said, "OnAHost", "ansible/on"), needs: "Ansible, and " + needsHost,
	}})
	ms := func(unit string) float64 { return medianOf(said, "AgainstRelease", unit) }
	if ms("1.1.0-ms/first") == 0 {
		return "The runs of released golems are not measured: that needs git's history, and " + needsHost + ".\n\n" + on
	}
	var b strings.Builder
	b.WriteString("| a real server | 1.1.0 (3ab9d3d7), ms | golem / 1.1.0 | goal | reached |\n|---|---:|---:|---:|---|\n")
	for _, r := range serverRuns {
		released := ms("1.1.0-" + r.unit)
		ratio := ms("today-"+r.unit) / released
		fmt.Fprintf(&b, "| %s | %.0f | %.2f | ≤ %g | %s |\n", r.name, released, ratio, r.ofRelease, yesNo(ratio <= r.ofRelease))
	}
	const goalOfChange = 0.75
	ratio := ms("today-ms/change") / ms("1.3.0-ms/change")
	fmt.Fprintf(&b, "\nOne changed file takes %.2f of the time of 1.3.0 (59baf30f). The goal is at most %g; reached: %s.\n",
		ratio, goalOfChange, yesNo(ratio <= goalOfChange))
	return b.String() + "\n" + on
}
