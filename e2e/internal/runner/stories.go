package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// A storyRun is one run of make test-hosts: it runs each story in a process of its own, and reports the story as it ends.
type storyRun struct {
	report    *report
	binaries  map[string]testBinary // by import path
	test2json string
	subtests  string
	timesFile string // empty unless the run records its times

	mu       sync.Mutex
	times    times
	attempts map[story]attempt // the last one of each story
	err      error             // of writing the times
}

// runStories runs the selected tests that make test has not passed, as far as CI's clock allows.
func (j job) runStories(r *report) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	commit, err := j.commitNumber()
	if err != nil {
		return err
	}
	selected, err := j.selectRest(r)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "golem-stories-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	run, err := j.newStoryRun(r, selected, dir)
	if err != nil {
		return err
	}
	stories := inTurn(run.times.storiesOf(selected), commit)
	// A story waits for its host half of the time, so twice as many run at once as there are cores.
	clock := schedule{workers: 2 * runtime.GOMAXPROCS(0), began: j.began, attempt: run.attempt}
	run.sumUp(stories, clock.run(ctx, stories))
	return errors.Join(run.err, ctx.Err())
}

// commitNumber returns how many commits the history has. Without a clock every story runs, so no history is needed.
// A shallow clone has the same count at every commit, so there the commit's time stands in for the count.
func (j job) commitNumber() (int, error) {
	if j.began.IsZero() {
		return 0, nil
	}
	shallow, err := j.askHistory("rev-parse", "--is-shallow-repository")
	if err != nil {
		return 0, err
	}
	question := []string{"rev-list", "--count", "HEAD"}
	if shallow == "true" {
		question = []string{"log", "-1", "--no-show-signature", "--format=%ct"}
	}
	number, err := j.askHistory(question...)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(number)
}

func (j job) askHistory(args ...string) (string, error) {
	cmd := exec.Command("git", append([]string{"-c", "safe.directory=*"}, args...)...)
	cmd.Dir = j.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("count the commits, by which the stories rotate: %w: %s\nhint: run .ci/run in a git clone", err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

func (j job) newStoryRun(r *report, selected []selection, dir string) (*storyRun, error) {
	run := &storyRun{report: r, subtests: j.subtests, binaries: map[string]testBinary{}, attempts: map[story]attempt{}}
	var err error
	if run.times, err = readTimes(filepath.Join(j.dir, j.stories)); err != nil {
		return nil, err
	}
	if j.writesTimes {
		run.timesFile = filepath.Join(j.dir, j.stories)
		all, err := job{dir: j.dir, patterns: []string{"./..."}, run: regexp.MustCompile("")}.selectTests(nil)
		if err != nil {
			return nil, err
		}
		run.times.keepOnly(run.times.storiesOf(all))
	}
	binaries, err := j.compile(r, selected, dir)
	if err != nil {
		return nil, err
	}
	for _, b := range binaries {
		run.binaries[b.path] = b
	}
	tool, err := j.goCommand("tool", "-n", "test2json").Output()
	if err != nil {
		return nil, fmt.Errorf("find test2json: %w", err)
	}
	run.test2json = strings.TrimSpace(string(tool))
	return run, nil
}

// compile writes the test binaries of the selected packages to dir.
func (j job) compile(r *report, selected []selection, dir string) ([]testBinary, error) {
	r.printf("compiling the tests of %d packages\n", len(selected))
	var binaries []testBinary
	for i, one := range selected {
		b := testBinary{selection: one, file: filepath.Join(dir, strconv.Itoa(i)+".test")}
		if err := r.follow(j.goCommand(slices.Concat([]string{"test", "-c", "-o", b.file, b.path}, j.flags)...)); err != nil {
			return nil, err
		}
		binaries = append(binaries, b)
	}
	return binaries, nil
}

func (run *storyRun) attempt(ctx context.Context, s story) bool {
	run.mu.Lock()
	first, isSecond := run.attempts[s]
	run.mu.Unlock()
	if isSecond {
		run.report.printf("once more, alone: %s\n", s.name())
	}
	a := run.binaries[s.path].try(ctx, run.test2json, s, run.subtests, run.report.verbose)
	if isSecond && a.passed && a.skipsAny(append([]string{s.name()}, first.report.failed...)) {
		run.report.printf("the second attempt skipped, so the failure stands: %s\n", s.name())
		return false
	}
	hasRun := a.report.counts["pass"] > 0
	isCutOff := !a.passed && ctx.Err() != nil && !errors.Is(context.Cause(ctx), errHangs)
	switch {
	case isCutOff && len(a.report.failed) == 0:
		run.report.printf("cut off at the end of the job: %s\n", s.name())
		return false
	case !a.passed:
		run.report.printf("%sFAIL %6.1fs  %s\n", a.log, a.seconds, s.name())
	case hasRun:
		run.report.printf("%sok   %6.1fs  %s\n", a.log, a.seconds, s.name())
	}
	run.mu.Lock()
	defer run.mu.Unlock()
	run.attempts[s] = a
	if !a.passed {
		run.report.causes[s.name()] = a.log
	}
	if run.timesFile != "" && a.passed && hasRun {
		run.times.set(s.name(), a.seconds)
		for tree, seconds := range a.trees {
			run.times.set(treePrefix+tree, seconds)
		}
		run.err = run.times.write(run.timesFile)
	}
	return a.passed
}

// sumUp adds each story's verdict, and the sums of its last attempt, to the report.
func (run *storyRun) sumUp(stories []story, verdicts map[story]verdict) {
	r := run.report
	for _, s := range stories {
		a, hasResult := run.attempts[s]
		if !hasResult {
			r.notRun = append(r.notRun, s.name())
			continue
		}
		r.addTests(a.report)
		r.seconds[s.name()] = a.seconds
		switch verdicts[s] {
		case failed, notRun: // a story that was cut off has a result only if one of its rules had failed
			r.failed = append(r.failed, s.name())
		case flaky:
			r.flaky = append(r.flaky, s.name())
		case passed:
		}
	}
}

// parseBegan reads the time at which .ci/run began, in seconds since 1970. Outside CI, the text is empty.
func parseBegan(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("read -began: %w\nhint: give the output of date +%%s", err)
	}
	return time.Unix(seconds, 0), nil
}
