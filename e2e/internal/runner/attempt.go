package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A testBinary is the compiled tests of one package.
type testBinary struct {
	selection
	file string
}

// An attempt is one run of a story, in a process of its own.
type attempt struct {
	passed bool
	log    string  // the output of the report
	report *report // of this attempt alone

	seconds float64            // without the waits for hosts and Debian trees
	trees   map[string]float64 // the seconds of the trees that this attempt made
}

// treeLine matches the line that machine.CachedTree prints if a test had to wait for a Debian tree.
var treeLine = regexp.MustCompile(`(made|waited for) the tree (\S+): (\S+)\n`)

// lastWords is the time that a test's process gets to print its goroutines after SIGQUIT, and that its children get to close
// its output.
const lastWords = 5 * time.Second

// try runs a story until it ends or ctx does. subtests is the rest of a pattern for -run, like "/rule", or empty.
func (b testBinary) try(ctx context.Context, test2json string, s story, subtests string, verbose bool) attempt {
	cmd := exec.CommandContext(ctx, b.file, "-test.v=test2json", "-test.paniconexit0", "-test.run="+anyOf([]string{s.test})+subtests)
	cmd.Dir = b.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	hangs := func() bool { return errors.Is(context.Cause(ctx), errHangs) }
	var processes string // of a story that hangs
	cmd.Cancel = func() error {
		if !hangs() {
			return cmd.Process.Kill()
		}
		tree := processesOf(cmd.Process.Pid)
		processes = describeProcesses(tree)
		quitGolems(tree)
		_ = cmd.Process.Signal(syscall.SIGQUIT) // fails if the story has ended with its golem. It still counts as hanging.
		return nil
	}
	cmd.WaitDelay = lastWords
	began := time.Now()
	output, err := cmd.CombinedOutput()
	if cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // fails if the story left no child
	}
	if errors.Is(err, exec.ErrWaitDelay) { // the test itself has passed
		err = nil
	}
	if err == nil && !bytes.Contains(output, []byte(testMarker+"PASS\n")) {
		err = errors.New("the test's process ended without a result")
	}
	took := time.Since(began)

	var log strings.Builder
	log.WriteString(processes)
	a := attempt{report: newReport(&log, verbose), trees: map[string]float64{}}
	a.report.quiet = true
	convert := exec.Command(test2json, "-t", "-p", b.path)
	convert.Stdin = bytes.NewReader(output)
	err = errors.Join(err, a.report.follow(convert))
	if err != nil && len(a.report.failed) == 0 { // the process ended before it named a test that failed
		fmt.Fprintf(&log, "%s%v\n", bytes.ReplaceAll(output, []byte(testMarker), nil), err)
	}
	if err != nil && hangs() {
		fmt.Fprintf(&log, "--- HANGS: %s was ended after %s, at its time limit\n", s.name(), took.Round(time.Second))
	}
	a.passed = err == nil && len(a.report.failed) == 0
	a.log = log.String()
	// A test that did not end has no seconds in the report.
	a.seconds = max(0, cmp.Or(a.report.seconds[s.name()], took.Seconds())-a.noteTrees(output))
	return a
}

// skipsAny reports whether the attempt skipped one of these tests or subtests.
func (a attempt) skipsAny(tests []string) bool {
	for _, skipped := range a.report.skipped {
		if slices.ContainsFunc(skipped, func(name string) bool { return slices.Contains(tests, name) }) {
			return true
		}
	}
	return false
}

// testMarker begins the lines of a test's output that are meant for test2json.
const testMarker = "\x16"

// noteTrees notes the trees that a test's output names as made, and returns the seconds of all its waits for trees.
func (a attempt) noteTrees(output []byte) (waited float64) {
	for _, found := range treeLine.FindAllSubmatch(output, -1) {
		took, err := time.ParseDuration(string(found[3]))
		if err != nil {
			continue // a test's own words
		}
		waited += took.Seconds()
		if string(found[1]) == "made" {
			a.trees[string(found[2])] = took.Seconds()
		}
	}
	return waited
}
