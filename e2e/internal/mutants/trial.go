package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// A test is a test function that passes without a mutant.
type test struct {
	suite suite
	name  string
	took  time.Duration
}

// A trial runs the tests of a build, one process at a time.
type trial struct {
	*build
	out     io.Writer
	reached map[int][]*test // by the mutant's number
}

// survey runs each test without a mutant, and notes the mutants that it reaches.
func (t *trial) survey(ctx context.Context, suites []suite) error {
	for _, s := range suites {
		listed, err := t.execute(ctx, s, time.Minute, "-test.list=^(Test|Fuzz|Example)")
		if err != nil {
			return fmt.Errorf("list the tests of %s: %w\n%s", s.path, err, listed)
		}
		for _, name := range strings.Fields(listed) {
			if err := t.surveyTest(ctx, &test{suite: s, name: name}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *trial) surveyTest(ctx context.Context, one *test) error {
	if err := t.switchOn(0); err != nil {
		return err
	}
	began := time.Now()
	if _, err := t.execute(ctx, one.suite, 30*time.Minute, "-test.run=^"+one.name+"$"); err != nil {
		fmt.Fprintf(t.out, "%s %s fails without a mutant, and is left out: %v\n", one.suite.path, one.name, err)
		return ctx.Err()
	}
	one.took = time.Since(began)
	numbers, err := os.ReadFile(t.path(reachedFile))
	if err != nil {
		return err
	}
	for _, word := range slices.Compact(slices.Sorted(strings.FieldsSeq(string(numbers)))) {
		number, err := strconv.Atoi(word)
		if err != nil {
			return fmt.Errorf("read the mutants that %s reached: %w", one.name, err)
		}
		t.reached[number] = append(t.reached[number], one)
	}
	return nil
}

// judge tries each mutant, and prints its result. The survivors come again at the end, with their changes.
func (t *trial) judge(ctx context.Context, mutants []mutant) error {
	dir, err := filepath.Abs(t.dir)
	if err != nil {
		return err
	}
	var survivors []string
	for _, m := range mutants {
		catcher, err := t.catcherOf(ctx, m)
		if err != nil {
			return err
		}
		if catcher != "" {
			fmt.Fprintf(t.out, "%4d  is caught by %s\n", m.number, catcher)
			continue
		}
		survivors = append(survivors, fmt.Sprintf("%4d  survives %d tests: %s\n", m.number, len(t.reached[m.number]), m.describe(dir)))
		fmt.Fprintf(t.out, "%s", survivors[len(survivors)-1])
	}
	fmt.Fprintf(t.out, "\n%sThe tests catch %d of %d mutants.\n", strings.Join(survivors, ""), len(mutants)-len(survivors), len(mutants))
	return nil
}

var failedTest = regexp.MustCompile(`(?m)^--- FAIL: (\S+)`)

// catcherOf returns the first test that fails with a mutant, or "". It begins with the package whose tests are the quickest.
func (t *trial) catcherOf(ctx context.Context, m mutant) (string, error) {
	names, took := map[suite][]string{}, map[suite]time.Duration{}
	for _, one := range t.reached[m.number] {
		names[one.suite] = append(names[one.suite], one.name)
		took[one.suite] += one.took
	}
	if err := t.switchOn(m.number); err != nil {
		return "", err
	}
	for _, s := range slices.SortedFunc(maps.Keys(names), func(a, b suite) int { return cmp.Compare(took[a], took[b]) }) {
		output, err := t.execute(ctx, s, 30*time.Second+3*took[s], "-test.failfast", "-test.run=^("+strings.Join(names[s], "|")+")$")
		switch failed := failedTest.FindStringSubmatch(output); {
		case ctx.Err() != nil:
			return "", ctx.Err()
		case failed != nil:
			return s.path + " " + failed[1], nil
		case err != nil:
			return s.path + ", which crashes or hangs", nil
		}
	}
	return "", nil
}

// execute runs a suite's binary, and then ends the processes that it has left.
func (t *trial) execute(ctx context.Context, s suite, limit time.Duration, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.binary, args...)
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), "GOLEM_BINARY="+t.path("golem"))
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, time.Second
	output, err := cmd.CombinedOutput()
	if cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // fails if no process is left
	}
	if errors.Is(err, exec.ErrWaitDelay) { // the tests themselves have passed
		err = nil
	}
	return string(output), err
}
