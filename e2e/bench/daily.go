package main

import (
	"fmt"
	"strings"
)

// dailyTable compares the runs of the real server with those of released golems, and --on with a bare login.
func dailyTable() (string, error) {
	server, err := goTool("test", "golem/e2e/packages", "-vet=off", "-run", "^$", "-bench", "^BenchmarkAgainstRelease$", "-benchtime", "1x", "-count", "5", "-timeout", "1h")
	if err != nil {
		return "", err
	}
	fleet, err := goTool("test", "golem/e2e/fleet", "-vet=off", "-run", "^$", "-bench", "^Benchmark(OnAHost|FiveScrolls)$", "-benchtime", "41x")
	return dailyText(server + fleet), err
}

// dailyText makes the tables of the benchmarks' output.
func dailyText(said string) string {
	on := goalsText([]goal{{
		what: "`--on`, ten files, nothing to do / `ssh HOST true`", is: medianOf(said, "OnAHost", "on/ssh-true"), most: 1.5, needs: needsHost,
	}, {
		what: "the same: Ansible / golem", is: medianOf(said, "OnAHost", "ansible/on"), needs: "Ansible, and " + needsHost,
	}, {
		what: "`--on`, nothing to do: five scrolls / their blocks in one", is: medianOf(said, "FiveScrolls", "five/one-on"), most: 1.3, needs: needsHost,
	}, {
		what: "the same on the host itself", is: medianOf(said, "FiveScrolls", "five/one-there"), most: 1.3, needs: needsHost,
	}})
	ms := func(unit string) float64 { return medianOf(said, "AgainstRelease", unit) }
	if ms("1.1.0-ms/first") == 0 {
		return "The runs of released golems are not measured: that needs git's history, and " + needsHost + ".\n\n" + on
	}
	var b strings.Builder
	b.WriteString("| a real server | golem, ms | the watch in that, ms | golem / 1.1.0 (3ab9d3d7) | without the watch | its goal | reached " +
		"| golem / 1.4.0 (914d66eb) | without the watch |\n|---|---:|---:|---:|---:|---:|---|---:|---:|\n")
	for _, r := range serverRuns {
		watched, unwatched := r.unit, r.unit+"-unwatched"
		beside := func(release, unit string) float64 { return ms("today-"+unit) / ms(release+"-"+unit) }
		fmt.Fprintf(&b, "| %s | %.0f | %.0f | %.2f | %.2f | ≤ %g | %s | %.2f | %.2f |\n",
			r.name, ms("today-"+watched), watchOf(ms("today-"+watched), ms("today-"+unwatched)),
			beside("1.1.0", watched), beside("1.1.0", unwatched), r.ofRelease, yesNo(beside("1.1.0", unwatched) <= r.ofRelease),
			beside("1.4.0", watched), beside("1.4.0", unwatched))
	}
	const goalOfChange = 0.75
	ratio := ms("today-ms/change-unwatched") / ms("1.3.0-ms/change-unwatched")
	fmt.Fprintf(&b, "\nOne changed file takes %.2f of the time of 1.3.0 (59baf30f), and %.2f without the watch. The goal for that is at most %g; reached: %s.\n",
		ms("today-ms/change")/ms("1.3.0-ms/change"), ratio, goalOfChange, yesNo(ratio <= goalOfChange))
	return b.String() + "\n" + on
}
