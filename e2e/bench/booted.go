package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// bootedGoals has Go's benchmarks measure packages and units, on a host that they boot.
func bootedGoals() ([]goal, error) {
	said, err := goTool("test", "golem/e2e", "-vet=off", "-run", "^$", "-bench", "^Benchmark(Packages|Units)$", "-benchtime", "5x")
	if err != nil {
		return nil, err
	}
	const needs = "a test host, which only root can boot"
	all := []goal{
		{what: "ten packages, nothing to do / `dpkg-query`", most: 2, needs: needs},
		{what: "fifty units, nothing to do / `systemctl show`", needs: needs},
	}
	words := strings.Fields(said)
	for i, unit := range []string{"again/dpkg-query", "again/systemctl-show"} {
		if at := slices.Index(words, unit); at > 0 {
			if all[i].is, err = strconv.ParseFloat(words[at-1], 64); err != nil {
				return nil, fmt.Errorf("read %s: %w", unit, err)
			}
		}
	}
	return all, nil
}
