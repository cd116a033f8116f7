package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// releasedFilesTable compares the time and the memory for a thousand files with those of golem 1.4.0.
func releasedFilesTable(golem string) (string, error) {
	return filesBesideRelease(golem, "914d66eb", releasedFilesText)
}

// filesBesideRelease measures a thousand files with today's golem and a released one, and has text lay out the runs.
func filesBesideRelease(golem, commit string, text func(today, released map[string]runs) string) (string, error) {
	released, err := releasedGolem(commit)
	if err != nil {
		return "", err
	}
	if released == "" {
		return "Not measured: that needs git's history.\n", nil
	}
	dir, err := os.MkdirTemp("", "golem-bench-")
	if err != nil {
		return "", err
	}
	took, err := measureFilesInTurns(dir, golem, released)
	if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
		return "", err
	}
	return text(took[0], took[1]), nil
}

// measureFilesInTurns returns the runs of each golem, by workload. The golems alternate within each workload, so that a change
// of the machine's speed affects both.
func measureFilesInTurns(dir string, golems ...string) ([]map[string]runs, error) {
	const rounds = 11
	took, benches := make([]map[string]runs, len(golems)), make([]bench, len(golems))
	for i := range golems {
		took[i], benches[i] = map[string]runs{}, bench{n: few, dir: filepath.Join(dir, fmt.Sprint(i))}
	}
	for range rounds {
		for _, w := range workloads {
			if w.lines {
				continue
			}
			for i, golem := range golems {
				r, err := w.do(&benches[i], new(golemTool(golem)))
				if err != nil {
					return nil, err
				}
				took[i][w.name] = append(took[i][w.name], r)
			}
		}
	}
	return took, nil
}

// releasedFilesText has a row for each workload that was measured.
func releasedFilesText(today, released map[string]runs) string {
	const most = 1.05
	text := "| a thousand files | golem, ms | time / 1.4.0 (914d66eb) | memory / 1.4.0 | goal | reached |\n|---|---:|---:|---:|---:|---|\n"
	for _, w := range workloads {
		now, was := today[w.name], released[w.name]
		if len(now) == 0 {
			continue
		}
		memoryNow, _ := medianMemory(now)
		memoryWas, _ := medianMemory(was)
		time, memory := now.cpu()/was.cpu(), memoryNow/memoryWas
		text += fmt.Sprintf("| %s | %.0f | %.2f | %.2f | ≤ %g | %s |\n", w.name, now.cpu(), time, memory, most, yesNo(max(time, memory) <= most))
	}
	return text
}
