package main

import (
	"fmt"
	"regexp"
)

// releasedGolem returns the path of a released commit's golem; "" if git's history lacks that commit. The tests build and cache it.
// This program does not import their packages, because it is also the limit, and must start fast.
func releasedGolem(commit string) (string, error) {
	said, err := goTool("test", "golem/e2e/released", "-vet=off", "-run", "^$", "-bench", "^BenchmarkBuildOfRelease$/"+commit, "-benchtime", "1x")
	if err != nil {
		return "", fmt.Errorf("build the released golem: %w", err)
	}
	if match := regexp.MustCompile(`released golem: (.+)`).FindStringSubmatch(said); match != nil {
		return match[1], evictFromPageCache(match[1])
	}
	return "", nil
}
