package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// bootedGoals has Go's benchmarks measure packages and units, on a host that they boot.
func bootedGoals() ([]goal, error) {
	said, err := goTool("test", "golem/e2e", "-vet=off", "-run", "^$", "-bench", "^Benchmark(Packages|Units|Watching)$", "-benchtime", "5x")
	if err != nil {
		return nil, err
	}
	const needs = "a test host, which only root can boot"
	all := []goal{
		{what: "ten packages, nothing to do / `dpkg-query`", most: 2, needs: needs},
		{what: "fifty units, nothing to do / `systemctl show`", needs: needs},
		{what: "installing nginx, watched / unwatched", most: 1.2, needs: needs},
		{what: "memory when a script changes 200 MB / 20 MB", most: 1.2, needs: needs},
	}
	words := strings.Fields(said)
	for i, unit := range []string{"again/dpkg-query", "again/systemctl-show", "watched/unwatched", "200MB/20MB"} {
		if at := slices.Index(words, unit); at > 0 {
			if all[i].is, err = strconv.ParseFloat(words[at-1], 64); err != nil {
				return nil, fmt.Errorf("read %s: %w", unit, err)
			}
		}
	}
	return all, nil
}
