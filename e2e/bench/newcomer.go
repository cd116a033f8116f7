package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// newcomerBase is the release beside which a newcomer's first commands are measured.
const newcomerBase = "59baf30f"

// A firstRun is the processor time, in seconds, of make try and then make test, in a new clone with an empty build cache.
type firstRun struct {
	Setting string  `json:"setting"` // runs are comparable only if this is equal
	Try     float64 `json:"try"`
	Test    float64 `json:"test"`
}

func currentSetting() string {
	return fmt.Sprintf("%s, %d of %s, uid %d", runtime.Version(), runtime.NumCPU(), processor(), os.Getuid())
}

// newcomerTable compares the first run of the commit HEAD with that of newcomerBase. It keeps the logs and the base's times in dir.
func newcomerTable(dir string) (string, error) {
	now, err := measureFirstRun(dir, "HEAD")
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "newcomer-"+newcomerBase+".json")
	base, isReused, err := reuseOrMeasure(file, func() (firstRun, error) { return measureFirstRun(dir, newcomerBase) })
	if err != nil {
		return "", err
	}
	table := fmt.Sprintf("| with an empty build cache | HEAD, s | %s, s | ratio | goal | reached |\n|---|---:|---:|---:|---:|---|\n", newcomerBase)
	for _, row := range []struct {
		title           string
		now, base, most float64
	}{{"`make try`", now.Try, base.Try, 0.85}, {"`make test` after it", now.Test, base.Test, 0.6}} {
		ratio := row.now / row.base
		table += fmt.Sprintf("| %s | %.0f | %.0f | %.2f | ≤ %g | %s |\n", row.title, row.now, row.base, ratio, row.most, yesNo(ratio <= row.most))
	}
	if isReused {
		table += fmt.Sprintf("\nThe times of %s are from an earlier run. Delete %s to measure them again.\n", newcomerBase, file)
	}
	return table, nil
}

// reuseOrMeasure returns the run in file, if that has the current setting. Otherwise it measures one, and saves it there.
func reuseOrMeasure(file string, measure func() (firstRun, error)) (r firstRun, isReused bool, err error) {
	data, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, false, err
	}
	if json.Unmarshal(data, &r) == nil && r.Setting == currentSetting() {
		return r, true, nil
	}
	if r, err = measure(); err != nil {
		return r, false, err
	}
	if data, err = json.Marshal(r); err != nil {
		return r, false, err
	}
	return r, false, os.WriteFile(file, data, 0o644)
}

// measureFirstRun clones a commit of the repository in the working directory, and runs the two commands there. Their output goes
// to a log in logDir.
func measureFirstRun(logDir, commit string) (firstRun, error) {
	r := firstRun{Setting: currentSetting()}
	work, err := os.MkdirTemp("", "golem-newcomer-")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(work)
	clone := filepath.Join(work, "golem")
	for _, argv := range [][]string{
		{"git", "clone", "--quiet", ".", clone},
		{"git", "-C", clone, "checkout", "--quiet", commit},
		{"go", "-C", clone, "mod", "download"}, // so that no download is measured
	} {
		if _, err := timed(nil, argv...); err != nil {
			return r, fmt.Errorf("clone %s: %w", commit, err)
		}
	}
	log, err := os.Create(filepath.Join(logDir, "newcomer-"+commit+".log"))
	if err != nil {
		return r, err
	}
	defer log.Close()
	timeMake := func(target string) (float64, error) {
		cmd := exec.Command("make", target)
		cmd.Dir, cmd.Stdout, cmd.Stderr = clone, log, log
		cmd.Env = append(slices.DeleteFunc(os.Environ(), changesTheWork), "GOCACHE="+filepath.Join(work, "cache"))
		if err := cmd.Start(); err != nil {
			return 0, fmt.Errorf("run make %s: %w", target, err)
		}
		failure := cmd.Wait()
		seconds := (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
		if failure != nil {
			failure = fmt.Errorf("run make %s of %s: %w\nhint: see %s", target, commit, failure, log.Name())
		}
		_, err := fmt.Fprintf(log, "make %s took %.0f s of processor time\n", target, seconds)
		return seconds, errors.Join(failure, err)
	}
	if r.Try, err = timeMake("try"); err != nil {
		return r, err
	}
	r.Test, err = timeMake("test")
	return r, err
}

// changesTheWork reports whether an entry of the environment would give make other flags or tests than a newcomer has.
// make bench itself exports GOFLAGS.
func changesTheWork(entry string) bool {
	name, _, _ := strings.Cut(entry, "=")
	return strings.HasPrefix(name, "GOLEM_") || slices.Contains([]string{"GOFLAGS", "GOGC", "MAKEFLAGS", "MAKELEVEL", "DEBUG", "CI"}, name)
}
