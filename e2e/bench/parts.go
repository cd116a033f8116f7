package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A part is a table of the report. BENCH selects a part by its name.
type part struct {
	name  string
	table func() (string, error)
}

// usualSizes are the numbers of files with which each workload is measured.
var usualSizes = []int{1, 100, 1000, 10_000}

func allParts(golem string) []part {
	return []part{
		// Linux counts this program's peak memory as each child's, so the files are measured before other parts raise that peak.
		filesPart(golem, usualSizes),
		{"files-released", hasNoWatch(func() (string, error) { return releasedFilesTable(golem) })},
		{"undo-look", hasNoWatch(func() (string, error) { return undoLookTable(golem) })},
		{"services", servicesTable},
		{"sites", sitesTable},
		{"settings", settingsTable},
		{"checked", checkedTable},
		{"server", serverTable},
		{"modules", hasNoWatch(modulesTable)},
		{"destroy", destroyTable},
		{"memory", memoryTable},
		{"leaves", hasNoWatch(leavesTable)},
		{"daily", dailyTable},
		{"exec", hasNoWatch(execTable)},
		{"lists", hasNoWatch(listsTable)},
		{"purge", hasNoWatch(purgeTable)},
		{"dnf", hasNoWatch(dnfTable)},
		{"upgrade", upgradeTable},
		{"health", healthTable},
		{"release", releaseTable},
		{"backup", backupTable},
		{"backup-stop", hasNoWatch(backupStopTable)},
		{"compose", composeTable},
		{"checkpoint", hasNoWatch(checkpointTable)},
		{"load", hasNoWatch(func() (string, error) { return loadTable(golem) })},
		{"refusals", hasNoWatch(func() (string, error) { return refusalsTable(golem) })},
		{"triggers", hasNoWatch(triggersTable)},
		{"sandbox", sandboxTable},
		{"image", hasNoWatch(imageTable)},
		{"growth", hasNoWatch(func() (string, error) { return growthTable(golem) })},
		{"collections", hasNoWatch(func() (string, error) { return collectionsTable(golem) })},
		{"features", hasNoWatch(func() (string, error) { return featuresTable(golem) })},
		{"start", hasNoWatch(func() (string, error) { return startTable(golem) })},
		{"booted", hasNoWatch(bootedTable)},
		{"backup-memory", hasNoWatch(backupMemoryText)},
	}
}

// newcomerPart runs only if BENCH selects it, since it compiles and tests two commits from nothing.
func newcomerPart(golem string) part {
	return part{"newcomer", func() (string, error) { return newcomerTable(filepath.Dir(golem)) }}
}

func filesPart(golem string, sizes []int) part {
	return part{"files", hasNoWatch(func() (string, error) { return filesTable(golem, sizes) })}
}

// selectParts returns the parts for a value of BENCH: the usual ones for "", or else one part.
// A number stands for that many files, and "big" for the usual sizes and 100,000.
func selectParts(golem, selection string) ([]part, error) {
	if n, err := strconv.Atoi(selection); err == nil && n > 0 {
		return []part{filesPart(golem, []int{n})}, nil
	}
	switch selection {
	case "":
		return allParts(golem), nil
	case "big":
		return []part{filesPart(golem, slices.Concat(usualSizes, []int{many}))}, nil
	}
	var names []string
	for _, p := range append(allParts(golem), newcomerPart(golem)) {
		if p.name == selection {
			return []part{p}, nil
		}
		names = append(names, p.name)
	}
	return nil, fmt.Errorf("select BENCH=%s: no such part\nhint: use a number of files, big, or one of %s", selection, strings.Join(names, ", "))
}

// measureParts prints each part's table. A failed part does not stop the others, since a whole run takes up to two hours.
func measureParts(out io.Writer, parts []part) error {
	var failures []error
	for _, p := range parts {
		began := time.Now()
		text, err := p.table()
		if err != nil {
			failures = append(failures, fmt.Errorf("measure %s: the part failed, as shown above", p.name))
			text = fmt.Sprintf("Failed: %v\n", err)
		}
		if _, err := fmt.Fprintf(out, "## %s (%s)\n\n%s\n", p.name, time.Since(began).Round(time.Second), text); err != nil {
			return fmt.Errorf("print %s: %w", p.name, err)
		}
	}
	return errors.Join(failures...)
}
