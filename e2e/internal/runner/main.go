// Runner runs go test for the Makefile's jobs, and reports each package as it ends.
//
//	runner [-v] [-using NAMES] [-run REGEXP] [-for DURATION | -record FILE] PACKAGE... [-- FLAGS OF GO TEST]
//	runner -stories FILE [-write-times] [-began TIME] [-except FILE] [-v] [-run REGEXP] PACKAGE... [-- FLAGS OF THE BUILD]
//
// With -for, it searches: it runs the tests in rounds, each with a new seed, until the time is over.
//
// With -stories, it runs each test function in a process of its own, with a time limit, and a second time if it fails.
// The file has the times by which it orders the stories. With -began, it keeps CI's clock: see schedule.go.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"
)

func main() {
	if err := run(".", os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// A job is what the command line asks for.
type job struct {
	dir      string // where the go command runs
	patterns []string
	flags    []string // of go test
	using    []string
	run      *regexp.Regexp
	duration time.Duration
	verbose  bool

	record, except string // lists of tests that passed, relative to dir

	stories     string // the file of times, relative to dir
	subtests    string // with stories, the part of -run from its first slash on
	writesTimes bool
	began       time.Time
}

func parseJob(dir string, args []string) (job, error) {
	j := job{dir: dir}
	if at := slices.Index(args, "--"); at >= 0 {
		args, j.flags = args[:at], args[at+1:]
	}
	set := flag.NewFlagSet("runner", flag.ContinueOnError)
	using := set.String("using", "", "run only the tests that reach one of these `names`, like steady.Qemu")
	pattern := set.String("run", "", "run only the test functions that match this `regexp`")
	set.DurationVar(&j.duration, "for", 0, "search with new seeds for this `time`")
	set.StringVar(&j.record, "record", "", "list the tests that pass without a skip in this `file`")
	set.StringVar(&j.except, "except", "", "leave out the tests that -record listed in this `file`, unless a source has changed")
	set.StringVar(&j.stories, "stories", "", "run each test by itself, in the order that the times in this `file` give")
	set.BoolVar(&j.writesTimes, "write-times", false, "write the times of the stories that pass to the file of -stories")
	began := set.String("began", "", "keep the clock of a run of CI that began at this `time`, in seconds since 1970")
	set.BoolVar(&j.verbose, "v", false, "print the logs of tests that pass, too")
	if err := set.Parse(args); err != nil {
		return j, err
	}
	j.patterns, j.using = set.Args(), strings.Fields(*using)
	if function, subtests, found := strings.Cut(*pattern, "/"); found && j.stories != "" {
		*pattern, j.subtests = function, "/"+subtests
	}
	var err error
	if j.began, err = parseBegan(*began); err != nil {
		return j, err
	}
	if j.run, err = regexp.Compile(*pattern); err != nil {
		return j, fmt.Errorf("read -run: %w", err)
	}
	return j, nil
}

func run(dir string, args []string, out io.Writer) error {
	j, err := parseJob(dir, args)
	if err != nil {
		return err
	}
	r := newReport(out, j.verbose)
	switch {
	case j.duration > 0:
		err = j.search(r)
	case j.stories != "":
		err = j.runStories(r)
	case j.record != "":
		err = j.testAndRecord(r)
	default:
		err = j.test(r)
	}
	if err := errors.Join(r.finish(), err); err != nil {
		return err
	}
	if pattern := j.run.String() + j.subtests; strings.Contains(pattern, "/") && r.subtests == 0 {
		return fmt.Errorf("select tests: no subtest matches %q\nhint: check the part of RUN after the slash", pattern)
	}
	return nil
}

// test runs the job's tests once.
func (j job) test(r *report) error {
	pattern, packages := j.run.String(), j.patterns
	if len(j.using) > 0 {
		selected, err := j.selectTests(nil)
		if err != nil {
			return err
		}
		var names []string
		packages = nil
		for _, s := range selected {
			names, packages = append(names, s.tests...), append(packages, s.path)
		}
		pattern = anyOf(names)
	}
	// -count=1, because go test cannot see that the golem which a test runs has changed.
	args := slices.Concat([]string{"test", "-json", "-count=1", "-run=" + pattern}, packages, j.flags)
	return r.follow(j.goCommand(args...))
}

func (j job) goCommand(args ...string) *exec.Cmd {
	cmd := exec.Command("go", args...)
	cmd.Dir = j.dir
	return cmd
}

// anyOf returns the pattern for -run that matches these tests.
func anyOf(tests []string) string { return "^(" + strings.Join(tests, "|") + ")$" }
