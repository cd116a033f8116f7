package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// needsHost is what the benchmarks of this file need.
const needsHost = "a test host, which only root can boot"

// bootedTable has Go's benchmarks measure packages, units and --on, on hosts that they boot.
func bootedTable() (string, error) {
	said := ""
	for _, b := range [][3]string{{"packages", "Packages|Units|Watching", "5x"}, {"fleet", "OnManyTrees", "1x"}} {
		more, err := goTool("test", "golem/e2e/"+b[0], "-vet=off", "-run", "^$", "-bench", "^Benchmark("+b[1]+")$", "-benchtime", b[2])
		if err != nil {
			return "", err
		}
		said += " " + more
	}
	var all []goal
	words := strings.Fields(said)
	for _, g := range []struct {
		unit string
		goal
	}{
		{"again/dpkg-query", goal{what: "ten packages, nothing to do / `dpkg-query`", most: 2, needs: needsHost}},
		{"again/systemctl-show", goal{what: "fifty units, nothing to do / `systemctl show`", needs: needsHost}},
		{"watched/unwatched", goal{what: "installing nginx, watched / unwatched", most: 1.2, needs: needsHost}},
		{"200MB/20MB", goal{what: "memory when a script changes 200 MB / 20 MB", most: 1.2, needs: needsHost}},
		{"200/20-a-host", goal{what: "`--on`, time a host at 200 / at 20", most: 1.2, needs: needsHost}},
		{"MiB-here", goal{what: "`--on`, MiB of memory at 200 hosts", most: 300, needs: needsHost}},
		{"status-MiB", goal{what: "`--on`, `status`, MiB of memory at 200 hosts", most: 100, needs: needsHost}},
		{"status-columns", goal{what: "the same: columns of its longest line", most: 80, needs: needsHost}},
		{"connections", goal{what: "`--on`, connections at once at 200 hosts", most: 8, needs: needsHost}},
	} {
		if at := slices.Index(words, g.unit); at > 0 {
			figure, err := strconv.ParseFloat(words[at-1], 64)
			if err != nil {
				return "", fmt.Errorf("read %s: %w", g.unit, err)
			}
			g.is = figure
		}
		all = append(all, g.goal)
	}
	return goalsText(all), nil
}
