package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// times has the recorded time of each story, by "PACKAGE TEST", and of each Debian tree, by "tree NAME".
type times map[string]time.Duration

const (
	byteOrderMark = "\ufeff"
	treePrefix    = "tree "
	timesHeader   = "# The seconds of each story and Debian tree, beside other stories on two cores. make times writes this file.\n"
)

// readTimes reads a file with lines like "12.5 PACKAGE TEST". A file that is missing has no times.
func readTimes(file string) (times, error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the times: %w", err)
	}
	all := times{}
	for line := range strings.Lines(strings.TrimPrefix(string(text), byteOrderMark)) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		number, name, _ := strings.Cut(line, " ")
		seconds, err := strconv.ParseFloat(number, 64)
		if err != nil || name == "" {
			return nil, fmt.Errorf("read %s: %q is no line like \"12.5 PACKAGE TEST\"\nhint: delete the line", file, line)
		}
		all.set(name, seconds)
	}
	return all, nil
}

// set records at least a tenth of a second, since a story with the time zero counts as new.
func (t times) set(name string, seconds float64) {
	t[name] = time.Duration(max(seconds, 0.1) * float64(time.Second))
}

// keepOnly deletes the times of the stories that are not among tests.
func (t times) keepOnly(tests []story) {
	exists := map[string]bool{}
	for _, s := range tests {
		exists[s.name()] = true
	}
	maps.DeleteFunc(t, func(name string, _ time.Duration) bool {
		return !exists[name] && !strings.HasPrefix(name, treePrefix)
	})
}

func (t times) write(file string) error {
	var text strings.Builder
	text.WriteString(timesHeader)
	for _, name := range slices.Sorted(maps.Keys(t)) {
		fmt.Fprintf(&text, "%7.1f %s\n", t[name].Seconds(), name)
	}
	if err := os.WriteFile(file, []byte(text.String()), 0o644); err != nil {
		return fmt.Errorf("write the times: %w", err)
	}
	return nil
}

// storiesOf returns the selected tests, with their recorded times.
func (t times) storiesOf(selected []selection) (stories []story) {
	for _, p := range selected {
		for _, test := range p.tests {
			s := story{path: p.path, test: test}
			s.recorded = t[s.name()]
			stories = append(stories, s)
		}
	}
	return stories
}
