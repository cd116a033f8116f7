package main

import (
	"regexp"
	"slices"
	"strings"
)

// The failed and flaky tests share failureLines at the end of the report, since some CI systems show only the last 40 lines.
const (
	failureLines    = 24
	linesPerFailure = 10
)

// listFailures prints each test with the last lines of its failure. .ci/run finds these lists by their headings.
func (r *report) listFailures() {
	share := failureLines / max(1, len(r.flaky)+len(r.failed))
	room := min(max(1, share-1), linesPerFailure) // the test's name takes a line
	withCauses := func(tests []string) (entries []string) {
		for _, name := range tests {
			lines := messagesIn(r.causes[name])
			entry := append([]string{name}, lines[max(0, len(lines)-room):]...)
			entries = append(entries, strings.Join(entry, "\n      "))
		}
		return entries
	}
	r.list("Flaky: these failed, and then passed alone. Mend the cause", withCauses(r.flaky))
	r.list("Failed", withCauses(r.failed))
}

var (
	// stacks matches the goroutines and registers that Go prints after a panic or SIGQUIT.
	stacks = regexp.MustCompile(`(?m)^(goroutine \d+ .*:\n(.+\n\t.+\n|\.\.\..*\n)*|\w+ +0x[0-9a-f]+\n|PC=0x.*\n)`)
	// bareResult matches a line that only says that a package or a test function has failed.
	bareResult = regexp.MustCompile(`^(FAIL(\s|$)|--- FAIL: (\S+ )?[^/ ]+ \(|=== )`)
)

// messagesIn returns the lines of a log that can tell why a test failed.
func messagesIn(log string) (lines []string) {
	for line := range strings.Lines(stacks.ReplaceAllString(log, "")) {
		lines = append(lines, strings.TrimRight(strings.TrimPrefix(line, "    "), " \n"))
	}
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" || bareResult.MatchString(line) })
}
